/** One metadata batch can change the leaders of thousands of partitions. */
import { expect, onTestFinished, test } from "vitest";
import { buildBatch } from "../../../src/protocol/records/batch-builder.js";
import { HandCluster } from "./brokers.js";

const PARTITIONS = 500;
const OPTIONS = { acks: 1, timeoutMs: 10_000, zstd: true, transactionalId: null, internalTopics: false } as const;

test("the old leader resigns immediately, and the new one takes over in slices while requests wait", async () => {
  const cluster = await HandCluster.make([1, 2]);
  onTestFinished(() => cluster.end());
  cluster.topic("t", { replicas: [1, 2], partitions: PARTITIONS });
  const count = (id: number, role: string) =>
    cluster
      .broker(id)
      .manager.inspect()
      .partitions.filter((one) => one.role === role).length;
  await cluster.until(() => count(1, "leader") + count(2, "follower") === 2 * PARTITIONS, "all are open");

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
