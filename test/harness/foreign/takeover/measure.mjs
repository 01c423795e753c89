/**
 * From the signal that stops one node of Apache Kafka to the first record that Kontiki acknowledges, beside `kontiki copy` of the same. Linux.
 *
 *   test/harness/foreign/takeover.sh measure [GB, 10] [segment.bytes, Kafka's default]
 *
 * It needs room for twice the data, and `fincore`, which tells how much of the logs is in the page cache.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import kafkajs from "kafkajs";
import { table } from "../../../../dist/platform/base/terminal-table.js";
import { Nodes, until } from "../nodes.mjs";
import { Site } from "./site.mjs";

const [GB, SEGMENT_BYTES] = [Number(process.argv[2] ?? 10), process.argv[3] ?? 2 ** 30];
const PARTITIONS = Math.ceil(100 * GB);
const RECORD_BYTES = 1_000;
const topic = "orders";

const site = await Site.create(mkdtempSync(join(tmpdir(), "kontiki-takeover-")), {
  version: "4.4.0",
  jvm: ["-Xms1G", "-Xmx1G", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20"], // As kafka-server-start.sh has it.
  settings: { "log.segment.bytes": SEGMENT_BYTES },
  hasDefaults: true,
});
const rows = [];
let target = null;

/** By a client that has seen nothing of the past. */
async function using(kind, work, brokers = [site.servers()]) {
  const kafka = new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING, retry: { retries: 0 } });
  const client = kafka[kind]({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  try {
    await client.connect();
    return await work(client);
  } finally {
    await client.disconnect();
  }
}

function acknowledges(partitions) {
  const messages = Array.from({ length: partitions }, (_, partition) => ({ partition, value: "after" }));
  const send = () => using("producer", (producer) => producer.send({ topic, messages, acks: -1 }));
  return site.watching(until(600, `${partitions} partitions acknowledge`, send));
}

async function records(brokers) {
  const ends = await using("admin", (admin) => admin.fetchTopicOffsets(topic), brokers);
  return ends.reduce((sum, { high }) => sum + Number(high), 0);
}

async function kontiki(...words) {
  const { code, text } = await site.kontiki(...words);
  if (code !== 0) throw new Error(`${words.join(" ")} ended with ${code}: ${text}`);
}

async function seconds(work) {
  const beganMs = performance.now();
  await work();
  return (performance.now() - beganMs) / 1000;
}

/** The last step is not in the sum. */
function note(name, ...steps) {
  const sum = steps.slice(0, 3).reduce((all, step) => all + step, 0);
  const figures = [...steps.slice(0, 3), sum, steps[3]].map((step) => ({ figure: step.toFixed(1) }));
  rows.push([name, ...figures, Math.round(loadavg()[0])]);
  console.error(name, ...figures.map(({ figure }) => figure));
}

function cachedPercent() {
  const words = [site.logDirs(1)[0], "-name", "*.log", "-exec", "fincore", "-bnr", "-o", "RES,SIZE", "{}", "+"];
  const files = execFileSync("find", words, { encoding: "utf8" }).trim().split("\n");
  const sum = (column) => files.reduce((all, line) => all + Number(line.split(" ")[column]), 0);
  return Math.round((100 * sum(0)) / sum(1));
}

/** What a process and its ended children have read: by system calls, including code and sockets, and from the device. */
function bytesRead(pid) {
  const text = readFileSync(`/proc/${pid}/io`, "utf8");
  return [/^rchar: (\d+)/m, /^read_bytes: (\d+)/m].map((line) => Number(line.exec(text)[1]));
}

/** The only running child is the node. @returns the share of the records' size that system calls have read */
function noteReads(name, before) {
  const node = bytesRead(readFileSync(`/proc/self/task/${process.pid}/children`, "utf8").trim());
  const shares = bytesRead("self").map((bytes, i) => (bytes - before[i] + node[i]) / (GB * 1e9));
  const [calls, device] = shares.map((share) => (100 * share).toFixed(2));
  console.log(`${name}: read ${calls} % by system calls, ${device} % from the device`);
  return shares[0];
}

const start = (how) => seconds(() => (site[how](), acknowledges(1)));

/** Kafka runs before and after, and its own restart on the same folders is measured too. */
async function takeOver(name, signal, { isCold = false } = {}) {
  const had = await records();
  console.log(/^estimated.*/m.exec((await site.kontiki("takeover", "--dry-run", "--config", site.config(1))).text)[0]);
  execFileSync("sync", ["-f", site.folder]); // A cluster that has run for a while has little that is not on its disk.
  const stop = await seconds(() => site.stopNodes(signal));
  if (isCold) execFileSync("find", [site.folder, "-name", "0*", "-exec", "dd", "if={}", "iflag=nocache", "count=0", "status=none", ";"]); // prettier-ignore
  const cached = cachedPercent();
  const before = bytesRead("self");
  const work = await seconds(() => kontiki("takeover", "--config", site.config(1)));
  note(
    `${name}, ${cached} % cached`,
    stop,
    work,
    await start("startKontiki"),
    await seconds(() => acknowledges(PARTITIONS)),
  );
  if (noteReads(name, before) >= 0.02 && signal === "SIGTERM") throw new Error("the outage has read 2 % or more");
  if ((await records()) <= had + PARTITIONS) throw new Error("records are missing after the takeover");
  await site.stopNodes("SIGTERM");
  await kontiki("takeover", "undo", "--yes", "--config", site.config(1));
  note("  Kafka's own restart", stop, 0, await start("startKafka"), await seconds(() => acknowledges(PARTITIONS)));
}

try {
  await site.prepare();
  site.startKafka();
  await until(120, "Kafka answers", () => using("admin", (admin) => admin.listTopics()));
  const topics = [{ topic, numPartitions: PARTITIONS, replicationFactor: 1 }];
  await using("admin", (admin) => admin.createTopics({ topics, waitForLeaders: false }));
  await acknowledges(PARTITIONS);
  const amount = ["--num-records", (GB * 1e9) / RECORD_BYTES, "--record-size", RECORD_BYTES, "--throughput", -1];
  await site.tool("ProducerPerformance", "--topic", topic, ...amount, "--bootstrap-server", site.servers());

  await takeOver("takeover", "SIGTERM");
  await takeOver("takeover", "SIGTERM", { isCold: true });
  await takeOver("takeover after kill -9", "SIGKILL");

  target = await Nodes.start(join(site.folder, "target"), 1, {}, { kafka: false });
  const cached = cachedPercent();
  const copy = await seconds(() =>
    kontiki("copy", "--topic", topic, "--from", site.servers(), "--bootstrap", target.brokers[0]),
  );
  if ((await records(target.brokers)) !== (await records())) throw new Error("records are missing after the copy");
  console.log(`${GB} GB in ${PARTITIONS} partitions, records of ${RECORD_BYTES} bytes, segments of ${SEGMENT_BYTES}`);
  console.log(
    table(["SECONDS", "KAFKA STOPS", "TAKEOVER", "FIRST RECORD", "SUM", "THEN ALL PARTITIONS", "LOAD"], rows),
  );
  console.log(`kontiki copy, while Kafka runs, ${cached} % cached: ${copy.toFixed(1)} s`);
} catch (error) {
  console.error(error, site.tail());
  process.exitCode = 1;
}
await Promise.all([site.close(), target?.close()]);
rmSync(site.folder, { recursive: true, force: true });
process.exit();
