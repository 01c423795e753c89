/**
 * The client and server sides of `kontiki revive`. The client finds the `kontiki dev` process by any node's client
 * port.
 */
import { askName, serveName } from "../../platform/host/network/unix-socket-json-rpc.js";
import { environment } from "../../platform/host/process/args-env-stdio.js";
import { addressText } from "../../platform/world/host-port-format.js";
import { UserError } from "../../client/cluster/errors.js";
import type { CommandResult } from "../../tools/common/command-result.js";
import { devAmong, devSocketName, reviveCommand as commandOf } from "../../tools/common/find-dev-cluster.js";
import { typedProgram } from "./npm-swallowed-options.js";

/** The outcome for a node or ZooKeeper server that was not ready when `kontiki revive` ran. */
export interface Revived {
  readonly name: string;
  readonly state: "ready" | "starting" | "down";
  readonly pid: number | null;
  readonly wasPaused?: boolean;
}

type ReviveResponse = { readonly revived: readonly Revived[] } | { readonly error: string };

const READY_MAX_MS = 60_000;

/** Returns the `kontiki revive` command line to show to the user. @param port any node's client port */
export const reviveCommand = (port: number): string => commandOf(port, typedProgram(environment()));

/** @returns whether `kontiki revive` can reach this process */
export async function serveRevive(
  ports: readonly number[],
  revive: (ids: readonly number[] | null, waitMs: number) => Promise<readonly Revived[]>,
): Promise<boolean> {
  const isNode = (id: unknown): id is number => typeof id === "number" && ports[id - 1] !== undefined;
  const respond = async (ids: unknown): Promise<ReviveResponse> =>
    ids === null || (Array.isArray(ids) && ids.every(isNode))
      ? { revived: await revive(ids, READY_MAX_MS) }
      : { error: `no such node: this cluster has ${ports.length === 1 ? "node 1" : `nodes 1 to ${ports.length}`}` };
  return (await Promise.all(ports.map((port) => serveName(devSocketName(port), respond)))).every(Boolean);
}

/** @param ids the node ids, or null for all nodes that are down @throws UserError */
export async function revive(bootstrap: string, ids: readonly number[] | null): Promise<CommandResult> {
  const dev = await devAmong(bootstrap);
  if (dev === null)
    throw new UserError(
      `no "kontiki dev" on this machine runs a node at ${bootstrap}: start the cluster, or specify its port with --bootstrap. With --control, use "kontiki control POST /brokers/ID/start"`,
    );
  const response = (await askName(devSocketName(dev.port), ids, READY_MAX_MS + 5_000)) as ReviveResponse | undefined;
  if (response === undefined)
    throw new UserError(`"kontiki dev" at ${addressText(dev)} has exited or is not responding: check its output`);
  if ("error" in response) throw new UserError(response.error);
  const { revived } = response;
  const nothing = ids === null ? "no node is down" : "already running";
  return {
    text: revived.length === 0 ? nothing : revived.map(revivedText).join("\n"),
    data: revived,
    exitCode: revived.every(({ state }) => state === "ready") ? 0 : 1,
  };
}

function revivedText({ name, state, pid, wasPaused }: Revived): string {
  if (state === "ready" && wasPaused) return `${name} was paused: resumed process ${pid}`;
  if (state === "ready") return `${name} is back as process ${pid}`;
  if (state === "down") return `${name} did not start: see the output of "kontiki dev" for the cause`;
  return `${name} is running as process ${pid}, but is not ready after ${READY_MAX_MS / 1_000} s: check that a majority of the nodes is running, and see the output of "kontiki dev"`;
}
