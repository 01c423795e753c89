/**
 * Writes large records at full speed, or reads them all and compares every byte. It runs in a client's pod.
 *
 *   node - write|verify TOPIC PARTITIONS BYTES < bulk-client.cjs
 */
const assert = require("node:assert/strict");
const { createHash } = require("node:crypto");
const { Kafka, logLevel } = require("/client/node_modules/kafkajs");

const RECORD_BYTES = 64 * 1024;
const BATCH_RECORDS = 8;
const [action, topic, partitionCount, bytes] = process.argv.slice(2);
const partitions = Array.from({ length: Number(partitionCount) }, (_, i) => i);
const end = Math.ceil(Number(bytes) / partitions.length / RECORD_BYTES / BATCH_RECORDS) * BATCH_RECORDS;
const retry = { initialRetryTime: 100, maxRetryTime: 1_000, retries: 120 };
const kafka = new Kafka({ brokers: [process.env.BOOTSTRAP], logLevel: logLevel.NOTHING, retry });

const valueAt = (partition, offset) =>
  Buffer.alloc(RECORD_BYTES, createHash("sha512").update(`${partition} ${offset}`).digest());

async function write(partition) {
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1, retry });
  await producer.connect();
  for (let offset = 0; offset < end;) {
    const messages = Array.from({ length: BATCH_RECORDS }, () => ({ partition, value: valueAt(partition, offset++) }));
    await producer.send({ topic, acks: -1, messages });
  }
}

async function verify() {
  const next = partitions.map(() => 0);
  const consumer = kafka.consumer({ groupId: `verify-${Date.now()}`, maxWaitTimeInMs: 500, retry });
  await consumer.subscribe({ topic, fromBeginning: true });
  await new Promise((resolve, reject) => {
    const compare = async ({ partition, message }) => {
      const offset = Number(message.offset);
      assert(offset <= next[partition], `partition ${partition} skips from offset ${next[partition]} to ${offset}`);
      assert(message.value.equals(valueAt(partition, offset)), `partition ${partition} differs at offset ${offset}`);
      next[partition] = offset + 1;
      if (next.every((one) => one === end)) resolve();
    };
    consumer.run({ eachMessage: (record) => compare(record).catch(reject) }).catch(reject);
  });
}

process.exitCode = 1; // unless the work completes
(action === "write" ? Promise.all(partitions.map(write)) : verify()).then(() => process.exit(0));
