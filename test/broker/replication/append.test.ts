/** How a produced batch is routed to the partition leader that appends it. */
import { randomBytes } from "node:crypto";
import { afterEach, expect, test, vi } from "vitest";
import type { ErrorName } from "../../../src/protocol/wire/errors.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { LocalReplicas } from "../../../src/broker/replication/local-replicas.js";
import { HandCluster } from "./brokers.js";
import { begin, PRODUCER } from "./transactional-clients.js";

let cluster: HandCluster;
afterEach(async () => {
  vi.restoreAllMocks();
  await cluster.end();
});

const OPTIONS = { acks: -1, timeoutMs: 10_000, zstd: true, transactionalId: "tx", internalTopics: false } as const;

test.each([
  { what: "small batches", bytes: 100, codec: "none", transactional: false },
  {
    what: "batches that are validated in another thread and whose transaction is verified",
    bytes: 500_000,
    codec: "gzip",
    transactional: true,
  },
] as const)("a request looks the leader of each partition up once: $what", async ({ bytes, codec, transactional }) => {
  cluster = await HandCluster.make([1]);
  const ids = ["t", "u"].map((name) => cluster.topic(name, { replicas: [1] }));
  await cluster.until(() => ["t", "u"].every((name) => cluster.state(1, name).role === "leader"), "leads");
  const items = ids.map((topicId) => ({
    ref: { topicId, partition: 0 },
    records: buildBatch([{ key: null, value: randomBytes(bytes), timestamp: 1 }], {
      codec,
      producer: { id: PRODUCER, epoch: 0, sequence: 0 },
      transactional,
    }),
  }));
  const lookups = vi.spyOn(LocalReplicas.prototype, "findLeader");
  const others = vi.spyOn(LocalReplicas.prototype, "get");
  const { admitted, done } = cluster.broker(1).manager.produce(items, {
    ...OPTIONS,
    transactionalId: transactional ? "tx" : null,
    addsPartitions: transactional,
  });
  expect(admitted === null).toBe(!transactional);
  expect(await done).toMatchObject([{ error: "NONE" }, { error: "NONE" }]);
  expect(lookups.mock.calls).toEqual(items.map(({ ref }) => [ref]));
  expect(others).not.toHaveBeenCalled();
});

test("a batch whose leader moves while its transaction is verified is redirected to the new leader", async () => {
  cluster = await HandCluster.make([1, 2]);
  const topicId = cluster.topic("t", { replicas: [1, 2] });
  await cluster.until(() => cluster.state(1).role === "leader", "leads");
  let answer: (error: ErrorName) => void = () => undefined;
  cluster.verify = () => new Promise((resolve) => (answer = resolve));
  const { done } = begin(cluster, 1, [{ topicId, sequence: 0 }]);
  cluster.elect(topicId, 2);
  await cluster.until(() => cluster.state(1).role === "follower", "follows");
  answer("NONE");
  expect(await done).toMatchObject([{ error: "NOT_LEADER_OR_FOLLOWER", currentLeader: { id: 2, epoch: 1 } }]);
});
