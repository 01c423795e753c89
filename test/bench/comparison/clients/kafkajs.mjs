/** The load of other-clients.mjs by kafkajs. It does not batch by itself: at full speed there are five calls of `send` under way, each with 100 records. */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Kafka, logLevel } from "kafkajs";

const [WARM_MS, MEASURE_MS] = [3_000, 8_000];
const [brokers, topic, rate] = process.argv.slice(2);
const kafka = new Kafka({ brokers: brokers.split(","), logLevel: logLevel.NOTHING });
const producer = kafka.producer();
const payload = randomBytes(1024);

async function fullSpeed(ms) {
  const until = performance.now() + ms;
  const messages = Array.from({ length: 100 }, () => ({ value: payload }));
  let bytes = 0;
  const loop = async () => {
    for (; performance.now() < until; bytes += messages.length * payload.length)
      await producer.send({ topic, messages });
  };
  await Promise.all(Array.from({ length: 5 }, loop));
  return { bytes };
}

/** From when each record was due until the consumer has it. */
let times = [];

async function paced(ms) {
  const [began, count, sends] = [performance.now(), (Number(rate) * ms) / 1_000, []];
  times = [];
  for (let i = 0; i < count; i++) {
    const due = began + (i * ms) / count;
    while (performance.now() < due) await sleep(due - performance.now());
    const value = Buffer.from(payload);
    value.writeDoubleBE(due);
    sends.push(producer.send({ topic, messages: [{ value }] }));
  }
  await Promise.all(sends);
  for (const until = performance.now() + 30_000; times.length < count; await sleep(1))
    if (performance.now() > until) throw new Error(`${count - times.length} records have not reached the consumer`);
  times.sort((a, b) => a - b);
  return { p50: times[count >> 1], p99: times[Math.floor(count * 0.99)] };
}

await producer.connect();
await sleep(1_000); // the topic is new
if (rate !== "0") {
  const consumer = kafka.consumer({ groupId: topic });
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ message }) => void times.push(performance.now() - message.value.readDoubleBE()),
  });
}
const load = rate === "0" ? fullSpeed : paced;
await load(WARM_MS);
console.log("{}");
process.stdout.write(`${JSON.stringify(await load(MEASURE_MS))}\n`, () => process.exit(0));
