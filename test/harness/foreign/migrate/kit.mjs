/** What the checks of moving in share: Apache Kafka beside Kontiki, topics of every kind, and both ways to copy them. */
import { execFile, spawn } from "node:child_process";
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import kafkajs from "kafkajs";
import { writeSettings } from "../../../node-files.mjs";
import { ended, freeRow, Nodes, until } from "../nodes.mjs";

const MAIN = resolve(import.meta.dirname, "../../../../dist/main.js");
const folder = mkdtempSync(join(tmpdir(), "kontiki-migrate-"));
const MIRROR_LOG = join(folder, "mirror.out");
const children = [];
const clusters = [];
const began = Date.now();

export const say = (what) => console.error(`${Math.round((Date.now() - began) / 1000)} s: ${what}`);
export const check = (name, holds, detail = "") => console.log(holds ? `ok: ${name}` : `FAILED: ${name}: ${detail}`);

/** Ends all that was started, whatever happens. */
export async function run(name, work) {
  const close = async () => {
    await Promise.all(children.map((child) => kill(child)));
    await Promise.all(clusters.map((nodes) => nodes.close()));
    rmSync(folder, { recursive: true, force: true });
  };
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void close().then(() => process.exit(1)));
  try {
    await work();
  } catch (error) {
    check(name, false, error.message);
    console.error(error, ...clusters.map((nodes) => nodes.tail(5)));
    if (existsSync(MIRROR_LOG)) console.error(mirrorLog().slice(-40).join("\n"));
    process.exitCode = 1;
  }
  await close();
  process.exit();
}

export async function kill(child) {
  child.kill("SIGKILL");
  await ended(child, true);
}

export async function startNodes(count, { kafka }) {
  const settings = {
    "log.cleaner.backoff.ms": 500,
    "auto.create.topics.enable": false,
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 3,
    ...(kafka && { "broker.session.timeout.ms": 30_000 }), // it is never killed
  };
  const nodes = await Nodes.start(join(folder, `nodes-${clusters.length}`), count, settings, { kafka });
  clusters.push(nodes);
  return nodes;
}

export async function create(nodes, topic, numPartitions = 1, config = {}) {
  const configEntries = Object.entries(config).map(([name, value]) => ({ name, value: String(value) }));
  const topics = [{ topic, numPartitions, configEntries }];
  await nodes.ask((admin) => admin.createTopics({ topics, waitForLeaders: false }));
  await until(30, `${topic} has leaders`, () => bounds(nodes, topic));
}

export async function kcat(nodes, words, input = "") {
  const options = { timeout: 120_000, maxBuffer: 1 << 29 };
  const running = promisify(execFile)("kcat", ["-b", nodes.brokers.join(","), ...words], options);
  running.child.stdin.end(input);
  return (await running).stdout;
}

let written = 0;
/** By librdkafka, idempotent, with keys and headers. Each value is unique. */
export function write(nodes, topic, count, { codec = "none", keys = 1_000 } = {}) {
  const lines = Array.from({ length: count }, () => `k${written % keys}:${written++} ${Math.random()}\n`);
  const settings = ["-X", "enable.idempotence=true", "-X", "batch.num.messages=200"];
  return kcat(nodes, ["-P", "-t", topic, "-K:", "-z", codec, "-H", `codec=${codec}`, ...settings], lines.join(""));
}

/** Ten transactions of three records; every third is aborted, the last committed. */
export async function writeTransactions(nodes, topic) {
  const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
  const producer = nodes.client().producer({ transactionalId: topic, idempotent: true, createPartitioner });
  await producer.connect();
  for (let i = 0; i < 10; i++) {
    const end = i % 3 === 1 ? "abort" : "commit";
    const transaction = await producer.transaction();
    await transaction.send({ topic, messages: [0, 1, 2].map(() => ({ value: `${end} ${written++}` })) });
    await transaction[end]();
  }
  await producer.disconnect();
}

/** orders: from offset 0, in all codecs. trimmed: begins at 150, within a batch. paid: transactions. prices: compacted. stamped: LogAppendTime. */
export const TOPICS = ["orders", "trimmed", "paid", "prices", "stamped"];

export async function fill(nodes) {
  await create(nodes, "orders", 3);
  await create(nodes, "trimmed");
  await create(nodes, "paid");
  await create(nodes, "prices", 1, { "cleanup.policy": "compact", "segment.ms": 100, "min.cleanable.dirty.ratio": 0 });
  await create(nodes, "stamped", 1, { "message.timestamp.type": "LogAppendTime" });
  await write(nodes, "prices", 1_000, { keys: 50, codec: "lz4" });
  for (const codec of ["none", "gzip", "snappy", "lz4", "zstd"]) await write(nodes, "orders", 8_000, { codec });
  await write(nodes, "trimmed", 500, { codec: "zstd" });
  await write(nodes, "stamped", 100);
  await writeTransactions(nodes, "paid");
  await nodes.ask(async (admin) => {
    await admin.fetchTopicOffsets("trimmed");
    await admin.deleteTopicRecords({ topic: "trimmed", partitions: [{ partition: 0, offset: "150" }] });
  });
  await kcat(nodes, ["-P", "-t", "prices", "-K:"], "last:begins a segment\n");
  await until(60, "prices is compacted", async () => (await read(nodes, "prices")).length === 51);
}

