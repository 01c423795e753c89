/** How fast one reads whose fetch.min.bytes is as large as its max.partition.fetch.bytes: no answer ever holds quite so much. `npm run bench -- full-fetches [MiB]` */
import "../arguments.mjs";
import { Kafka, logLevel } from "kafkajs";
import { Nodes } from "../lib/processes.mjs";

const MIB = 1 << 20;
const WAIT_MS = 500; // fetch.max.wait.ms, as clients have it
const mib = Number(process.argv[2] ?? 64);
const nodes = await Nodes.make(1);
const kafka = new Kafka({
  brokers: nodes.brokers,
  logLevel: logLevel.NOTHING,
  retry: { retries: 100, initialRetryTime: 20, maxRetryTime: 100 },
});
const producer = kafka.producer();
const consumer = kafka.consumer({
  groupId: "reader",
  minBytes: MIB,
  maxBytesPerPartition: MIB,
  maxWaitTimeInMs: WAIT_MS,
});

try {
  await nodes.launch(1);
  await producer.connect();
  const messages = Array.from({ length: 100 }, (_, i) => ({ value: Buffer.alloc(1_000, i) }));
  const count = Math.ceil((mib * MIB) / 100_000) * 100;
  for (let sent = 0; sent < count; sent += 100) await producer.send({ topic: "full", messages });
  await consumer.connect();
  await consumer.subscribe({ topic: "full", fromBeginning: true });
  let left = count;
  let began = 0;
  await new Promise((resolve) => {
    void consumer.run({
      eachBatch: async ({ batch }) => {
        if (began === 0) began = performance.now();
        else left -= batch.messages.length;
        if (left <= 2 * (MIB / 1_000)) resolve(); // what is left may not fill a fetch
      },
    });
  });
  const seconds = (performance.now() - began) / 1000;
  console.log(`${((count - left) / 1_000 / seconds).toFixed(1)} MB/s`);
} finally {
  await consumer.disconnect();
  await producer.disconnect();
  await nodes.end();
}
