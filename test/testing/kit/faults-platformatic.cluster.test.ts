/**
 * How @platformatic/kafka handles each kind of fault. It uses the newest protocol versions, including topic ids and the
 * KIP-848 consumer protocol.
 */
import { Consumer, Producer, stringDeserializers, stringSerializers } from "@platformatic/kafka";
import { afterEach, beforeEach, expect, test } from "vitest";
import { type Fault, startTestCluster, type TestCluster } from "../../../src/testing.js";

let kafka: TestCluster;
let closers: (() => Promise<void>)[];
beforeEach(async () => {
  const settings = { "group.consumer.min.heartbeat.interval.ms": 50, "group.consumer.heartbeat.interval.ms": 50 };
  kafka = await startTestCluster({ topics: { orders: { partitions: 2 } }, settings });
  closers = [];
});
afterEach(async () => {
  for (const close of closers) await close();
  await kafka.close();
});

const common = () => ({ clientId: "app", bootstrapBrokers: [...kafka.bootstrap], retries: 8, retryDelay: 5 });
const written = async () => (await kafka.records("orders")).map(({ value }) => value);

function sender(options: { readonly requestTimeout?: number; readonly retries?: number } = {}) {
  const producer = new Producer({ ...common(), serializers: stringSerializers, idempotent: true, ...options });
  closers.push(() => producer.close());
  return (...values: string[]) =>
    producer.send({ messages: values.map((value, partition) => ({ topic: "orders", value, partition })) });
}

async function consume(groupProtocol: "classic" | "consumer") {
  const protocol = groupProtocol === "classic" ? { heartbeatInterval: 50 } : { groupProtocol };
  const consumer = new Consumer({ ...common(), groupId: "g", deserializers: stringDeserializers, ...protocol });
  const stream = await consumer.consume({ topics: ["orders"], mode: "earliest", maxWaitTime: 30 });
  closers.push(async () => {
    stream.on("error", () => undefined); // a fetch may outlive the consumer, and the cluster
    await stream.close();
    await consumer.close();
  });
  const seen: string[] = [];
  stream.on("data", ({ value }) => seen.push(value));
  return { consumer, seen };
}

test.each<Fault>([
  { error: "NOT_LEADER_OR_FOLLOWER" },
  { error: "NOT_ENOUGH_REPLICAS_AFTER_APPEND", handled: true },
  { close: true },
  { close: "mid-response" },
  { delay: 50 },
])("an idempotent producer writes once despite %j", async (effect) => {
  const fault = kafka.fail({ api: "Produce", topic: "orders", times: 1, ...effect });
  await sender()("a");
  expect([fault.struck, await written()]).toEqual([1, ["a"]]);
});

test("a dropped acknowledgement is a timeout, though the record was written once", async () => {
  kafka.fail({ api: "Produce", drop: true, handled: true });
  await expect(sender({ requestTimeout: 1_000, retries: 2 })("a")).rejects.toMatchObject({
    errors: [{ errors: Array.from({ length: 3 }, () => ({ message: "Request timed out" })) }],
  });
  expect(await written()).toEqual(["a"]);
});

test("a consumer skips no records when one partition returns errors", async () => {
  await sender()("a", "b");
  const fault = kafka.fail({ api: "Fetch", topic: "orders", partition: 1, error: "NOT_LEADER_OR_FOLLOWER", times: 2 });
  const { seen } = await consume("classic");
  await expect.poll(() => seen.toSorted(), { timeout: 10_000 }).toEqual(["a", "b"]);
  expect(fault.struck).toBe(2);
});

test("a KIP-848 member has no partitions during an endless rebalance, and resumes afterwards", async () => {
  const { consumer, seen } = await consume("consumer");
  const held = () => consumer.assignments?.flatMap(({ partitions }) => partitions).length;
  await expect.poll(held, { timeout: 10_000 }).toBe(2);
  const fault = kafka.fail({ group: "g", rebalance: "endless" });
  await expect.poll(held, { timeout: 10_000 }).toBe(0);
  await fault.whenStruck(4);
  await sender()("a");
  expect(seen).toEqual([]);
  fault.clear();
  await expect.poll(() => seen, { timeout: 10_000 }).toEqual(["a"]);
});

test("a classic member joins only when an endless rebalance has ended", async () => {
  await sender()("a");
  const fault = kafka.fail({ group: "g", rebalance: "endless" });
  const consuming = consume("classic");
  await fault.whenStruck();
  expect(await kafka.groups()).toEqual([]);
  fault.clear();
  const { seen } = await consuming;
  await expect.poll(() => seen, { timeout: 10_000 }).toEqual(["a"]);
});
