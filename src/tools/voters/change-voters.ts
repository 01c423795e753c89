/** `kontiki voters add|remove`: changes the voters of the metadata quorum (KIP-853). */
import { counted } from "../../platform/base/plurals.js";
import { NO_UUID, uuid } from "../../platform/base/branded-id-types.js";
import { addRaftVoter, type Quorum, removeRaftVoter } from "../../client/admin/quorum.js";
import { hasFailed, type Result } from "../../client/admin/results.js";
import { UserError } from "../../client/cluster/errors.js";
import type { Address, KafkaClient } from "../../client/cluster/kafka-client.js";
import { rejectionOf } from "../../client/cluster/error-responses.js";
import type { CommandResult } from "../common/command-result.js";
import { askQuorum } from "./await-quorum-leader.js";

const CATCH_UP_MS = 20_000;
/** A node that has not fetched for this long is considered down. */
const SILENT_MS = 5_000;

/** @param known directory.id and controller address of a node that is not in the others' controller.quorum.voters */
export async function addVoter(
  client: KafkaClient,
  id: number,
  known: { readonly directory: string; readonly at: Address } | null = null,
): Promise<CommandResult> {
  const quorum = await ledQuorum(client);
  const { voters, observers } = quorum;
  const found = [...voters, ...observers].find((member) => member.id === id);
  if (found === undefined && known === null) {
    throw new UserError(
      `node ${id} is not replicating the metadata log yet. Start it with all nodes in its controller.quorum.voters. If that setting omits it on the other nodes, specify --at host:port (its controller listener) and --directory (the directory.id in its quorum/meta.properties)`,
    );
  }
  const silentMs = found === undefined ? 0 : client.connectOptions.clock.wallMs() - (found.lastFetchMs ?? -1);
  if (known === null && silentMs > SILENT_MS)
    throw new UserError(`node ${id} does not respond to the other nodes: start it, then try again`);
  const directory = known === null ? (found?.directory ?? NO_UUID) : uuid(known.directory);
  const listeners = known === null ? (quorum.listeners.get(id) ?? []) : [{ name: "CONTROLLER", ...known.at }];
  const response = await addRaftVoter(client, { id, directory, listeners }, CATCH_UP_MS);
  if (response.error === "DUPLICATE_VOTER") return shown(id, "is already a voter", voters.length);
  if (hasFailed(response)) throw voterChangeError(`cannot make node ${id} a voter`, response);
  return shown(id, "is now a voter", voters.length + 1);
}

export async function removeVoter(client: KafkaClient, id: number): Promise<CommandResult> {
  const { voters, observers } = await ledQuorum(client);
  const found = [...voters, ...observers].find((member) => member.id === id);
  if (found === undefined)
    throw new UserError(`node ${id} is not a voter; the voters are ${voters.map((member) => member.id).join(", ")}`);
  const response = await removeRaftVoter(client, found);
  if (response.error === "VOTER_NOT_FOUND")
    throw new UserError(
      `node ${id} is not a voter but still replicates the metadata log: stop it, wait a moment, then remove it`,
    );
  if (hasFailed(response)) throw voterChangeError(`cannot remove voter ${id}`, response);
  return shown(id, "is no longer a voter", voters.filter((member) => member.id !== id).length);
}

function shown(id: number, what: string, voters: number): CommandResult {
  const even =
    voters === 2
      ? "; if either voter fails, metadata cannot change: add a third voter"
      : voters % 2 === 0
        ? `; they tolerate no more failures than ${counted(voters - 1, "voter")}`
        : "";
  return { text: `node ${id} ${what}: ${counted(voters, "voter")}${even}`, data: { node: id, voters } };
}

async function ledQuorum(client: KafkaClient): Promise<Quorum> {
  const response = await askQuorum(client);
  if (response.kind !== "led") throw new UserError(response.why);
  return response.quorum;
}

function voterChangeError(what: string, result: Result): UserError {
  const rejection = rejectionOf(what, result);
  if (result.error !== "REQUEST_TIMED_OUT") return rejection;
  const detail = result.message ?? "the request timed out";
  return new UserError(`the outcome is unknown (check with "kontiki voters"): ${detail}`, rejection.fault);
}
