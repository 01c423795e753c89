import { expect, onTestFinished, test, vi } from "vitest";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { HandCluster } from "./brokers.js";

test("a producer's second batch does not overtake a first one that found the validation queue full", async () => {
  const cluster = await HandCluster.make([1]);
  onTestFinished(() => cluster.end());
  const ref = { topicId: cluster.topic("t", { replicas: [1] }), partition: 0 };
  await cluster.until(() => cluster.state(1).role === "leader", "leads");
  const { world, manager } = cluster.broker(1);
  const send = async (sequence: number, bytes = 1) => {
    const record = { key: null, value: Buffer.alloc(bytes), timestamp: 1 };
    const records = buildBatch([record], { codec: "gzip", producer: { id: 7n, epoch: 0, sequence } });
    const options = { acks: -1, timeoutMs: 10_000, zstd: true, transactionalId: null, internalTopics: false } as const;
    return (await manager.produce([{ ref, records }], options).done)[0]?.error;
  };
  vi.spyOn(world, "offload").mockRejectedValueOnce(Object.assign(new Error("full"), { code: "queue-full" }));
  expect(await send(0, 2 ** 21)).toBe("REQUEST_TIMED_OUT");
  expect([await send(1), await send(0), await send(1)]).toEqual(["OUT_OF_ORDER_SEQUENCE_NUMBER", "NONE", "NONE"]);
});

test("a small compressed batch is appended immediately, so that pipelined requests share a replication round", async () => {
  const cluster = await HandCluster.make([1]);
  onTestFinished(() => cluster.end());
  const ref = { topicId: cluster.topic("t", { replicas: [1] }), partition: 0 };
  await cluster.until(() => cluster.state(1).role === "leader", "leads");
  const records = buildBatch([{ key: null, value: Buffer.alloc(1_000), timestamp: 1 }], { codec: "gzip" });
  const options = { acks: -1, timeoutMs: 10_000, zstd: true, transactionalId: null, internalTopics: false } as const;
  const { done } = cluster.broker(1).manager.produce([{ ref, records }], options);
  expect(cluster.state(1).end).toBe(1);
  expect((await done)[0]?.error).toBe("NONE");
});
