/** `kontiki zookeeper`: the built-in ZooKeeper server as a process, alone or in an ensemble. */
import { nodeId } from "../platform/base/branded-id-types.js";
import { openLog, type LogLevel } from "../platform/host/logging/logger.js";
import {
  absolutePath,
  deadline,
  exit,
  onNpmGone,
  onParentGone,
  onStopSignal,
  onUncaughtError,
  print,
} from "../platform/host/process/args-env-stdio.js";
import { NO_RPC } from "../platform/host/rpc/no-rpc.js";
import { makeWorld } from "../platform/host/create-real-world.js";
import { addressText } from "../platform/world/host-port-format.js";
import type { Carrier } from "../platform/world/carrier-rpc.js";
import { startZooKeeperServer } from "../controller/zookeeper/server/server.js";
import { isLoopback } from "./parse-addresses.js";
import { OWN_ZOOKEEPER } from "./data-directory-checks.js";

export interface EnsembleMember {
  readonly id: number;
  readonly host: string;
  /** The port for communication between ensemble members. */
  readonly quorumPort: number;
}

export interface ZooKeeperProcess {
  /** Empty: all interfaces of this machine. */
  readonly host: string;
  readonly port: number;
  readonly data: string;
  readonly id: number;
  /** All members, including this server. Empty for a standalone server. */
  readonly ensemble: readonly EnsembleMember[];
  readonly tickMs: number;
  /** The time without contact from the leader before an election starts. */
  readonly electionMs: number;
  readonly level: LogLevel;
}

const CLOSE_MAX_MS = 10_000;
const DUPLICATE_SIGNAL_MS = 1_000;
/** After the parent process exits, how long to wait for the stopping nodes to close their sessions. */
const LAST_MAX_MS = 20_000;
const POLL_MS = 100;

export async function runZooKeeper(options: ZooKeeperProcess): Promise<void> {
  const { id, ensemble, tickMs, electionMs } = options;
  const log = openLog({ level: options.level, descriptor: 2 });
  const lines = log.logger({ node: id }, null);
  const fail = (reason: string, cause: unknown): never => {
    lines.error({ event: "node-failed", reason, cause }, "server failed: exiting");
    return exit(1, log);
  };
  let closing = false;
  onUncaughtError((error) => fail("uncaught exception", error));

  const self = ensemble.find((member) => member.id === id);
  const world = makeWorld({
    awaitsDescriptors: true,
    root: absolutePath(options.data),
    syncClass: "raft",
    rpc: self === undefined ? NO_RPC : await openHub(self),
    log,
    logFields: { node: id, role: "zookeeper" },
    onHalt: ({ reason, cause }) => {
      if (!closing) fail(reason, cause);
    },
  });
  const alone = { id, host: "127.0.0.1", quorumPort: 0 };
  const server = await startZooKeeperServer(world, {
    listen: { host: options.host, port: options.port },
    tickMs,
    quorum: {
      nodeId: nodeId(id),
      directory: OWN_ZOOKEEPER,
      peers: (self === undefined ? [alone] : ensemble).map((member) => ({
        id: nodeId(member.id),
        host: member.host,
        port: member.quorumPort,
      })),
      electionMs,
    },
  });

  const stop = () => {
    if (closing) return;
    closing = true;
    deadline(CLOSE_MAX_MS, () => fail("shutdown timed out", null));
    server.close().then(
      () => exit(0, log),
      (error: unknown) => fail("shutdown failed", error),
    );
  };
  let askedMs = -Infinity;
  onStopSignal(() => {
    const nowMs = world.clock.nowMs();
    if (closing && nowMs - askedMs >= DUPLICATE_SIGNAL_MS) exit(1, log); // a second signal ends the process immediately
    if (!closing) askedMs = nowMs;
    stop();
  });
  onNpmGone(stop);
  onParentGone(() => {
    const endMs = world.clock.nowMs() + LAST_MAX_MS;
    const check = () => {
      if (server.status().connections === 0 || world.clock.nowMs() >= endMs) stop();
      else deadline(POLL_MS, check);
    };
    check();
  });

  await server.serving();
  const at = addressText({ host: options.host === "" ? "localhost" : options.host, port: server.port });
  print(`serving ZooKeeper's protocol at ${at} as ${server.status().mode ?? "a member"}\n`);
}

/**
 * Listens on all interfaces unless the host is a loopback address, because the member's name may not be a local
 * address.
 */
async function openHub({ host, quorumPort }: EnsembleMember): Promise<Carrier> {
  const { RpcHub } = await import("../platform/host/rpc/rpc-hub.js"); // a single server needs no gRPC

  const listen = { host: isLoopback(host) ? host : "", port: quorumPort };
  return RpcHub.start({ listen, self: { host, port: quorumPort } });
}
