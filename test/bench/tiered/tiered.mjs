/**
 * Tiered storage on three brokers, with MinIO behind a delaying relay. All settings but local retention are defaults.
 * Needs a JDK, cgroups as `aged` does, and disk space for the history and 6 GB. Prints its tables on stdout.
 *
 *   npm run bench -- tiered [OPTIONS]
 *
 *   --history-gb 1,10      a broker is replaced at each size, and the largest is replayed; at least 0.5
 *   --memory-mib 4096,512  the loads run with each limit per broker; replacements and the full replay use the first
 *   --latency-ms 50        added to each round trip to the bucket
 *   --partitions 6
 *   --parallel 32          concurrent direct downloads
 *   --rate-mb 40           per second, for the rate-limited loads
 *   --seconds 10           of the quiet and rate-limited loads
 *   --rounds 3             replacements at each size
 *   --cgroup DIR           the parent cgroup
 *
 * Kafka's Java consumer replays only the offsets that have left the disks, and verifies each record. The p99 is that of
 * a separate producer, which sends about 100 records per second with acks=all to another tiered topic.
 */
import assert from "node:assert/strict";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { fail, parseArgs } from "../arguments.mjs";
import { sum, until } from "../aged/client.mjs";
import { Cluster } from "../aged/cluster.mjs";
import { measure } from "../aged/measure.mjs";
import { Client, compileClients, javaArguments, optionArguments } from "../comparison/client.mjs";
import { sleep } from "../lib/processes.mjs";
import { Recorder } from "../report/recorder.mjs";
import { median } from "../report/results.mjs";
import { short, table } from "../report/table.mjs";
import { BUCKET_URL, dataObjects, readDirectly, startBucket, startScript } from "./bucket.mjs";
import { RECORD_BYTES, Topic } from "./topic.mjs";

const DEFAULTS = {
  "history-gb": "1,10",
  "memory-mib": "4096,512",
  "latency-ms": "50",
  partitions: "6",
  parallel: "32",
  "rate-mb": "40",
  seconds: "10",
  rounds: "3",
};
const declared = Object.entries(DEFAULTS).map(([name, text]) => [name, { type: "string", default: text }]);
const { cgroup, ...given } = parseArgs({
  options: { ...Object.fromEntries(declared), cgroup: { type: "string" } },
}).values;
const numbers = (name, min = 1) =>
  given[name]
    .split(",")
    .map((text) => (Number(text) >= min ? Number(text) : fail(`--${name}: must be at least ${min}`)));
const sizesGb = numbers("history-gb", 0.5).sort((a, b) => a - b);
const limitsMib = numbers("memory-mib", 256);
const [latencyMs] = numbers("latency-ms", 0);
const [[partitions], [parallel], [rateMb], [seconds], [rounds]] = [
  "partitions",
  "parallel",
  "rate-mb",
  "seconds",
  "rounds",
].map((name) => numbers(name));

/** More than brokers keep in active segments, so that some of it is uploaded. */
const STEP_BYTES = 5e8;
/** Replays other than the first end here, to save time. */
const SAMPLE_BYTES = 2e9;
const REPLACED = 3;

const { classPath, javaVersion } = compileClients();
const recorder = new Recorder("tiered", { versions: { Java: javaVersion }, ...given });
const cluster = await Cluster.make(3);
const consumer = new Client("java", javaArguments(classPath, "Replay", { bootstrap: cluster.brokers.join() }));
const launch = (id) => cluster.launch(id, { "remote.log.storage.url": BUCKET_URL });
/** Rows of a name and its figures, by the title of their table. */
const tables = new Map();
process.on("SIGINT", () => undefined); // Ctrl-C ends the child processes, and the resulting error cleans up

function record(title, name, figures) {
  tables.set(title, [...(tables.get(title) ?? []), [name, figures]]);
  recorder.addAll({ case: `${title}: ${name}`, system: "kontiki" }, figures);
  console.error(`${title}: ${name}: ${Object.values(figures).map(short).join(" | ")}`);
}

async function restartWith(memoryMib) {
  await Promise.all(cluster.ids.map((id) => cluster.stop(id)));
  const logPrefix = recorder.file.replace(/\.jsonl$/, "");
  await cluster.configure({ memoryMib, cgroup, logPrefix, retentionCheckMs: 300_000, reportsStretches: false });
  await Promise.all(cluster.ids.map(launch));
  await cluster.balance();
}

/** @returns the seconds from the start of a process with an empty disk until it is in every ISR */
async function replaceBroker() {
  await cluster.kill(REPLACED);
  const hasLeft = async () => (await cluster.client.partitions()).every(({ isrNodes }) => !isrNodes.includes(REPLACED));
  await until("the broker to leave all ISRs", hasLeft);
  await cluster.format(REPLACED);
  const startMs = performance.now();
  await launch(REPLACED);
  await cluster.untilInSync();
  return (performance.now() - startMs) / 1000;
}

