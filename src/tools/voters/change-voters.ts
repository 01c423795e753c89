/** `kontiki voters add|remove`: changes the voters of the metadata quorum (KIP-853). */
import { errorName } from "../../protocol/wire/errors.js";
import { AddRaftVoterRequest, AddRaftVoterResponse } from "../../protocol/wire/messages/80-add-raft-voter.js";
import { RemoveRaftVoterRequest, RemoveRaftVoterResponse } from "../../protocol/wire/messages/81-remove-raft-voter.js";
import { counted } from "../../platform/base/counted.js";
import type { Address, KafkaClient } from "../../client/cluster/kafka-client.js";
import { NO_UUID, type Uuid, uuid } from "../../platform/base/ids.js";
import { UserError } from "../../client/cluster/errors.js";
import { refusalOf } from "../../client/cluster/missing-right.js";
import type { Refusal } from "../../client/cluster/refusals.js";
import { askQuorum, type QuorumAnswer } from "../../client/cluster/quorum.js";
import type { CommandResult } from "../common/result.js";

const CATCH_UP_MS = 20_000;
/** A node that is silent for so long is down. */
const SILENT_MS = 5_000;

/** @param known directory.id and controller address of a node that is not in the others' controller.quorum.voters */
export async function addVoter(
  client: KafkaClient,
  id: number,
  known: { readonly directory: string; readonly at: Address } | null = null,
): Promise<CommandResult> {
  const described = await describeQuorum(client);
  const { currentVoters: voters, observers } = described.quorum;
  const found = [...voters, ...observers].find((one) => one.replicaId === id);
  if (found === undefined && known === null) {
    throw new UserError(
      `node ${id} does not follow the quorum yet. Start it, with all nodes in its controller.quorum.voters. If the others were started without it, give --at host:port, where its controller listens, and --directory, the directory.id in its quorum/meta.properties`,
    );
  }
  const silentMs = found === undefined ? 0 : client.reach.clock.wallMs() - Number(found.lastFetchTimestamp);
  if (known === null && silentMs > SILENT_MS)
    throw new UserError(`node ${id} does not answer the other nodes: start it, then try again`);
  const directory = known === null ? (found?.replicaDirectoryId ?? NO_UUID) : uuid(known.directory);
  const listeners = known === null ? listenersOf(described, id) : [{ name: "CONTROLLER", ...known.at }];
  const answer = await requestVoter(client, { id, directory, listeners, timeoutMs: CATCH_UP_MS });
  if (errorName(answer.errorCode) === "DUPLICATE_VOTER") return shown(id, "is already a voter", voters.length);
  if (answer.errorCode !== 0) throw refused(`cannot make node ${id} a voter`, answer);
  return shown(id, "is now a voter", voters.length + 1);
}

export async function removeVoter(client: KafkaClient, id: number): Promise<CommandResult> {
  const { currentVoters: voters, observers } = (await describeQuorum(client)).quorum;
  const found = [...voters, ...observers].find((one) => one.replicaId === id);
  if (found === undefined)
    throw new UserError(`node ${id} is not a voter; the voters are ${voters.map((one) => one.replicaId).join(", ")}`);
  const answer = await requestRemoval(client, id, found.replicaDirectoryId);
  if (errorName(answer.errorCode) === "VOTER_NOT_FOUND")
    throw new UserError(
      `node ${id} is not a voter but still follows the quorum: stop it, and remove it a moment later`,
    );
  if (answer.errorCode !== 0) throw refused(`cannot remove voter ${id}`, answer);
  return shown(id, "is no longer a voter", voters.filter((one) => one.replicaId !== id).length);
}

type Led = Extract<QuorumAnswer, { kind: "led" }>;
type Listeners = Led["nodes"][number]["listeners"];

/** Where the other nodes reach its controller. */
export function listenersOf({ nodes }: Led, id: number): Listeners {
  return nodes.find((one) => one.nodeId === id)?.listeners ?? [];
}

export function requestVoter(
  client: KafkaClient,
  node: { readonly id: number; readonly directory: Uuid; readonly listeners: Listeners; readonly timeoutMs: number },
) {
  const { id: voterId, directory: voterDirectoryId, ...others } = node;
  return client.ask(AddRaftVoterRequest, AddRaftVoterResponse, {
    clusterId: null,
    voterId,
    voterDirectoryId,
    ...others,
  });
}

/** Also for a learner that has stopped. */
export function requestRemoval(client: KafkaClient, voterId: number, voterDirectoryId: Uuid) {
  return client.ask(RemoveRaftVoterRequest, RemoveRaftVoterResponse, { clusterId: null, voterId, voterDirectoryId });
}

function shown(id: number, what: string, voters: number): CommandResult {
  const even =
    voters === 2
      ? "; if one of them fails, metadata cannot change: add another"
      : voters % 2 === 0
        ? `; they tolerate no more failures than ${voters - 1}`
        : "";
  return { text: `node ${id} ${what}: ${counted(voters, "voter")}${even}`, data: { node: id, voters } };
}

async function describeQuorum(client: KafkaClient): Promise<Led> {
  const answer = await askQuorum(client);
  if (answer.kind !== "led") throw new UserError(answer.why);
  return answer;
}

function refused(what: string, refusal: Refusal): UserError {
  if (errorName(refusal.errorCode) === "REQUEST_TIMED_OUT")
    return new UserError(
      `the outcome is unknown, "kontiki voters" shows it: ${refusal.errorMessage ?? "no answer in time"}`,
    );
  return refusalOf(what, refusal);
}
