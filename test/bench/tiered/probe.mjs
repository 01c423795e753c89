/**
 * A process that sends single records with acks=all, without waiting for earlier ones. It responds to each message with
 * the latencies of the records that it has sent since the previous message.
 */
import { checked, Client } from "../aged/client.mjs";
import { makeBatch } from "../lib/raw-client.mjs";

const INTERVAL_MS = 10;
const [topic, ...brokers] = process.argv.slice(2);
const client = new Client(brokers);
const leaders = await client.leaders(topic);
const batch = makeBatch(1, 100);
const sent = [];

async function send([id, [partition]]) {
  const startMs = performance.now();
  const [errorCode] = await client.send(id, topic, [partition], batch);
  checked({ errorCode });
  return performance.now() - startMs;
}

setInterval(() => sent.push(send(leaders[sent.length % leaders.length])), INTERVAL_MS);
process.on("message", async () => {
  const times = (await Promise.all(sent.splice(0))).sort((a, b) => a - b);
  process.send({ p99Ms: times[Math.ceil(0.99 * times.length) - 1] });
});
process.on("disconnect", () => process.exit());
