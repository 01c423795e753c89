/**
 * Selects Raft or ZooKeeper coordination for a node's broker. Mode-specific settings are read here and not in the
 * broker, and only the selected mode's code is loaded.
 */
import type { Coordination } from "../controller/coordination/broker-facing-interface.js";
import type { RpcAddress } from "../platform/world/rpc.js";
import type { World } from "../platform/world/world.js";
import type { ProcessConfig } from "./process-config.js";

/** @param rpc the advertised address of this node's RPC server, or null if the broker only connects outward */
export async function brokerCoordination(
  world: World,
  config: ProcessConfig,
  rpc: RpcAddress | null,
): Promise<Coordination> {
  if (config.coordinator === "raft") {
    const { quorumCoordination } = await import("./raft-mode-broker-session.js");
    return quorumCoordination(world, config);
  }
  if (rpc === null) throw new Error("controllers that stand on ZooKeeper dial their brokers");
  const { zookeeperSession } = await import("../controller/zookeeper/coordination/membership.js");
  return zookeeperSession(world, { ...config, rpc });
}
