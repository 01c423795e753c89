/**
 * Backs up a real node while a producer, a transaction and a group are at work, does so again, verifies, restores into an empty node, and compares record by record.
 * `npm run bench -- backup [--gigabytes 10] [--to FOLDER|s3://bucket/prefix] [--json]`. Needs three times that room in TMPDIR; what --to names is kept.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { createRequire } from "node:module";
import { cpus, loadavg } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { parseArgs } from "../arguments.mjs";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { DIST, Nodes, sleep } from "../lib/processes.mjs";
import { RawClient } from "../lib/raw-client.mjs";

const require = (path) => createRequire(import.meta.url)(join(DIST, path));
const { withCluster } = require("cli/run-cluster-command.js");
const { fetchCommitted } = require("tools/copy/fetch-and-append-requests.js");
const { AbortedRecords } = require("protocol/records/aborted-records.js");
const { readBatchHeader, splitBatches } = require("protocol/records/batch.js");
const { buildBatch } = require("protocol/records/build-batch.js");
const { eachRecord } = require("protocol/records/record-reader.js");

const { values: options } = parseArgs({
  options: {
    gigabytes: { type: "string", default: "10" },
    to: { type: "string" },
    json: { type: "boolean", default: false },
  },
});
const PARTITIONS = 6;
const ALL = Array.from({ length: PARTITIONS }, (_, i) => i);
const [VALUE_BYTES, PER_BATCH] = [1_000, 500];

const [source, target] = [await Nodes.make(1), await Nodes.make(1)];
const store = options.to ?? join(source.data, "backups");
const kafkaOf = ({ brokers }) =>
  new Kafka({ brokers, logLevel: logLevel.NOTHING, retry: { retries: 100, initialRetryTime: 20, maxRetryTime: 100 } });
const clients = [];
async function connected(one) {
  clients.push(one);
  await one.connect();
  return one;
}

const steps = [];
async function step(name, work) {
  const began = performance.now();
  const { bytes, ...more } = await work();
  const seconds = (performance.now() - began) / 1_000;
  steps.push({ name, seconds, bytes, ...more });
  const rate = `${(bytes / 1e9).toFixed(3)} GB, ${Math.round(bytes / 1e6 / seconds)} MB/s`;
  const rest = Object.entries(more).map(([key, value]) => `, ${key} ${value}`);
  console.error(`${name.padEnd(14)} ${seconds.toFixed(1).padStart(6)} s  ${rate}${rest.join("")}`);
}

const USAGE = `data:text/javascript,import{writeSync}from"node:fs";import{isMainThread as m}from"node:worker_threads";m&&process.on("exit",()=>writeSync(2,"\\nusage "+JSON.stringify(process.resourceUsage())))`;

/** @returns its result, and what it has cost */
async function kontiki(...words) {
  const run = promisify(execFile)(process.execPath, ["--import", USAGE, join(DIST, "main.js"), ...words, "--json"]);
  const { stdout, stderr } = await run;
  const { userCPUTime, systemCPUTime, maxRSS } = JSON.parse(stderr.split("\nusage ").at(-1));
  const cost = {
    cpuSeconds: Math.round((userCPUTime + systemCPUTime) / 1e5) / 10,
    mebibytes: Math.round(maxRSS / 1024),
  };
  return [JSON.parse(stdout), cost];
}

async function fill() {
  const raw = new RawClient(source.brokers);
  await raw.createTopic("bulk", PARTITIONS, 1);
  const noise = randomBytes(2 ** 20);
  let [count, bytes] = [0, 0];
  const batch = () => {
    const records = Array.from({ length: PER_BATCH }, () => {
      const at = (++count * 7_919) % (noise.length - VALUE_BYTES);
      return { key: Buffer.from(String(count)), value: noise.subarray(at, at + VALUE_BYTES), timestamp: Date.now() };
    });
    const built = buildBatch(records);
    bytes += built.length;
    return built;
  };
  const lane = async () => {
    while (bytes < Number(options.gigabytes) * 1e9)
      await raw.produce(
        source.brokers[0],
        "bulk",
        ALL.map((index) => [index, batch()]),
      );
  };
  await Promise.all([lane(), lane()]);
  raw.close();
  return { bytes, records: count };
}

