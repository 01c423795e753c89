/**
 * What a cluster inside a test costs: the table of docs/develop/testing.md. Each round is a new process; values are medians.
 *
 *   npm run bench -- testing [--rounds 5]
 */
import { execFileSync } from "node:child_process";
import { createRequire } from "node:module";
import { parseArgs } from "../arguments.mjs";
import { short, table } from "../report/table.mjs";

const { values: options } = parseArgs({
  options: { rounds: { type: "string", default: "3" }, nodes: { type: "string" } },
});
const require = createRequire(import.meta.url);
const median = (values) => [...values].sort((a, b) => a - b)[values.length >> 1];
const TOPICS = { orders: { partitions: 6 } };
const TESTS = 1_000;

async function timed(work) {
  const beganMs = performance.now();
  const value = await work();
  return [performance.now() - beganMs, value];
}

async function usual(times, work) {
  const all = [];
  for (let i = 0; i < times; i++) all.push(await work());
  return median(all);
}

async function measure(nodes) {
  const found = {};
  const mebibytes = () => (globalThis.gc(), process.memoryUsage().rss / 2 ** 20);
  const before = mebibytes();
  const [loadMs, { startTestCluster }] = await timed(() => require("../../../dist/testing.js"));
  const start = async () => {
    const [ms, kafka] = await timed(() => startTestCluster({ nodes, topics: TOPICS }));
    await kafka.close();
    return ms;
  };
  found["import, ms"] = loadMs;
  found["first start in a process, with loading the brokers' code, ms"] = await start();
  const firstMiB = mebibytes() - before;
  found["second start, ms"] = await start();
  found["later starts, ms"] = await usual(11, start);

  const { Kafka, logLevel, Partitioners } = require("kafkajs");
  const kafka = await startTestCluster({ nodes, topics: TOPICS });
  const client = new Kafka({ brokers: [...kafka.bootstrap], logLevel: logLevel.NOTHING });
  const send = async (count, value) => {
    const producer = client.producer({ createPartitioner: Partitioners.DefaultPartitioner });
    await producer.connect();
    await producer.send({ topic: "orders", messages: Array.from({ length: count }, () => ({ value })) });
    await producer.disconnect();
  };
  await send(100, "x".repeat(100));
  const snapshot = await kafka.snapshot();
  found["snapshot, ms"] = await usual(21, async () => (await timed(kafka.snapshot))[0]);
  found['advance("7d"), ms'] = await usual(11, async () => {
    await kafka.restore(snapshot);
    return (await timed(() => kafka.advance("7d")))[0];
  });
  const restores = [];
  const [allMs] = await timed(async () => {
    for (let i = 0; i < TESTS; i++) {
      restores.push((await timed(() => kafka.restore(snapshot)))[0]);
      await send(3, "order");
      if ((await kafka.records("orders")).length !== 103) throw new Error("a test has seen records of another");
    }
  });
  found["restore, ms"] = median(restores);
  found["1,000 tests: restore, connect, write, read, s"] = allMs / 1_000;
  found["memory: the first cluster with its code, MiB"] = firstMiB;
  found["memory: the whole process after 1,000 tests, MiB"] = mebibytes();
  for (let i = 0; i < 20; i++) await send(500, "x".repeat(1_000));
  const [snapshotMs, large] = await timed(kafka.snapshot);
  found["with 10 MB of records: snapshot, ms"] = snapshotMs;
  found["with 10 MB of records: restore, ms"] = await usual(
    5,
    async () => (await timed(() => kafka.restore(large)))[0],
  );
  await kafka.close();
  return found;
}

if (options.nodes !== undefined) console.log(JSON.stringify(await measure(Number(options.nodes))));
else {
  const round = (nodes) =>
    JSON.parse(execFileSync(process.execPath, ["--expose-gc", import.meta.filename, "--nodes", nodes]));
  const rounds = Array.from({ length: Number(options.rounds) }, (_, i) => {
    process.stderr.write(`round ${i + 1} of ${options.rounds}\n`);
    return ["1", "3"].map(round);
  });
  const row = (name) => [name, ...[0, 1].map((i) => short(median(rounds.map((one) => one[i][name]))))];
  console.log(table([["", "1 node", "3 nodes"], ...Object.keys(rounds[0][0]).map(row)]));
}
