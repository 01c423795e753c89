/** One metadata batch can change the leaders of thousands of partitions. */
import { expect, onTestFinished, test } from "vitest";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { HandCluster } from "./brokers.js";

const PARTITIONS = 250;
const OPTIONS = { acks: 1, timeoutMs: 10_000, zstd: true, transactionalId: null, internalTopics: false } as const;

async function stage() {
  const cluster = await HandCluster.make([1, 2]);
  onTestFinished(() => cluster.end());
  const topicId = cluster.topic("t", { replicas: [1, 2], partitions: PARTITIONS });
  const count = (id: number, role: string) =>
    cluster
      .broker(id)
      .manager.inspect()
      .partitions.filter((one) => one.role === role).length;
  await cluster.until(() => count(1, "leader") + count(2, "follower") === 2 * PARTITIONS, "all are open");
  return { cluster, topicId, count };
}

test("the old leader resigns immediately, and the new one takes over in slices while requests wait", async () => {
  const { cluster, count } = await stage();
  cluster.fence(1);
  expect(count(1, "leader")).toBe(0);
  expect(count(2, "leader")).toBeGreaterThan(0);
  expect(count(2, "leader")).toBeLessThanOrEqual(200);

  const ref = { topic: "t", partition: PARTITIONS - 1 };
  const records = buildBatch([{ key: null, value: null, timestamp: 1 }]);
  const { manager } = cluster.broker(2);
  await manager.holds.whenOpen([ref]);
  expect(await manager.produce([{ ref, records }], OPTIONS).done).toMatchObject([{ error: "NONE" }]);
  expect(count(2, "leader")).toBe(PARTITIONS);
});

test("a replica whose leader change is still queued applies the newest metadata, and skips older epochs", async () => {
  const { cluster, count } = await stage();
  const led: number[] = [];
  cluster.broker(2).manager.onLeadership("t", (partition, leadership) => leadership !== null && led.push(partition));
  cluster.fence(1);
  const immediate = [...led];
  expect(immediate.length).toBeLessThan(PARTITIONS);
  cluster.fence(2);
  expect(count(2, "leader")).toBe(0);
  await cluster.until(() => count(2, "offline") === PARTITIONS, "all are offline");
  expect(led).toEqual(immediate);
});

test("replicas whose topic is deleted while they wait for a slice are removed without leading", async () => {
  const { cluster, topicId, count } = await stage();
  const { manager } = cluster.broker(2);
  const led: number[] = [];
  manager.onLeadership("t", (partition, leadership) => leadership !== null && led.push(partition));
  cluster.fence(1);
  const immediate = count(2, "leader");
  expect(immediate).toBeLessThan(PARTITIONS);
  cluster.write([{ kind: "topic-deleted", topicId }]);
  await cluster.until(() => manager.holds.isNothingOpening, "all tasks have ended");
  expect(manager.inspect().partitions).toEqual([]);
  expect(led).toHaveLength(immediate);
});