/** A producer writes to `input`. A group reads it, and writes each batch to all partitions of `output`, in a transaction with its offset. Another one only reads. */
async function startWork() {
  const kafka = kafkaOf(source);
  const admin = await connected(kafka.admin());
  await admin.createTopics({
    topics: [
      { topic: "input", numPartitions: 1 },
      { topic: "output", numPartitions: PARTITIONS },
    ],
  });
  const producerOf = (more) =>
    connected(kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner, idempotent: true, ...more }));
  const [plain, transactional] = [await producerOf({}), await producerOf({ transactionalId: "pipe" })];
  const work = { isStopped: false, transactions: 0, slowestCommitMs: 0, acknowledged: 0 };
  const writing = (async () => {
    for (let i = 0; !work.isStopped; i++, await sleep(10)) {
      await plain.send({ topic: "input", messages: [{ value: String(i) }] });
      work.acknowledged = i + 1;
      await plain.send({ topic: "bulk", messages: [{ key: `live ${i}`, value: randomBytes(VALUE_BYTES) }] });
    }
  })();
  const consumers = [];
  const consume = async (groupId, how) => {
    const consumer = await connected(kafka.consumer({ groupId, maxWaitTimeInMs: 50 }));
    consumers.push(consumer);
    await consumer.subscribe({ topic: "input", fromBeginning: true });
    await consumer.run(how);
  };
  const pass = async (batch, end) => {
    const transaction = await transactional.transaction();
    const messages = batch.messages.flatMap(({ value }) => ALL.map((partition) => ({ partition, value })));
    await transaction.send({ topic: "output", messages });
    const partitions = [{ partition: 0, offset: String(Number(batch.lastOffset()) + 1) }];
    await transaction.sendOffsets({ consumerGroupId: "pipe", topics: [{ topic: "input", partitions }] });
    const began = performance.now();
    await transaction[end]();
    work.slowestCommitMs = Math.max(work.slowestCommitMs, Math.round(performance.now() - began));
  };
  await consume("reader", { eachMessage: async () => undefined });
  await consume("pipe", {
    autoCommit: false,
    async eachBatch({ batch }) {
      if (++work.transactions % 5 === 0) await pass(batch, "abort");
      await pass(batch, "commit");
    },
  });
  for (let i = 0; work.transactions < 20; i++, await sleep(100)) assert(i < 600, "the transactions do not start");
  work.stop = () => {
    work.isStopped = true;
    return Promise.all([writing, ...consumers.map((one) => one.stop())]);
  };
  return work;
}

/** What a read_committed consumer sees below `end`, one response at a time. */
async function* responses(client, topic, partition, end) {
  const [{ topicId }] = (await client.metadata([topic])).topics;
  for (let offset = 0, idle = 0; offset < end;) {
    const [found] = (await fetchCommitted(client, [{ topic, topicId, partition, offset }], { maxWaitMs: 10 })).values();
    assert.equal(found.errorCode, 0);
    const { spans } = splitBatches(found.records ?? new Uint8Array(0));
    assert((idle = spans.length === 0 ? idle + 1 : 0) < 100, `${topic}-${partition} ends at ${offset}, not at ${end}`);
    const [aborted, records] = [new AbortedRecords(found.abortedTransactions ?? []), []];
    for (const { position, bytes } of spans) {
      const batch = found.records.subarray(position, position + bytes);
      const header = readBatchHeader(batch);
      offset = header.lastOffset + 1;
      if (header.control) for (const marker of eachRecord(batch)) aborted.onMarker(header, marker);
      else if (header.baseOffset < end && !aborted.hides(header)) records.push(...eachRecord(batch));
    }
    if (records.length > 0) yield records;
  }
}

