import { afterEach, expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { openLogDirectories } from "../../../src/broker/replication/log-directories.js";
import { NonDurableReplicas } from "../../../src/broker/replication/non-durable-replicas.js";
import type { Replica } from "../../../src/broker/replication/replica.js";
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

test("a replica that is durable again stays listed until its earlier records are synced", async () => {
  worlds = await hostWorldFactory();
  const replica = (durable: boolean, durableEnd: number, end: number) =>
    ({ key: "t/0", rules: { durable }, log: { durableEnd, end } }) as Replica;
  await run(["a"], async (list) => {
    await Promise.all([list.add("t/0"), list.add("t/1")]);
    const isListed = [replica(false, 5, 5), replica(true, 5, 7), replica(true, 6, 8), replica(true, 7, 9)].map(
      (one) => {
        list.onProgress(one);
        return list.has("t/0");
      },
    );
    expect(isListed).toEqual([true, true, true, false]);
    await list.spread();
  });
  expect(await run(["a"], (list) => [list.has("t/0"), list.has("t/1")])).toEqual([false, true]);
});
