import { afterEach, expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { openLogDirectories } from "../../../src/broker/replication/log-directories.js";
import { NonDurableReplicas } from "../../../src/broker/replication/non-durable-replicas.js";
import { hostWorldFactory, type HostWorldFactory } from "../../platform/host/world-factory.js";

let worlds: HostWorldFactory;
afterEach(() => worlds.end());

/** Runs `work` in a new process that has these log directories. */
async function run<T>(paths: readonly string[], work: (list: NonDurableReplicas) => T | Promise<T>): Promise<T> {
  const world = await worlds.world({ disk: "d" });
  const directories = await openLogDirectories(world, { paths, nodeId: nodeId(1), clusterId: null });
  const list = new NonDurableReplicas(directories);
  await list.load();
  const result = await work(list);
  await directories.each((one) => one.close(-1n));
  return result;
}

test("the list of non-durable replicas survives a restart, even after many concurrent additions", async () => {
  worlds = await hostWorldFactory();
  await run(["a"], async (first) => {
    await Promise.all(Array.from({ length: 100 }, (_, i) => first.add(`t/${i}`)));
    expect(first.has("t/99")).toBe(true);
  });
  expect(await run(["a"], (second) => Array.from({ length: 101 }, (_, i) => second.has(`t/${i}`)))).toEqual([
    ...Array.from({ length: 100 }, () => true),
    false,
  ]);
});

test("an added log directory gets the list, so the first directory can be removed", async () => {
  worlds = await hostWorldFactory();
  await run(["a"], (list) => list.add("t/0"));
  await run(["a", "b"], () => undefined);
  expect(await run(["b"], (list) => list.has("t/0"))).toBe(true);
});
