import { expect, test } from "vitest";
import { CoordinatorMemory, ShardMemory } from "../../../src/broker/shards/coordinator-memory-accounting.js";
import type { TopicImage } from "../../../src/controller/metadata/image-interfaces.js";
import { type Demand, MemoryShare } from "../../../src/platform/world/memory-budget.js";

const LIMIT = 64 * 2 ** 20;
const STEP = 4_096;
const PARTITIONS = Array.from({ length: 50 }, (_, i) => i);
const replicasOf = (partition: number, brokers: number) => [0, 1, 2].map((i) => (partition + i) % brokers);

function broker(brokers: number, leads: (partition: number) => boolean, loadedBytes = 0) {
  const topic = { partitionCount: 50, partition: (i: number) => ({ replicas: replicasOf(i, brokers) }) };
  const share = new MemoryShare("groups", LIMIT);
  const atEndOfTick: (() => void)[] = [];
  const clock = { soon: (callback: () => void) => void atEndOfTick.push(callback) };
  const pool = new CoordinatorMemory(share, clock, () => topic as unknown as TopicImage);
  const shards = PARTITIONS.filter(leads).map((partition) => Object.assign(new ShardMemory(pool), { partition }));
  for (const shard of shards) {
    shard.add(loadedBytes);
    shard.isLoaded = true;
  }
  const grow = (shard: ShardMemory, demand: Demand) => {
    if (!shard.admit(demand, STEP, null)) return false;
    for (const callback of atEndOfTick.splice(0)) callback();
    shard.add(STEP);
    return true;
  };
  const fill = (demand: Demand, some: readonly ShardMemory[] = shards) => {
    while (some.length > 0) some = some.filter((shard) => grow(shard, demand));
  };
  return { pool, share, shards, fill, first: shards[0] as ShardMemory };
}

test.each([3, 5, 12])(
  "each of %i brokers can hold all coordinator state that the leaders of its replicas accepted",
  (count) => {
    const brokers = PARTITIONS.slice(0, count).map((id) => broker(count, (partition) => partition % count === id));
    for (const { fill } of brokers) for (const demand of ["new", "growth", "upkeep"] as const) fill(demand);
    const shards = brokers.flatMap((one) => one.shards);
    const held = brokers.map((_, id) =>
      shards.reduce((sum, one) => sum + (replicasOf(one.partition, count).includes(id) ? one.usedBytes : 0), 0),
    );
    expect(Math.max(...held)).toBeLessThanOrEqual(LIMIT);
    expect(Math.max(...held)).toBeGreaterThan(0.95 * LIMIT);
  },
);

test("one shard may use its leader's whole memory budget", () => {
  const { fill, first } = broker(3, (partition) => partition % 3 === 0);
  fill("new", [first]);
  expect(first.usedBytes / LIMIT).toBeCloseTo(0.9 / 3, 2);
});

test("the last surviving broker accepts at most a third of the limit for one shard", () => {
  const { fill, first } = broker(3, () => true);
  fill("growth", [first]);
  expect(first.usedBytes).toBeLessThan(LIMIT / 3);
});

test("requests of one tick cannot claim the same bytes", () => {
  const { first } = broker(3, (partition) => partition === 0);
  expect([1, 2].map(() => first.admit("new", LIMIT / 5, null))).toEqual([true, false]);
});

test("a shard that was loaded above the memory limit cannot grow, but has a bounded reserve for updates", () => {
  const { fill, first, share } = broker(3, () => true, LIMIT / 25);
  expect(first.fits("growth", 1)).toBe(false);
  fill("upkeep");
  expect(share.usedBytes / LIMIT).toBeCloseTo(2.05);
});

test("a broker keeps free the memory that a failed broker's shards need while they load", () => {
  const { pool, share, fill, shards } = broker(3, (partition) => partition % 3 === 0);
  fill("new");
  const loading = Array.from({ length: 8 }, () => new ShardMemory(pool));
  const shardBytes = share.usedBytes / shards.length;
  fill("new");
  for (const shard of loading) shard.add(shardBytes);
  expect(share.pressure().fill).toBeCloseTo(0.9, 2);
});

test("closed shards hold no memory", () => {
  const { fill, first, share, shards } = broker(3, (partition) => partition % 3 === 0);
  fill("new");
  for (const shard of shards) shard.close();
  first.add(100);
  expect(share.usedBytes).toBe(0);
});
