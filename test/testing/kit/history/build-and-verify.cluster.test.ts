/**
 * What `history()` records for real clients, and the anomalies that `verify()` accepts because the guarantees allow
 * them.
 */
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { type HistoryEntry, startTestCluster, type TestCluster } from "../../../../src/testing.js";
import { consumerOf, kafkaJs, producerOf, until } from "./clients.js";

let kafka: TestCluster;
const COMPACTED = { "cleanup.policy": "compact", "segment.ms": 1_000, "delete.retention.ms": 1_000 };
const LOST_ACK = { api: "Produce", handled: true, close: true, times: 1 };

beforeAll(async () => {
  kafka = await startTestCluster({ nodes: 3, topics: { orders: {}, table: { config: COMPACTED } } });
});
beforeEach(() => kafka.reset());
afterAll(() => kafka.close());

const order = (value: string) => ({ topic: "orders", messages: [{ value }] });

/** Verifies the history and returns its entries of one kind, without the `invoke` entries. */
async function verified(f: string): Promise<HistoryEntry[]> {
  await kafka.verify();
  return (await kafka.history()).filter((entry) => entry.f === f && entry.type !== "invoke");
}

test("the client history uses the simulator's format, and ends with each partition's final log", async () => {
  const producer = await producerOf(kafkaJs(kafka, "shop"));
  await producer.send(order("one"));
  await producer.disconnect();
  const history = await kafka.history();
  const write = { f: "write", client: "shop", writer: 1, batch: 0, partition: "orders-0", count: 1, acks: -1 };
  expect(history).toMatchObject([
    { ...write, type: "invoke" },
    { ...write, type: "ok", offset: 0, attempts: 1 },
    { f: "poll", reader: "(verify)", partition: "orders-0", offsets: [0], values: ["1.0"] },
    { f: "final-log", partition: "orders-0", start: 0, end: 1 },
    { f: "final-log", partition: "table-0", start: 0, end: 0 },
    { f: "over" },
  ]);
  expect((await kafka.verify()).entries).toBe(history.length);
});

test("a retry after a lost acknowledgement may duplicate a record, and both writes are shown", async () => {
  const producer = await producerOf(kafkaJs(kafka, "shop"));
  kafka.fail(LOST_ACK);
  await producer.send(order("one"));
  await producer.disconnect();
  expect(await verified("write")).toMatchObject([
    { type: "info", batch: 0, why: "no response" },
    { type: "ok", batch: 1, offset: 1 },
  ]);
  expect(await verified("poll")).toMatchObject([{ values: ["1.0", "1.1"] }]);
});

test("the retry of an idempotent producer is the same write", async () => {
  const producer = await producerOf(kafkaJs(kafka, "shop"), { idempotent: true });
  kafka.fail(LOST_ACK);
  await producer.send(order("one"));
  await producer.send(order("one"));
  await producer.disconnect();
  expect(await verified("write")).toMatchObject([
    { type: "ok", offset: 0, attempts: 2 },
    { type: "ok", offset: 1, attempts: 1 },
  ]);
});

test("a record that KafkaJS loses by using a sequence number again is shown, and not blamed on the cluster", async () => {
  const producer = await producerOf(kafkaJs(kafka, "shop", 0), {
    idempotent: true,
    retry: { retries: 1, initialRetryTime: 1 },
  });
  const fault = kafka.fail({ api: "Produce", handled: true, error: "REQUEST_TIMED_OUT" });
  await expect(producer.send(order("one"))).rejects.toThrow();
  fault.clear();
  await producer.send(order("two"));
  await producer.disconnect();
  expect(await kafka.records("orders")).toMatchObject([{ value: "one" }]);
  expect(await verified("write")).toMatchObject([
    { type: "info", why: "REQUEST_TIMED_OUT, injected by a fault" },
    { type: "info", why: expect.stringContaining("other records with the same sequence numbers") },
  ]);
});

test("a record with acks=1 may be lost with its leader", async () => {
  const producer = await producerOf(kafkaJs(kafka, "shop"));
  await producer.send(order("kept"));
  const leader = kafka.broker((await kafka.partitions("orders"))[0]?.leader ?? 0);
  await leader.cutOffFrom();
  await producer.send({ ...order("lost"), acks: 1 });
  await kafka.verify();
  await producer.disconnect();
  await leader.kill();
  await kafka.heal();
  expect(await kafka.records("orders")).toMatchObject([{ value: "kept" }]);
  expect(await verified("write")).toMatchObject([{ type: "ok" }, { type: "ok", acks: 1, offset: 1 }]);
});

test("retention and compaction do not count as data loss", async () => {
  const producer = await producerOf(kafkaJs(kafka, "shop"));
  await producer.send(order("old"));
  for (const value of ["1", null, "3"]) {
    await producer.send({
      topic: "table",
      messages: [
        { key: "a", value },
        { key: `b${value}`, value: "kept" },
      ],
    });
    await kafka.advance("3d");
  }
  await producer.disconnect();
  expect(await kafka.records("orders")).toEqual([]);
  expect(await verified("poll")).toMatchObject([{ partition: "table-0", offsets: [1, 3, 4, 5] }]);
});

test("records and offsets from before a restore cause no violation, and a consumer may seek", async () => {
  const producer = await producerOf(kafkaJs(kafka, "shop"));
  for (const value of ["one", "two"]) await producer.send(order(value));
  const earlier = await consumerOf(kafkaJs(kafka, "earlier"), { groupId: "billing" }, ["orders"]);
  await until(() => earlier.values.length === 2);
  await earlier.consumer.disconnect();
  await producer.send(order("three"));
  await producer.disconnect();
  await kafka.restore(await kafka.snapshot());

  const { consumer, values } = await consumerOf(kafkaJs(kafka, "billing"), { groupId: "billing" }, ["orders"]);
  await until(() => values.length === 1);
  consumer.seek({ topic: "orders", partition: 0, offset: "0" });
  await until(() => values.length === 4);
  await consumer.disconnect();
  expect(new Set((await verified("write")).map(({ client }) => client))).toEqual(new Set(["(before the history)"]));
});

test("a recreated topic is treated as a new topic", async () => {
  const producer = await producerOf(kafkaJs(kafka, "shop"), { idempotent: true });
  const admin = kafkaJs(kafka, "admin").admin();
  await producer.send(order("one"));
  await admin.deleteTopics({ topics: ["orders"] });
  await admin.createTopics({ topics: [{ topic: "orders" }] });
  await producer.send(order("one"));
  await Promise.all([producer.disconnect(), admin.disconnect()]);
  expect(await verified("write")).toMatchObject([
    { type: "ok", writer: 1, offset: 0 },
    { type: "ok", writer: 2, offset: 0 },
  ]);
});

test("a transaction may be open at the end, or time out", async () => {
  const producer = await producerOf(kafkaJs(kafka, "job"), { transactionalId: "job" });
  const transaction = await producer.transaction();
  await transaction.send(order("one"));
  expect(await verified("transaction")).toEqual([]);
  await kafka.advance("2m");
  await expect(transaction.commit()).rejects.toThrow();
  await producer.disconnect();
  expect(await verified("transaction")).toMatchObject([{ type: "fail", asked: "commit" }]);
});
