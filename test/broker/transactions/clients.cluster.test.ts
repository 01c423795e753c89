/** Complete transactions from a real client library, over real sockets. */
import { Kafka, logLevel, type Consumer, type KafkaMessage } from "kafkajs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { startCluster, type Cluster } from "../../../src/node/in-process-cluster.js";

let cluster: Cluster;
let kafka: Kafka;
beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, settings: { "group.initial.rebalance.delay.ms": 0 } });
  kafka = new Kafka({ brokers: [...cluster.bootstrap], logLevel: logLevel.NOTHING });
});
afterAll(() => cluster.close());

/**
 * Deduplicates records by their position in the log. kafkajs redelivers some records after a leader change, because it
 * fetches from the new leader at its current offset while records from the old leader are still being processed.
 */
async function read(topic: string, count: number): Promise<readonly string[]> {
  const consumer: Consumer = kafka.consumer({ groupId: `reads ${topic}` });
  const values = new Map<string, string>();
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  await new Promise<void>((resolve, reject) => {
    const eachMessage = ({ partition, message }: { partition: number; message: KafkaMessage }) => {
      values.set(`${partition}/${message.offset}`, message.value?.toString() ?? "");
      if (values.size === count) resolve();
      return Promise.resolve();
    };
    consumer.run({ eachMessage }).catch(reject);
  });
  await consumer.disconnect();
  return [...values.values()].sort();
}

describe("kafkajs", () => {
  test("commits some transactions and aborts others; consumers see the committed records", async () => {
    const topic = "accounts";
    const admin = kafka.admin();
    await admin.createTopics({ topics: [{ topic, numPartitions: 6, replicationFactor: 3 }] });
    await admin.disconnect();
    const producer = kafka.producer({ transactionalId: "bank", idempotent: true, maxInFlightRequests: 1 });
    await producer.connect();
    for (let i = 0; i < 10; i++) {
      const transaction = await producer.transaction();
      const messages = Array.from({ length: 6 }, (_, partition) => ({ partition, value: `${i}/${partition}` }));
      await transaction.send({ topic, messages });
      if (i % 2 === 0) await transaction.commit();
      else await transaction.abort();
    }
    await producer.disconnect();
    const expected = [0, 2, 4, 6, 8].flatMap((i) => Array.from({ length: 6 }, (_, p) => `${i}/${p}`));
    expect(await read(topic, expected.length)).toEqual(expected);
  });
});
