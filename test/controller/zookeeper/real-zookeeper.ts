/**
 * Apache ZooKeeper for tests. It is located and started by the product's own code, and a prominent message is printed
 * if it is unavailable.
 */
import { type FoundZooKeeper, findZooKeeper } from "../../../src/testing/lab/locate-zookeeper-jars.js";
import { startRealZooKeeper } from "../../../src/testing/lab/apache-zookeeper-launcher.js";
import { type HostMaking, hostMaking } from "../../platform/host/world-factory.js";
import type { Ensemble } from "./conformance.js";

const TICK_MS = 500;

export async function findRealZooKeeper(): Promise<FoundZooKeeper | { readonly missing: string }> {
  const making = await hostMaking();
  try {
    const found = await findZooKeeper(await making.world());
    if ("missing" in found) console.warn(`\nNOT TESTED against Apache ZooKeeper. ${found.missing}\n`);
    return found;
  } finally {
    await making.end();
  }
}

export async function startForTest(making: HostMaking, program: FoundZooKeeper, servers: number): Promise<Ensemble> {
  const world = await making.world();
  const folder = `${making.root}/zookeeper`;
  const running = await startRealZooKeeper(world, { program, servers, directory: folder, tickMs: TICK_MS });
  return { servers: running.servers, tickMs: TICK_MS, stop: () => running.close() };
}
