/** Which coordinator a node's broker has. Its settings are read here, and nowhere in the broker; a process loads the code of that one alone. */
import type { Coordination } from "../controller/coordination/coordination.js";
import type { RpcAddress } from "../platform/world/rpc.js";
import type { World } from "../platform/world/world.js";
import type { ProcessConfig } from "./process-config.js";

/** @param rpc where the rpc server of this World listens, as advertised to other nodes; null for a broker that only connects to others */
export async function brokerCoordination(
  world: World,
  config: ProcessConfig,
  rpc: RpcAddress | null,
): Promise<Coordination> {
  if (config.coordinator === "raft") {
    const { quorumCoordination } = await import("./quorum-coordination.js");
    return quorumCoordination(world, config);
  }
  if (rpc === null) throw new Error("controllers that stand on ZooKeeper dial their brokers");
  const { zookeeperSession } = await import("../controller/zookeeper/coordination/membership.js");
  return zookeeperSession(world, { ...config, rpc });
}