async function growAndReplace(history, sizeGb) {
  while (history.bytes < sizeGb * 1e9) {
    await history.write(Math.min(STEP_BYTES, sizeGb * 1e9 - history.bytes));
    await history.untilUploaded(STEP_BYTES);
    console.error(`${short(history.bytes / 1e9)} GB written`);
  }
  await history.untilUploaded();
  const times = [];
  while (times.length < rounds) times.push(await replaceBroker());
  const directory = cluster.logDirectory(REPLACED);
  const segments = readdirSync(directory, { recursive: true }).filter((name) => name.endsWith(".log"));
  record("Replacing a broker", `${sizeGb} GB of history`, {
    "In sync, median s": median(times),
    "Slowest, s": Math.max(...times),
    "On its disk, MB":
      sum(segments.map((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0)) / 1e6,
  });
  await cluster.balance();
}

async function replay({ name }, ends, bytes = sum(ends) * RECORD_BYTES, bytesPerSecond) {
  const [records, rate] = [bytes, bytesPerSecond].map((amount) => amount && Math.round(amount / RECORD_BYTES));
  assert(sum(ends) > 0, `no record of ${name} has left the disks: raise --history-gb`);
  const result = await consumer.ask(optionArguments({ topic: name, ends, records, rate }).join(" "));
  return { bytes: result.records * RECORD_BYTES, cpuSeconds: result.cpuSeconds };
}

/** @returns a function that measures a load. The first load is the baseline for the producer's latency. */
function loadMeter(bucket, probe) {
  const counters = async () => [
    await bucket.trafficBytes(),
    sum(Object.values(process.cpuUsage())) / 1e6,
    ...["minio", "relay"].map((name) => cluster.cpuMs(name) / 1000),
  ];
  let quietMs;
  return async (name, load) => {
    const before = await counters();
    await probe();
    const { error, facts = {}, ...usage } = await measure(cluster, null, load);
    assert(error === undefined, `${name}: ${error}`);
    const { p99Ms } = await probe();
    const [trafficBytes, ownS, minioS, relayS] = (await counters()).map((value, i) => value - before[i]);
    const speed = facts.bytes && facts.bytes / 1e6 / usage.seconds;
    record(`Brokers with ${cluster.memoryMib} MiB`, name, {
      "MB/s": speed,
      "Producer p99, ms": p99Ms,
      "Times quiet": p99Ms / (quietMs ??= p99Ms),
      "Bucket bytes per byte": facts.bytes && Number((trafficBytes / facts.bytes).toFixed(2)),
      "Broker peak, MiB": usage.peakMib,
    });
    record(`CPU seconds with ${cluster.memoryMib} MiB`, name, {
      Elapsed: usage.seconds,
      "All brokers": usage.cpuS,
      Client: facts.cpuSeconds ?? ownS,
      MinIO: minioS,
      Relay: relayS,
    });
    return speed;
  };
}

async function runLoads(bucket, history, direct) {
  const paced = [seconds * rateMb * 1e6, rateMb * 1e6];
  const control = await Topic.create(cluster, `control${cluster.memoryMib}`, partitions);
  const measured = loadMeter(bucket, startScript(cluster, "probe", ["probe", ...cluster.brokers]));
  const ends = await history.localStarts();
  const sampleBytes = Math.min(SAMPLE_BYTES, sum(ends) * RECORD_BYTES);
  const isFirst = direct.speed === undefined;
  await control.write(STEP_BYTES); // these two warm up the brokers and the consumer
  await replay(control, control.ends);
  await sleep(3000); // a baseline that includes their aftermath would flatter every ratio

  await measured("Quiet", () => sleep(1000 * seconds));
  direct.speed ??= await measured("Direct download", () => readDirectly(bucket.store, direct.objects, parallel));
  const speed = await measured("Replay", () => replay(history, ends, isFirst ? undefined : sampleBytes));
  record("Replay", `Brokers with ${cluster.memoryMib} MiB`, {
    "MB/s": speed,
    "Direct, MB/s": direct.speed,
    "% of direct": (100 * speed) / direct.speed,
  });
  await measured("Replay, untiered", () => replay(control, control.ends, sampleBytes));
  await measured("Limited replay", () => replay(history, ends, ...paced));
  await measured("Limited replay, untiered", () => replay(control, control.ends, ...paced));
  await measured("Limited writes, untiered", () => control.write(...paced));
  await measured("Upload of a backlog", () => control.enableTiering().then(() => control.untilUploaded()));
  await measured("Limited writes with uploads", () => control.write(...paced));
  await cluster.kill("probe");
  await control.untilUploaded();
}

try {
  const bucket = await startBucket(cluster, latencyMs);
  cluster.environment = bucket.environment;
  await restartWith(limitsMib[0]);
  const history = await Topic.create(cluster, "history", partitions);
  for (const topic of [history, await Topic.create(cluster, "probe", 3)]) await topic.enableTiering();
  for (const sizeGb of sizesGb) await growAndReplace(history, sizeGb);
  const direct = { objects: await dataObjects(bucket.store, history.name) };
  for (const memoryMib of new Set(limitsMib)) {
    if (memoryMib !== cluster.memoryMib) await restartWith(memoryMib);
    await runLoads(bucket, history, direct);
  }
} finally {
  await consumer.kill();
  await cluster.end();
}
recorder.finish();
for (const [title, rows] of tables) {
  const body = rows.map(([name, figures]) => [name, ...Object.values(figures).map(short)]);
  console.log(`${table([[title, ...Object.keys(rows[0][1])], ...body])}\n`);
}