const isSame = (a, b) => (a === null || b === null ? a === b : Buffer.compare(a, b) === 0);

/** The restored records are the first of the source, and all of them unless transactions were open. */
async function compare([from, to], topic, { partition, end }) {
  const originals = responses(from, topic, partition, end);
  let [held, at, records, bytes] = [[], 0, 0, 0];
  for await (const some of responses(to, topic, partition, end))
    for (const one of some) {
      if (at === held.length) [held, at] = [(await originals.next()).value ?? [], 0];
      const { offset, timestamp, key, value } = held[at++] ?? {};
      if (offset !== one.offset || timestamp !== one.timestamp || !isSame(key, one.key) || !isSame(value, one.value))
        assert.fail(`${topic}-${partition} differs at offset ${one.offset}`);
      records++;
      bytes += value.length;
    }
  if (topic !== "output") assert.equal(records, end, `records of ${topic}-${partition}`);
  return { topic, records, bytes };
}

const end = () => Promise.all([source.end(), target.end()]);
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => end().then(() => process.exit(1)));
try {
  await Promise.all([source.launch(1), target.launch(1)]);
  await step("fill", fill);
  const work = await startWork();
  let last;
  for (const name of ["first backup", "second backup"])
    await step(name, async () => {
      const { acknowledged, transactions } = work;
      const [result, cost] = await kontiki("backup", "--to", store, "--bootstrap", source.brokers[0]);
      last = result;
      assert(
        result.topics.find(({ topic }) => topic === "input").offsets >= acknowledged,
        "it has all that was acknowledged",
      );
      const meanwhile = { transactions: work.transactions - transactions, slowestCommitMs: work.slowestCommitMs };
      return { bytes: result.sentBytes, ...cost, heldMs: result.heldMs, ...meanwhile };
    });
  await work.stop();
  await step("verify", async () => {
    const [{ bytes }, cost] = await kontiki("backup", "verify", "--from", store);
    return { bytes, ...cost };
  });
  await step("restore", async () => {
    const [{ records }, cost] = await kontiki("restore", "--from", store, "--bootstrap", target.brokers[0]);
    return { bytes: last.bytes, ...cost, records };
  });
  await step("compare", async () => {
    const on = ({ brokers }, run) => withCluster({ bootstrap: brokers[0] }, "nothing", run);
    const all = await on(source, (from) =>
      on(target, (to) =>
        Promise.all(
          last.topics.flatMap(({ topic, partitions }) => partitions.map((one) => compare([from, to], topic, one))),
        ),
      ),
    );
    const admin = await connected(kafkaOf(target).admin());
    const offsetOf = async (groupId) =>
      Number((await admin.fetchOffsets({ groupId, topics: ["input"] }))[0].partitions[0].offset);
    const [piped, read] = [await offsetOf("pipe"), await offsetOf("reader")];
    const counts = (name) => all.filter(({ topic }) => topic === name).map(({ records }) => records);
    assert.deepEqual(
      counts("output"),
      ALL.map(() => piped),
      "each partition has what the group has committed",
    );
    assert(
      [piped, read].every((offset) => offset > 0 && offset <= counts("input")[0]),
      "groups are within the records",
    );
    const total = (key) => all.reduce((sum, one) => sum + one[key], 0);
    return { bytes: total("bytes"), records: total("records") };
  });
  const machine = { cores: cpus().length, load: loadavg()[0], node: process.version };
  console.log(
    options.json ? JSON.stringify({ steps, machine }, null, 2) : `all records are equal; ${JSON.stringify(machine)}`,
  );
} finally {
  await Promise.race([Promise.allSettled(clients.map((one) => one.disconnect())), sleep(5_000)]);
  await end();
}
process.exit(0);
