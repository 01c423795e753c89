// The step of made-by.sh that the scripts of earlier releases lack. It runs in the directory of the cluster.
//   made-by.mjs BUILD
// Commits offsets in one transaction, and aborts later offsets in another. This release stores them with the topic id.
import { createRequire } from "node:module";
import { join } from "node:path";

const { Kafka } = createRequire(join(process.argv[2], "package.json"))("kafkajs");
const kafka = new Kafka({ brokers: ["127.0.0.1:20092"], logLevel: 0, retry: { retries: 10 } });
const producer = kafka.producer({ transactionalId: "shop-copy", idempotent: true, maxInFlightRequests: 1 });
await producer.connect();
for (const [offset, outcome] of [["9", "commit"], ["15", "abort"]]) {
  const transaction = await producer.transaction();
  await transaction.send({ topic: "copied", messages: [{ key: offset, value: outcome }] });
  await transaction.sendOffsets({ consumerGroupId: "copiers", topics: [{ topic: "orders", partitions: [{ partition: 0, offset }] }] });
  await transaction[outcome]();
}
await producer.disconnect();
