/**
 * Apache ZooKeeper for tests. It is located and started by the product's own code, and a prominent message is printed
 * if it is unavailable.
 */
import { type FoundZooKeeper, findZooKeeper } from "../../../src/testing/lab/locate-zookeeper-jars.js";
import { startRealZooKeeper } from "../../../src/testing/lab/apache-zookeeper-launcher.js";
import { type HostWorldFactory, hostWorldFactory } from "../../platform/host/world-factory.js";
import type { Ensemble } from "./conformance.js";

const TICK_MS = 500;

export async function findRealZooKeeper(): Promise<FoundZooKeeper | { readonly missing: string }> {
  const worlds = await hostWorldFactory();
  try {
    const found = await findZooKeeper(await worlds.world());
    if ("missing" in found) console.warn(`\nNOT TESTED against Apache ZooKeeper. ${found.missing}\n`);
    return found;
  } finally {
    await worlds.end();
  }
}

export async function startForTest(
  worlds: HostWorldFactory,
  program: FoundZooKeeper,
  servers: number,
): Promise<Ensemble> {
  const world = await worlds.world();
  const folder = `${worlds.root}/zookeeper`;
  const running = await startRealZooKeeper(world, { program, servers, directory: folder, tickMs: TICK_MS });
  return { servers: running.servers, tickMs: TICK_MS, stop: () => running.close() };
}
