/** Tiered topics on three nodes and a real S3 server, with Kafka's Java client and tools, and kcat. */
import { execFile } from "node:child_process";
import * as fs from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { openObjectStore } from "../../../../src/platform/host/object-store/open.js";
import { allKeys } from "../../../platform/host/object-store/contract.js";
import { bytesOf } from "../../../tools/backup/store/contract.js";
import { launch } from "../../../launch.mjs";
import { Nodes, until } from "../nodes.mjs";
import { BUCKET, nodeEnvironmentFor, startServer } from "../s3/server.js";

const LOCATION = `s3://${BUCKET}/tier`;
const JARS = process.env.KONTIKI_FOREIGN_JARS;
/** Four closed segments, and half of a fifth. */
const COUNT = 450;
const FIRST_MS = Date.now() - 3_600_000;
/** The offset of the largest timestamp. */
const NEWEST = 205;
let server, nodes, store, writer;

beforeAll(async () => {
  server = await startServer();
  Object.assign(process.env, nodeEnvironmentFor(`127.0.0.1:${server.port}`));
  store = openObjectStore(LOCATION, { environment: server.environment });
  await promisify(execFile)("javac", [
    "-proc:none",
    "-cp",
    JARS,
    "-d",
    server.folder,
    join(import.meta.dirname, "TieredClient.java"),
  ]);
  nodes = await Nodes.start(join(server.folder, "nodes"), 3, {
    "remote.log.storage.url": LOCATION,
    "remote.log.manager.task.interval.ms": 200,
    "kontiki.remote.log.delete.delay.ms": 1500,
    "log.retention.check.interval.ms": 200,
    "log.initial.task.delay.ms": 0,
    "log.segment.delete.delay.ms": 0,
    "auto.create.topics.enable": false,
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    "share.coordinator.state.topic.num.partitions": 1,
    "group.share.min.heartbeat.interval.ms": 100,
    "group.share.heartbeat.interval.ms": 200,
  });
  writer = await nodes.writer();
});

afterAll(async () => {
  store?.close();
  await writer?.disconnect();
  await nodes?.close();
  await server?.stop();
});

/** @returns a promise of the output's lines, whose `printed` has the output so far */
function run(program, ...words) {
  const { ended, printed, stop } = launch(program, words.map(String), { timeout: 100_000, killSignal: "SIGKILL" });
  onTestFinished(() => stop("SIGKILL"));
  const lines = ended.then((code) => {
    if (code !== 0) throw new Error(`${program} ended with ${code}: ${printed.stderr.slice(-1500)}`);
    return printed.stdout.split("\n").slice(0, -1);
  });
  lines.catch(() => undefined); // it may be awaited later
  return Object.assign(lines, { printed });
}

const java = (...words) =>
  run(
    "java",
    "-Xmx256m",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
    "-cp",
    `${server.folder}:${JARS}`,
    ...words,
  );
const client = (...words) => java("TieredClient", nodes.brokers, ...words);
const tool = (name, ...words) => java(`org.apache.kafka.tools.${name}`, "--bootstrap-server", nodes.brokers, ...words);
const configure = (name, settings, type = "topics") =>
  java(
    "org.apache.kafka.tools.ConfigCommand",
    "--bootstrap-server",
    nodes.brokers,
    "--alter",
    "--entity-type",
    type,
    "--entity-name",
    name,
    "--add-config",
    settings,
  );
const kcat = (...words) => run("kcat", "-b", nodes.brokers, ...words);
const consume = (topic, from = "beginning", ...words) =>
  kcat(
    "-C",
    "-e",
    "-t",
    topic,
    "-o",
    from,
    "-f",
    "%o %k\n",
    "-X",
    "check.crcs=true",
    "-X",
    "auto.offset.reset=error",
    "-X",
    "fetch.wait.max.ms=100",
    ...words,
  );
const lastNumber = ([line = ""]) => Number(/-?\d+$/.exec(line)?.[0] ?? -1);
const offsetAt = (topic, time) => tool("GetOffsetShell", "--topic", topic, `--time=${time}`).then(lastNumber);
const logStart = (topic) => kcat("-Q", "-t", `${topic}:0:-2`).then(lastNumber);

const range = (start, end) => Array.from({ length: end - start }, (_, i) => start + i);
const records = (start = 0, end = COUNT) => range(start, end).map((i) => `${i} k${i}`);
const valueOf = (i) => bytesOf(7_500, i).toString("base64");
const eventually = (check) => vi.waitFor(check, { timeout: 60_000, interval: 100 });
const dataOf = (id) => join(server.folder, "nodes", `node-${id}`);
const objectsOf = async (topic, suffix = "") =>
  (await allKeys(store)).filter((key) => key.includes(`/${topic}-`) && key.endsWith(suffix));
