/**
 * A real node compacts a topic while a producer writes to it: how long that takes, how much memory, and what the producer's requests take meanwhile, beside the same without
 * compaction. `npm run bench -- compaction [--records 5000000] [--keys 100000] [--value-bytes 100] [--seconds 10] [--json]`.
 */
import { readFileSync } from "node:fs";
import { parseArgs } from "../arguments.mjs";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { Nodes, sleep, summary } from "../lib/processes.mjs";

const { values: options } = parseArgs({
  options: {
    records: { type: "string", default: "5000000" },
    keys: { type: "string", default: "100000" },
    "value-bytes": { type: "string", default: "100" },
    seconds: { type: "string", default: "10" },
    json: { type: "boolean", default: false },
  },
});
const records = Number(options.records);
const keys = Number(options.keys);
const seconds = Number(options.seconds);
const TOPIC = "changelog";
const PER_SEND = Math.floor(800_000 / (Number(options["value-bytes"]) + 40)); // below max.message.bytes
const SENDS = 4;
const LIMIT_MS = 1_800_000;

const say = (text) => process.stderr.write(process.stderr.isTTY ? `\r\x1b[K${text}` : `${text}\n`);
const mib = (bytes) => Math.round(bytes / 2 ** 20);

const nodes = await Nodes.make(1);
const kafka = new Kafka({
  brokers: nodes.brokers,
  logLevel: logLevel.NOTHING,
  requestTimeout: 60_000,
  retry: { retries: 100, initialRetryTime: 20, maxRetryTime: 100 },
});

/** @returns the lines that tell of its compactions */
async function launch(settings) {
  Object.assign(process.env, settings); // the node inherits them
  const ready = nodes.launch(1);
  const passes = [];
  let rest = "";
  nodes.children.get(1).stdout.on("data", (chunk) => {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop();
    for (const line of lines)
      if (line.includes(`"topic":"${TOPIC}"`) && line.includes('"compacted"')) passes.push(JSON.parse(line));
  });
  await ready;
  return passes;
}

/** Of the node, in bytes: now, and the most it ever had. */
function memory() {
  const text = readFileSync(`/proc/${nodes.children.get(1).pid}/status`, "utf8");
  const of = (name) => Number(new RegExp(`${name}:\\s+(\\d+) kB`).exec(text)[1]) * 1024;
  return { now: of("VmRSS"), most: of("VmHWM") };
}

async function connected() {
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  return producer;
}

async function load() {
  const producer = await connected();
  const value = Buffer.alloc(Number(options["value-bytes"]), "v");
  let next = 0;
  let told = Date.now();
  const send = async () => {
    while (next < records) {
      const from = next;
      next += PER_SEND;
      const messages = Array.from({ length: Math.min(PER_SEND, records - from) }, (_, i) => ({
        key: `customer-${((from + i) * 7919) % keys}`,
        value,
      }));
      await producer.send({ topic: TOPIC, acks: 1, messages });
      if (Date.now() - told < (process.stderr.isTTY ? 200 : 5_000)) continue;
      told = Date.now();
      say(`${next} of ${records} records written`);
    }
  };
  await Promise.all(Array.from({ length: SENDS }, send));
  await producer.disconnect();
}

/** One small request after the other, for as long as `goesOn` says. */
async function timesOfRequests(goesOn) {
  const producer = await connected();
  const times = [];
  for (let i = 0; goesOn(times.length); i++) {
    const began = performance.now();
    await producer.send({
      topic: TOPIC,
      acks: -1,
      messages: [{ key: `customer-${i % keys}`, value: "a new address" }],
    });
    times.push(performance.now() - began);
    await sleep(1);
  }
  await producer.disconnect();
  return times.slice(20); // the first ones pay for the connection
}

const rounded = (times) => {
  const sorted = [...times].sort((a, b) => a - b);
  const at = (share) => Number(sorted[Math.min(sorted.length - 1, Math.ceil(share * sorted.length) - 1)].toFixed(1));
  return { median: at(0.5), p99: at(0.99), most: at(1), requests: summary(times).runs };
};

try {
  await launch({ KAFKA_LOG_CLEANER_ENABLE: "false" });
  const admin = kafka.admin();
  await admin.connect();
  const configEntries = [
    { name: "cleanup.policy", value: "compact" },
    { name: "segment.bytes", value: String(64 * 2 ** 20) },
  ];
  await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: 1, configEntries }], waitForLeaders: true });
  await admin.disconnect();
  await load();
  await sleep(2_000); // what is written reaches the disk
  say("requests without compaction");
  const untilMs = Date.now() + seconds * 1_000;
  const without = rounded(await timesOfRequests(() => Date.now() < untilMs));
  await nodes.kill(1);

  const passes = await launch({ KAFKA_LOG_CLEANER_ENABLE: "true", KAFKA_LOG_CLEANER_BACKOFF_MS: "3000" });
  const before = memory().now;
  let most = before;
  const sampler = setInterval(() => (most = Math.max(most, memory().now)), 100);
  say("compaction");
  const limitMs = Date.now() + LIMIT_MS;
  const meanwhile = rounded(await timesOfRequests(() => passes.length === 0 && Date.now() < limitMs));
  clearInterval(sampler);
  const [pass] = passes;
  if (pass === undefined) throw new Error("nothing was compacted");
  const result = {
    records,
    keys,
    bytesBefore: pass.bytesBefore,
    bytesAfter: pass.bytesAfter,
    tookMs: Math.round(pass.tookMs),
    mibPerSecond: Math.round(mib(pass.bytesBefore) / (pass.tookMs / 1000)),
    memoryBefore: before,
    memoryMost: most,
    producerMs: { without, meanwhile },
  };
  say("");
  if (options.json) console.log(JSON.stringify(result));
  else
    console.log(
      `${records} records with ${keys} keys: ${mib(result.bytesBefore)} MiB became ${mib(result.bytesAfter)} MiB in ${(result.tookMs / 1000).toFixed(1)} s (${result.mibPerSecond} MiB/s)\n` +
        `memory of the node: ${mib(before)} MiB before, at most ${mib(most)} MiB meanwhile\n` +
        `a producer's requests: p99 ${without.p99} ms without compaction, ${meanwhile.p99} ms meanwhile (median ${without.median} and ${meanwhile.median} ms, most ${without.most} and ${meanwhile.most} ms; ${without.requests} and ${meanwhile.requests} requests)`,
    );
} finally {
  await nodes.end();
}
