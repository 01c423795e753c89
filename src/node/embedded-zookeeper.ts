/** The built-in ZooKeeper server inside the caller's process, for an embedded cluster. */
import { nodeId } from "../platform/base/branded-id-types.js";
import type { LogSink } from "../platform/host/logging/logger.js";
import { NO_RPC } from "../platform/host/rpc/no-rpc.js";
import { makeWorld } from "../platform/host/create-real-world.js";
import { startZooKeeperServer } from "../controller/zookeeper/server/server.js";
import { OWN_TICK_MS } from "./dev-settings.js";
import { OWN_ZOOKEEPER } from "./data-directory-checks.js";

export interface OwnZooKeeper {
  readonly host: string;
  readonly port: number;
  close(): Promise<void>;
}

const HOST = "127.0.0.1";

/** @param root the parent of the server's data directory */
export async function startOwnZooKeeper({
  root,
  log,
  onFault,
  tickMs = OWN_TICK_MS,
}: {
  readonly root: string;
  readonly log: LogSink;
  readonly onFault: (fault: unknown) => void;
  /** ZooKeeper's tickTime. Sessions last from 2 to 20 ticks. */
  readonly tickMs?: number;
}): Promise<OwnZooKeeper> {
  const world = makeWorld({
    awaitsDescriptors: true,
    root,
    syncClass: "raft",
    rpc: NO_RPC, // a single server has no peers
    log,
    onHalt: ({ cause }) => {
      if (cause !== undefined) onFault(cause);
    },
  });
  const id = nodeId(1);
  const server = await startZooKeeperServer(world, {
    listen: { host: HOST, port: 0 },
    tickMs,
    quorum: { nodeId: id, directory: OWN_ZOOKEEPER, peers: [{ id, host: HOST, port: 0 }] },
  });
  return {
    host: HOST,
    port: server.port,
    async close() {
      await server.close();
      world.halt("closed");
    },
  };
}
