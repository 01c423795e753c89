/** How kafkajs handles each kind of fault. */
import { type ConsumerConfig, Kafka, type KafkaConfig, logLevel, Partitioners, type ProducerConfig } from "kafkajs";
import { afterEach, beforeEach, expect, test } from "vitest";
import { type Fault, startTestCluster, type TestCluster } from "../../../src/testing.js";

let kafka: TestCluster;
let clients: { disconnect(): Promise<void> }[];
beforeEach(async () => {
  kafka = await startTestCluster({ topics: { orders: { partitions: 2 } } });
  clients = [];
});
afterEach(async () => {
  await Promise.all(clients.map((one) => one.disconnect()));
  await kafka.close();
});

const retry = { initialRetryTime: 5, maxRetryTime: 20, retries: 8 };
const client = (config: Partial<KafkaConfig> = {}) =>
  new Kafka({ brokers: [...kafka.bootstrap], logLevel: logLevel.NOTHING, retry, ...config });
const written = async () => (await kafka.records("orders")).map(({ value }) => value);

async function sender(config: ProducerConfig = {}, common: Partial<KafkaConfig> = {}) {
  const producer = client(common).producer({ createPartitioner: Partitioners.DefaultPartitioner, retry, ...config });
  clients.push(producer);
  await producer.connect();
  return (...values: string[]) =>
    producer.send({ topic: "orders", messages: values.map((value, partition) => ({ value, partition })) });
}

async function consume(config: Partial<ConsumerConfig> = {}) {
  const consumer = client().consumer({ groupId: "g", heartbeatInterval: 30, maxWaitTimeInMs: 30, retry, ...config });
  clients.push(consumer);
  const seen: string[] = [];
  await consumer.subscribe({ topic: "orders", fromBeginning: true });
  await consumer.run({ eachMessage: ({ message }) => Promise.resolve(void seen.push(String(message.value))) });
  return seen;
}

test.each<[Fault, copies: number]>([
  [{ error: "NOT_LEADER_OR_FOLLOWER" }, 1],
  [{ error: "REQUEST_TIMED_OUT", handled: true }, 3],
  [{ drop: true }, 1],
  [{ drop: true, handled: true }, 3],
  [{ close: true }, 1],
  [{ close: true, handled: true }, 3],
  [{ close: "mid-response" }, 3],
])("after %j twice, a producer that retries has written %i copies, and an idempotent one 1", async (effect, copies) => {
  const common = "drop" in effect ? { requestTimeout: 500 } : {};
  for (const [value, idempotent] of [
    ["plain", false],
    ["idempotent", true],
  ] as const) {
    const send = await sender({ idempotent }, common);
    const fault = kafka.fail({ api: "Produce", topic: "orders", times: 2, ...effect });
    await send(value);
    expect(fault.struck).toBe(2);
  }
  expect(await written()).toEqual([...Array<string>(copies).fill("plain"), "idempotent"]);
});

test("an error for one partition lets the other be written", async () => {
  const send = await sender();
  kafka.fail({ api: "Produce", topic: "orders", partition: 0, error: "MESSAGE_TOO_LARGE" });
  await expect(send("a", "b")).rejects.toMatchObject({ type: "MESSAGE_TOO_LARGE" });
  expect(await written()).toEqual(["b"]);
});

test("a delayed acknowledgement arrives after the record was written", async () => {
  const send = await sender();
  const fault = kafka.fail({ api: "Produce", delay: "1h" });
  const sent = send("a");
  await fault.whenStruck();
  expect(await Promise.race([sent, written()])).toEqual(["a"]);
  fault.clear();
  await sent;
});

test.each<Fault>([
  { api: "Fetch", partition: 1, error: "NOT_LEADER_OR_FOLLOWER" },
  { api: "Fetch", close: "mid-response" },
  { api: "Metadata", topic: "orders", error: "LEADER_NOT_AVAILABLE" },
  { api: "FindCoordinator", group: "g", error: "COORDINATOR_NOT_AVAILABLE" },
  { api: "JoinGroup", error: "NOT_COORDINATOR" },
  { api: "OffsetCommit", group: "g", error: "COORDINATOR_LOAD_IN_PROGRESS" },
])("a consumer gets every record despite %j", async (fault) => {
  await (
    await sender()
  )("a", "b");
  const active = kafka.fail({ ...fault, times: 2 });
  // After a closed connection, kafkajs may restart without leaving the group, which then waits for the old member.
  const seen = await consume({ rebalanceTimeout: 1000 });
  await active.whenStruck(2);
  await expect.poll(() => [...new Set(seen)].sort(), { timeout: 10_000 }).toEqual(["a", "b"]);
});

test("a consumer receives nothing during an endless rebalance, and resumes afterwards", async () => {
  const send = await sender();
  const seen = await consume();
  const fault = kafka.fail({ group: "g", rebalance: "endless" });
  await fault.whenStruck(2); // a heartbeat, and the JoinGroup
  await send("a");
  await kafka.advance("10m");
  expect([seen, (await kafka.groups())[0]?.members.length]).toEqual([[], 1]);
  fault.clear();
  await expect.poll(() => seen, { timeout: 10_000 }).toEqual(["a"]);
});