/** The base offsets of a replica's local segments. */
const segments = (topic, id) =>
  fs
    .readdirSync(join(dataOf(id), `${topic}-0`))
    .filter((name) => name.endsWith(".log"))
    .sort()
    .map((name) => parseInt(name, 10));

async function create(topic, settings = {}) {
  const all = { "remote.storage.enable": true, "segment.bytes": 1 << 20, "local.retention.bytes": 1, ...settings };
  const configEntries = Object.entries(all).map(([name, value]) => ({ name, value: String(value) }));
  const topics = [{ topic, configEntries, replicaAssignment: [{ partition: 0, replicas: [1, 2, 3] }] }];
  await nodes.ask((admin) => admin.createTopics({ topics, waitForLeaders: false }));
  await until(60, `${topic} has a leader`, () => nodes.inSync([topic]));
}

async function produce(topic, start, end) {
  const message = (i) => ({ key: `k${i}`, value: valueOf(i), timestamp: FIRST_MS + (i === NEWEST ? 100_000 : i) });
  for (let at = start; at < end; at += 10) await writer.send({ topic, messages: range(at, at + 10).map(message) });
}

/** Waits until only the bucket has the oldest records. */
const offloaded = (topic, localSegments = 1) =>
  eventually(() => {
    for (const id of nodes.ids) {
      expect(segments(topic, id)).toHaveLength(localSegments);
      expect(segments(topic, id)[0]).toBeGreaterThan(0);
    }
  });

async function tiered(topic) {
  await create(topic);
  await produce(topic, 0, COUNT);
  await offloaded(topic);
}

/** Starts a replay, and waits until it has received KAFKA_STORAGE_ERROR. */
async function blockedReplay(topic) {
  const replay = consume(topic, 0, "-d", "fetch,topic");
  await eventually(() => expect(replay.printed.stderr).toContain("Disk error"));
  return { replay };
}

test("Java and kcat replay both tiers", async () => {
  await tiered("replay");
  expect(await client("replay", "read_uncommitted")).toEqual(records());
  expect(await consume("replay", 133)).toEqual(records(133));
  expect((await nodes.read("replay")).map(({ value }, i) => value === valueOf(i))).toEqual(Array(COUNT).fill(true));
});

test("read_committed consumers and share groups skip aborted records in both tiers", async () => {
  await create("orders");
  const committed = await client("orders", "transact");
  expect(committed).toHaveLength(60);
  await offloaded("orders");
  expect(await client("orders", "read_committed")).toEqual(committed);
  const [boundary] = segments("orders", 1);
  for (const from of [0, 77, boundary - 1, boundary])
    expect(await consume("orders", from)).toEqual(committed.filter((line) => parseInt(line, 10) >= from));
  expect(await consume("orders", 0, "-X", "isolation.level=read_uncommitted")).toHaveLength(180);
  await configure("orders", "share.auto.offset.reset=earliest,share.isolation.level=read_committed", "groups");
  expect(await client("orders", "share", committed.length)).toEqual(committed);
});

test("a share group receives every record, with nothing cached", async () => {
  await tiered("jobs");
  await configure("jobs", "share.auto.offset.reset=by_duration:PT2H", "groups");
  expect(await client("jobs", "share", COUNT)).toEqual(records());
});

test("kafka-get-offsets.sh finds the boundaries of the tiers, and times in the bucket", async () => {
  await create("offsets", { "local.retention.bytes": 1 << 20 });
  expect(await offsetAt("offsets", -5)).toBe(-1);
  await produce("offsets", 0, COUNT);
  await offloaded("offsets", 2);
  await eventually(async () => expect(await offsetAt("offsets", -5)).toBe(399));
  const expected = { "-2": 0, "-3": NEWEST, "-4": 300, "-6": 400, [FIRST_MS + 133]: 133, [FIRST_MS + 440]: NEWEST };
  for (const [time, offset] of Object.entries(expected)) expect(await offsetAt("offsets", time), time).toBe(offset);
  expect(await consume("offsets", `s@${FIRST_MS + 17}`)).toEqual(records(17));
});

test("kafka-delete-records.sh moves the start within the bucket, and frees whole segments", async () => {
  await tiered("trimmed");
  const file = join(server.folder, "offsets.json");
  for (const offset of [255, 420]) {
    fs.writeFileSync(file, JSON.stringify({ version: 1, partitions: [{ topic: "trimmed", partition: 0, offset }] }));
    expect((await tool("DeleteRecordsCommand", "--offset-json-file", file)).join()).toContain(
      `low_watermark: ${offset}`,
    );
    expect(await consume("trimmed")).toEqual(records(offset));
    expect(await consume("trimmed", `s@${FIRST_MS}`)).toEqual(records(offset));
    await expect(consume("trimmed", offset - 1)).rejects.toThrow("Offset out of range");
  }
  await eventually(async () => expect(await objectsOf("trimmed", ".log")).toEqual([]));
});