/** All fields of each record, by partition and offset. */
export async function read(nodes, topic, isolation = "read_committed") {
  const how = ["-e", "-q", "-J", "-X", `isolation.level=${isolation}`, "-X", "check.crcs=true"];
  const lines = (await kcat(nodes, ["-C", "-t", topic, "-o", "beginning", ...how])).split("\n").slice(0, -1);
  return lines
    .map((line) => JSON.parse(line))
    .map(({ partition, offset, tstype, ts, key, payload, headers }) => ({
      partition,
      offset,
      tstype,
      ts,
      key,
      payload,
      headers,
    })) // prettier-ignore
    .sort((a, b) => a.partition - b.partition || a.offset - b.offset);
}

/** @returns null if both lists are equal in all but the fields that are named */
export function difference(wanted, got, ...ignored) {
  const text = (record) => JSON.stringify(record, (name, value) => (ignored.includes(name) ? undefined : value));
  for (let i = 0; i < Math.max(wanted.length, got.length); i++)
    if (text(wanted[i]) !== text(got[i])) return `of ${wanted.length} and ${got.length}: ${text(wanted[i])} became ${text(got[i])}`; // prettier-ignore
  return null;
}

/** `[start, end]` of each partition. */
export async function bounds(nodes, topic) {
  const found = await nodes.ask((admin) => admin.fetchTopicOffsets(topic));
  return found.sort((a, b) => a.partition - b.partition).map(({ low, high }) => [Number(low), Number(high)]);
}

export const total = async (nodes, topic) => (await bounds(nodes, topic)).reduce((sum, [, end]) => sum + end, 0);

export function commit(nodes, group, topic, to) {
  const words = ["groups", "reset", group, "--topic", topic, "--to", String(to), "--yes"];
  return until(60, `${group} has offsets`, () => kontiki(words, nodes).result);
}

/** By partition; -1: none. */
export async function committed(nodes, groupId, topic) {
  const [{ partitions }] = await nodes.ask((admin) => admin.fetchOffsets({ groupId, topics: [topic] }));
  return partitions.sort((a, b) => a.partition - b.partition).map(({ offset }) => Number(offset));
}

/** @returns the process, and its result, which rejects if it fails */
export function kontiki(words, nodes) {
  const all = [MAIN, ...words, "--bootstrap", nodes.brokers.join(","), "--json"];
  const running = promisify(execFile)(process.execPath, all);
  const result = running.then(({ stdout }) => JSON.parse(stdout));
  result.catch(() => undefined); // it may be killed
  children.push(running.child);
  return { child: running.child, result };
}

export const copy = (from, to, ...words) => kontiki(["copy", "--from", from.brokers.join(","), ...words], to);

/** Those of docs/start/mirrormaker.md. */
export const MIRROR_SETTINGS = {
  "replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
  "sync.group.offsets.enabled": true,
  "offset.lag.max": 0,
};
export const exactlyOnce = (from, to) => ({
  [`${to}.exactly.once.source.support`]: "enabled",
  [`${from}.consumer.isolation.level`]: "read_committed",
  "dedicated.mode.enable.internal.rest": true,
});

/** MirrorMaker 2 between the clusters `old` and `new`, with short intervals. */
export async function mirror(clusters, settings, flags = ["-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]) {
  const each = Object.entries(clusters).flatMap(([name, nodes]) => [
    [`${name}.bootstrap.servers`, nodes.brokers.join(",")],
    ...["config", "offset", "status"].map((kind) => [`${name}.${kind}.storage.replication.factor`, -1]),
    [`${name}.offset.storage.partitions`, 1],
    [`${name}.status.storage.partitions`, 1],
    [`${name}.offset.flush.interval.ms`, 1_000],
    [`${name}.scheduled.rebalance.max.delay.ms`, 0],
    [`${name}.plugin.discovery`, "service_load"],
  ]);
  const file = join(folder, "mirror.properties");
  writeSettings(file, {
    clusters: "old, new",
    listeners: `http://127.0.0.1:${await freeRow(1)}`,
    ...Object.fromEntries(each),
    ...Object.fromEntries(["", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic."].map((kind) => [`${kind}replication.factor`, -1])), // prettier-ignore
    ...Object.fromEntries(["emit.checkpoints", "sync.group.offsets", "refresh.groups"].map((kind) => [`${kind}.interval.seconds`, 2])), // prettier-ignore
    "emit.heartbeats.enabled": false,
    ...settings,
  });
  const log = openSync(MIRROR_LOG, "a");
  const words = [...flags, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", process.env.KONTIKI_FOREIGN_JARS];
  const main = "org.apache.kafka.connect.mirror.MirrorMaker";
  const child = spawn("java", [...words, main, file], { stdio: ["ignore", log, log] });
  closeSync(log);
  children.push(child);
  return child;
}

const mirrorLog = () =>
  readFileSync(MIRROR_LOG, "utf8")
    .split("\n")
    .filter((line) => !/^\s+at /.test(line))
    .map((line) => line.slice(0, 400));
