/** KafkaJS as a user's program. As a command it prints the address that it was told. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import kafkajs from "kafkajs";

process.env.KAFKAJS_NO_PARTITIONER_WARNING = "1";

/** @param options of KafkaJS, such as `sasl` */
export async function withAdmin(bootstrap, options, use) {
  const retry = { initialRetryTime: 100, maxRetryTime: 1_000, retries: 8 };
  const kafka = new kafkajs.Kafka({ brokers: [bootstrap], logLevel: 0, connectionTimeout: 5_000, retry, ...options });
  const admin = kafka.admin();
  try {
    await admin.connect();
    return await use(admin, kafka);
  } finally {
    await admin.disconnect();
  }
}

/** Writes a record, and reads it in a group. @returns the addresses of the brokers */
export function roundTrip(bootstrap, options = {}) {
  return withAdmin(bootstrap, options, async (admin, kafka) => {
    const topic = randomUUID();
    await admin.createTopics({ topics: [{ topic, numPartitions: 1 }] });
    const producer = kafka.producer();
    await producer.connect();
    await producer.send({ topic, messages: [{ value: "one" }] }).finally(() => producer.disconnect());
    const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100 });
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    const read = new Promise((resolve, reject) => {
      consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || reject(payload.error));
      consumer.run({ eachMessage: async ({ message }) => resolve(String(message.value)) }).catch(reject);
    });
    assert.equal(await read.finally(() => consumer.disconnect()), "one");
    return (await admin.describeCluster()).brokers.map(({ host, port }) => `${host}:${port}`).sort();
  });
}

if (process.argv[1] === import.meta.filename) console.log(String(await roundTrip(process.argv[2])));