test("retention by size and by time covers both tiers", async () => {
  await tiered("retained");
  await configure("retained", "retention.bytes=2000000");
  await eventually(async () => expect(await logStart("retained")).toBe(200));
  expect(await consume("retained")).toEqual(records(200));
  await configure("retained", "retention.ms=1000");
  await eventually(async () => expect(await logStart("retained")).toBe(COUNT));
  await eventually(async () => expect(await objectsOf("retained", ".log")).toEqual([]));
});

test("disabling needs consent and deletes the history, and tiering can be enabled again", async () => {
  await tiered("disabled");
  await expect(configure("disabled", "remote.storage.enable=false")).rejects.toThrow("java ended with 1");
  await configure("disabled", "remote.log.copy.disable=true,local.retention.bytes=-2");
  await produce("disabled", COUNT, 650);
  expect(await consume("disabled")).toEqual(records(0, 650));
  expect(await offsetAt("disabled", -6)).toBe(400);
  await configure("disabled", "remote.storage.enable=false,remote.log.delete.on.disable=true");
  await eventually(async () => expect(await objectsOf("disabled")).toEqual([]));
  expect(await consume("disabled")).toEqual(records(400, 650));
  await configure("disabled", "remote.storage.enable=true,remote.log.copy.disable=false,local.retention.bytes=1");
  await offloaded("disabled");
  expect(await consume("disabled")).toEqual(records(400, 650));
});

test("deleting a topic removes its objects and no others", async () => {
  await store.put("unrelated/file", bytesOf(1));
  await tiered("deleted");
  await tiered("deleted2");
  expect(await objectsOf("deleted")).not.toEqual([]);
  await writer.disconnect(); // kafkajs keeps requesting the metadata of deleted topics
  writer = await nodes.writer();
  await tool("TopicCommand", "--delete", "--topic", "deleted");
  await eventually(async () => expect(await objectsOf("deleted")).toEqual([]));
  expect(await store.get("unrelated/file")).toHaveLength(1);
  expect(await consume("deleted2")).toEqual(records());
});

test("a corrupt object is never served, and readers resume once it is repaired", async () => {
  await tiered("corrupt");
  const [key] = await objectsOf("corrupt", ".log");
  const original = await store.get(key);
  await store.put(key, original.with(5_000, original[5_000] ^ 1));
  const { replay } = await blockedReplay("corrupt");
  await store.put(key, original);
  expect(await replay).toEqual(records());
});

test("a replacement broker copies no history, and serves all of it as the leader", async () => {
  await tiered("replaced");
  await configure("replaced", "local.retention.bytes=-2"); // copied history would now stay on the disk
  await nodes.kill(1);
  fs.rmSync(dataOf(1), { recursive: true });
  await until(60, "node 1 has left the ISR", async () => !(await nodes.inSync(["replaced"])));
  nodes.launch(1);
  await until(60, "node 1 is in sync", () => nodes.inSync());
  expect(segments("replaced", 1)).toEqual([400]);
  await eventually(async () => {
    await tool("LeaderElectionCommand", "--election-type", "preferred", "--all-topic-partitions");
    expect(await nodes.leaderOf("replaced", 0)).toBe(1);
  });
  await produce("replaced", COUNT, 550);
  expect(await client("replaced", "read_committed")).toEqual(records(0, 550));
});

test.each([
  ["paused", () => server.signal("SIGSTOP"), () => server.signal("SIGCONT")],
  ["killed", () => server.kill(), () => server.restart()],
])("while the server is %s, only replays wait, and nodes restart", async (topic, begin, end) => {
  await tiered(topic);
  await begin();
  const replays = [];
  try {
    await produce(topic, COUNT, 750);
    await nodes.kill(1, "SIGTERM");
    nodes.launch(1);
    replays.push(client(topic, "read_committed"), (await blockedReplay(topic)).replay);
    await until(60, "node 1 is in sync", () => nodes.inSync([topic]));
    expect(await consume(topic, 400)).toEqual(records(400, 750));
    expect(await logStart(topic)).toBe(0);
    for (const id of nodes.ids) expect(segments(topic, id)[0]).toBe(400);
  } finally {
    await end();
  }
  for (const replay of replays) expect(await replay).toEqual(records(0, 750));
  await offloaded(topic);
});
