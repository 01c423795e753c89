// For dump.sh. `write FILE`: fills topics of several shapes and notes where every partition of the cluster ends. `read FILE NODE`: compares what Kafka's dump
// tool said (on standard input) with that, one line a check.
import { readFileSync, writeFileSync } from "node:fs";
import { createInterface } from "node:readline";
import kafkajs from "kafkajs";
import { pause, readCommitted, until } from "./nodes.mjs";

const { CompressionTypes, Kafka, logLevel, Partitioners } = kafkajs;
const [command, file, node] = process.argv.slice(2);
const TRANSACTIONS = 10;
const KEYS = 50;
if (command === "write") await write();
else await read();

async function write() {
  const kafka = new Kafka({ brokers: process.env.KONTIKI_BOOTSTRAP.split(","), logLevel: logLevel.NOTHING });
  const admin = kafka.admin();
  await admin.connect();
  const shapes = { plain: [], gzip: [], transactions: [], rolled: [{ name: "segment.bytes", value: "1048576" }] };
  await admin.createTopics({
    topics: Object.entries(shapes).map(([shape, configEntries]) => ({
      topic: `dumped-${shape}`,
      numPartitions: 2,
      configEntries,
    })),
    waitForLeaders: true,
  });
  const producer = kafka.producer({ idempotent: true, createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  for (const shape of ["plain", "gzip", "rolled"]) {
    for (let batch = 0; batch < 15; batch++) {
      const messages = Array.from({ length: 400 }, (_, i) => ({
        key: `key ${batch} ${i}`,
        value: `${batch} ${i} ${"x".repeat(shape === "rolled" ? 500 : 50)}`,
        headers: { h: "v" },
      }));
      await producer.send({
        topic: `dumped-${shape}`,
        acks: -1,
        compression: shape === "gzip" ? CompressionTypes.GZIP : CompressionTypes.None,
        messages,
      });
    }
  }
  await producer.disconnect();
  await writeTransactions(kafka);
  await writeCompacted(admin, kafka);
  const consumer = kafka.consumer({ groupId: "dumped-group" });
  await consumer.connect();
  await consumer.subscribe({ topic: "dumped-plain", fromBeginning: true });
  let got = 0;
  await new Promise((resolve, reject) => {
    setTimeout(() => reject(new Error("the records did not come")), 30_000).unref();
    void consumer.run({ eachMessage: async () => void (++got === 6000 && resolve()) });
  });
  await consumer.disconnect();
  const ends = {};
  for (const topic of await admin.listTopics()) {
    for (const { partition, high } of await admin.fetchTopicOffsets(topic))
      ends[`${topic}-${partition}`] = Number(high);
  }
  await admin.disconnect();
  writeFileSync(file, JSON.stringify(ends));
}

/** Every other one is aborted. */
async function writeTransactions(kafka) {
  const producer = kafka.producer({
    transactionalId: "dumped-transactional-id",
    idempotent: true,
    maxInFlightRequests: 1,
    createPartitioner: Partitioners.DefaultPartitioner,
  });
  await producer.connect();
  for (let i = 0; i < TRANSACTIONS; i++) {
    const transaction = await producer.transaction();
    const messages = Array.from({ length: 10 }, () => ({ partition: 0, value: `transaction ${i}` }));
    await transaction.send({ topic: "dumped-transactions", acks: -1, messages });
    await (i % 2 === 0 ? transaction.abort() : transaction.commit());
  }
  await producer.disconnect();
}

/** Writes the same keys again and again, until what came first is gone. */
async function writeCompacted(admin, kafka) {
  const topic = "dumped-compacted";
  const configEntries = Object.entries({
    "cleanup.policy": "compact",
    "segment.ms": "500",
    "min.cleanable.dirty.ratio": "0.01",
  }).map(([name, value]) => ({ name, value }));
  await admin.createTopics({ topics: [{ topic, numPartitions: 1, configEntries }], waitForLeaders: true });
  const producer = kafka.producer({ idempotent: true, createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  let rounds = 0;
  await until(60, "a topic is compacted", async () => {
    const messages = Array.from({ length: KEYS }, (_, i) => ({ key: `key-${i}`, value: `value-${rounds}` }));
    await producer.send({ topic, acks: -1, messages });
    rounds += 1;
    await pause(300); // a segment is closed by what is written after its time
    return (
      rounds > 4 && (await readCommitted(process.env.KONTIKI_BOOTSTRAP.split(","), topic)).length < (rounds / 2) * KEYS
    );
  });
  await producer.disconnect();
  writeFileSync(`${file}.compacted`, String(rounds));
}

async function read() {
  const ends = JSON.parse(readFileSync(file, "utf8"));
  const seen = new Map(); // by partition: the first offset, how many records, the end, how many segments
  const faults = [];
  const tally = { batches: 0, records: 0, segments: 0, index: 0, timeindex: 0, producers: 0, groups: 0 };
  const transactions = { COMMIT: 0, ABORT: 0, aborted: 0, states: 0 };
  const last = new Map(); // by key, in the compacted topic
  const compacted = (name) => /^(__|dumped-compacted)/.test(name);
  let folder = "";
  let kind = "";
  let base = NaN;
  for await (const line of createInterface({ input: process.stdin })) {
    const opened = /^Dumping .*\/([^/]+)\/([^/]+)\.(log|index|timeindex|txnindex|snapshot)$/.exec(line);
    if (opened !== null) {
      [, folder, , kind] = opened;
      if (kind === "log") tally.segments += 1;
      continue;
    }
    const batch = /^baseOffset: (\d+) lastOffset: (\d+) count: (\d+) .* isvalid: (\w+)/.exec(line);
    if (batch !== null) {
      const one = seen.get(folder) ?? { first: Number(batch[1]), records: 0, batches: 0, end: Number(batch[1]) };
      if (batch[4] !== "true") faults.push(`${folder}: ${line}`);
      const gap = compacted(folder) ? Number(batch[1]) < one.end : Number(batch[1]) !== one.end;
      if (gap) faults.push(`${folder}: a gap before ${batch[1]}`);
      one.end = Number(batch[2]) + 1;
      one.batches += 1;
      tally.batches += 1;
      seen.set(folder, one);
    } else if (/^\| offset: \d+/.test(line)) {
      seen.get(folder).records += 1;
      tally.records += 1;
      if (line.includes("dumped-group")) tally.groups += 1;
      if (folder.startsWith("__transaction_state") && line.includes("dumped-transactional-id"))
        transactions.states += 1;
      const marker = /endTxnMarker: (COMMIT|ABORT)/.exec(line);
      if (marker !== null && folder.startsWith("dumped-transactions")) transactions[marker[1]] += 1;
      const pair = /key: (key-\d+) payload: (value-\d+)/.exec(line);
      if (pair !== null) last.set(pair[1], pair[2]);
    } else if (
      (kind === "index" && /^offset: \d+ position: \d+$/.test(line)) ||
      (kind === "timeindex" && /^timestamp: -?\d+ offset: \d+$/.test(line))
    )
      tally[kind] += 1;
    else if (
      kind === "txnindex" &&
      /^version: 0 producerId: \d+ firstOffset: \d+ lastOffset: \d+ lastStableOffset: \d+$/.test(line)
    )
      transactions.aborted += folder.startsWith("dumped-transactions") ? 1 : 0;
    // The tool takes every file to begin after offset -1, so it says this of each later segment of any log, Kafka's own too.
    else if (/^Non-consecutive offsets in /.test(line)) base = Number(/(\d+)\.log$/.exec(line)?.[1]);
    else if (new RegExp(`^\\s*-1 is followed by ${compacted(folder) ? "\\d+" : base}$`).test(line)) base = NaN;
    else if (kind === "snapshot" && /^producerId: \d+ producerEpoch: \d+ /.test(line)) tally.producers += 1;
    else if (!/^(Log starting offset: \d+|Snapshot version: \d+|)$/.test(line.trim()) && !/^Snapshot /.test(line))
      faults.push(`${folder}: ${line}`);
  }
  const say = (what, good, why) =>
    console.log(good ? `ok: dump: node ${node}: ${what}` : `FAILED: dump: node ${node}: ${what}: ${why}`.slice(0, 600));
  say(
    `no complaint about ${tally.segments} segments, ${tally.batches} batches, ${tally.records} records`,
    faults.length === 0 && tally.batches > 0,
    faults.slice(0, 5).join(" / ").replaceAll(/\s+/g, " "),
  );
  // Members that left wrote to their group's partition after the ends were asked for; nobody wrote to any other.
  const wrong = Object.entries(ends).filter(([name, end]) => {
    const one = seen.get(name) ?? { first: 0, records: 0, end: 0 };
    if (name.startsWith("__") ? one.end < end : one.end !== end) return true;
    return !compacted(name) && one.records !== one.end - one.first;
  });
  say(
    `the ${Object.keys(ends).length} partitions end where they ended for clients, no record missing`,
    wrong.length === 0,
    wrong
      .slice(0, 5)
      .map(([name, end]) => `${name} ${end} ${JSON.stringify(seen.get(name) ?? null)}`)
      .join(" / "),
  );
  say(
    `offset index (${tally.index} entries), time index (${tally.timeindex}) and producer snapshots (${tally.producers} producers)`,
    tally.index > 0 && tally.timeindex > 0 && tally.producers > 0,
    "one of them was not read",
  );
  say("the group's records are Kafka's", tally.groups > 0, "no record of dumped-group");
  const half = TRANSACTIONS / 2;
  say(
    "markers, transaction index and the coordinator's records are Kafka's",
    transactions.COMMIT === half &&
      transactions.ABORT === half &&
      transactions.aborted === half &&
      transactions.states >= TRANSACTIONS,
    JSON.stringify(transactions),
  );
  const rounds = Number(readFileSync(`${file}.compacted`, "utf8"));
  const records = seen.get("dumped-compacted-0")?.records ?? 0;
  const kept = [...last.values()].filter((value) => value === `value-${rounds - 1}`).length;
  say(
    `a compacted topic has the last value of every key, in ${records} of ${rounds * KEYS} records`,
    kept === KEYS && records < rounds * KEYS,
    `${kept} of ${KEYS} keys`,
  );
}
