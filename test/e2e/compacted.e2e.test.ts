/**
 * Compaction by an earlier build left empty batches at the start and the end of a log. The client that reads it here
 * cannot advance past an empty batch.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Kafka, logLevel, type Consumer } from "kafkajs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { stampBase } from "../../src/protocol/records/batch.js";
import { buildBatch } from "../../src/protocol/records/build-batch.js";
import { emptyBatch } from "../broker/log/world.js";
import { ProcessCluster, until } from "./cluster.js";

const TOPIC = "compacted";
const WAIT_MS = 400;

function record(offset: number, key: string, bytes: number): Uint8Array {
  const batch = buildBatch([{ key: Buffer.from(key), value: Buffer.alloc(bytes), timestamp: Date.now() }]);
  stampBase(batch, 0, { offset, epoch: 0 });
  return batch;
}

let cluster: ProcessCluster;
let kafka: Kafka;
let consumer: Consumer;

beforeAll(async () => {
  cluster = await ProcessCluster.start(1);
  kafka = new Kafka({ brokers: cluster.brokers, logLevel: logLevel.NOTHING });
  const admin = kafka.admin();
  const configEntries = Object.entries({ "cleanup.policy": "compact", "max.message.bytes": "10000000" });
  await admin.createTopics({
    topics: [{ topic: TOPIC, configEntries: configEntries.map(([name, value]) => ({ name, value })) }],
  });
  await admin.disconnect();
  await cluster.stop(1);
  const name = (base: number) => join(cluster.folder, "node-1", `${TOPIC}-0`, `${String(base).padStart(20, "0")}.log`);
  const batches = [
    emptyBatch({ count: 5 }),
    record(5, "large", 2_000_000),
    record(6, "small", 10),
    emptyBatch({ base: 7, count: 3 }),
  ];
  writeFileSync(name(0), Buffer.concat(batches));
  writeFileSync(name(10), "");
  cluster.launch(1);
  await cluster.ready();
  consumer = kafka.consumer({ groupId: "g", maxWaitTimeInMs: WAIT_MS });
});
afterAll(async () => {
  await consumer.disconnect();
  await cluster.close();
});

test("kafkajs reads the whole log, long-polls at its end, and receives later records", async () => {
  const keys: string[] = [];
  const fetchMs: number[] = [];
  await consumer.connect();
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
  consumer.on(consumer.events.FETCH, ({ payload }) => void fetchMs.push(payload.duration));
  await consumer.run({ eachMessage: ({ message }) => Promise.resolve(void keys.push(String(message.key))) });
  await until(30_000, "both records are read", () => keys.length === 2);
  expect(keys).toEqual(["large", "small"]);

  const before = fetchMs.length + 1; // Skip one fetch, which may have started while a record was still available.
  await until(30_000, "three more fetches", () => fetchMs.length >= before + 3);
  for (const ms of fetchMs.slice(before, before + 3)) expect(ms).toBeGreaterThan(WAIT_MS / 2);

  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic: TOPIC, messages: [{ key: "later", value: "1" }] });
  await producer.disconnect();
  await until(30_000, "what was written since", () => keys.length === 3);
  expect(keys.at(-1)).toBe("later");
});
