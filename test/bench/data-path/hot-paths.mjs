/**
 * What a record costs on its way in and out, and how long it takes, in under a minute: this build, and beside it others, in turn.
 *
 *   npm run bench                              this build alone
 *   npm run bench -- --against main            another commit: it is cloned and built once, under ~/.cache; or the dist folder of a build; or A,B
 *   npm run bench -- --nodes 1                 a node alone, with one replica, as laptops and CI run it
 *   npm run bench -- --only 'produce|rest' --rounds 3
 *   npm run bench -- --only 'one record' --functions     each function that a record runs through, with its calls
 *
 * The counts for one record do not depend on the machine, and CPU seconds per GiB are fairly steady; throughput changes by a third from one run to the next. Needs Linux.
 */
import { execFileSync, execSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "../arguments.mjs";
import { buildsOf } from "../lib/builds.mjs";
import { Nodes, sleep } from "../lib/processes.mjs";
import { makeBatch, RawClient } from "../lib/raw-client.mjs";
import { Recorder } from "../report/recorder.mjs";
import { formatFunction, recordCost } from "./record-cost.mjs";

const { values: options } = parseArgs({
  options: {
    against: { type: "string" },
    only: { type: "string", default: "" },
    rounds: { type: "string", default: "1" },
    nodes: { type: "string", default: "3" },
    functions: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
  },
});
const GIB = 2 ** 30;
const MB = 1e6;
const PARTITIONS = 12;
const TOPIC = "bench";
const IN_FLIGHT = 5;
/** So long V8 still compiles the way of small requests, at most: their first seconds cost three times as much. */
const WARM_MS = 6_000;

function byLeader(leaders) {
  const found = new Map();
  for (const [partition, address] of leaders) found.set(address, [...(found.get(address) ?? []), partition]);
  return found;
}

/** @returns whether `ms` are over */
function timer(ms) {
  const began = performance.now();
  return () => performance.now() - began > ms;
}

/** All of `work`, or ten seconds of it. @returns what that was worth */
async function measured(nodes, work) {
  const cpu = nodes.cpuSeconds();
  const began = performance.now();
  const bytes = await work(timer(10_000));
  const seconds = (performance.now() - began) / 1_000;
  return { "MB/s": bytes / MB / seconds, "CPU s/GiB": ((nodes.cpuSeconds() - cpu) / bytes) * GIB };
}

/** A few requests in flight to each leader, each with a batch for `each` of its partitions. */
function produces(client, leaders, { batch, each, total }) {
  return async (isOver) => {
    let sent = 0;
    const lane = async (address, partitions, i) => {
      for (let at = i; sent < total && !isOver(); at++) {
        const some = new Map(
          Array.from({ length: each }, (_, k) => [partitions[(at * each + k) % partitions.length], batch]),
        );
        sent += some.size * batch.length;
        await client.produce(address, TOPIC, some);
      }
    };
    const lanes = [...byLeader(leaders)].flatMap(([address, partitions]) =>
      Array.from({ length: IN_FLIGHT }, (_, i) => lane(address, partitions, i)),
    );
    await Promise.all(lanes);
    return sent;
  };
}

function consumes(client, leaders, total) {
  return async (isOver) => {
    let read = 0;
    const reader = async (address, partitions) => {
      const offsets = new Map(partitions.map((partition) => [partition, 0n]));
      while (read < total && offsets.size > 0 && !isOver()) {
        const [first, ...others] = offsets; // whoever was served goes to the end
        for (const { partition, bytes, next } of await client.fetch(address, TOPIC, new Map([first, ...others]), MB)) {
          read += bytes;
          if (bytes === 0 && partition === first[0]) offsets.delete(partition);
          if (next === null) continue;
          offsets.delete(partition);
          offsets.set(partition, next);
        }
      }
    };
    await Promise.all([...byLeader(leaders)].map(([address, partitions]) => reader(address, partitions)));
    return read;
  };
}

/** From when each request was due until it was acknowledged. */
async function latency(client, leaders, { batch, everyMs, forMs }) {
  const times = [];
  const open = [];
  const began = performance.now();
  for (let i = 0; i * everyMs < forMs; i++) {
    const dueMs = began + i * everyMs;
    const leftMs = dueMs - performance.now();
    if (leftMs > 0) await sleep(leftMs);
    const partition = i % PARTITIONS;
    open.push(
      client
        .produce(leaders.get(partition), TOPIC, new Map([[partition, batch]]))
        .then(() => times.push(performance.now() - Math.max(dueMs, began))),
    );
  }
  await Promise.all(open);
  const sorted = times.slice(times.length / 5).sort((a, b) => a - b); // the first fifth warms up
  const at = (share) => sorted[Math.floor(sorted.length * share)];
  return { "p50 ms": at(0.5), "p99 ms": at(0.99) };
}

/** Takes the log's files out of the page cache. */
function forgetFiles(nodes) {
  execSync("sync");
  for (const id of nodes.ids)
    for (const file of readdirSync(nodes.data, { recursive: true }))
      if (file.startsWith(`node-${id}/`) && file.endsWith(".log"))
        execFileSync("dd", [`if=${join(nodes.data, file)}`, "iflag=nocache", "count=0"], { stdio: "ignore" });
}

const PHASES = {
  "produce 1 KiB": ({ nodes, client, leaders }) =>
    measured(nodes, produces(client, leaders, { batch: makeBatch(60, 1024), each: 1, total: 400 * MB })),
  "produce 100 B": async ({ nodes, client, leaders }) => {
    const work = (total) => produces(client, leaders, { batch: makeBatch(40, 100), each: 4, total });
    await work(Infinity)(timer(WARM_MS));
    return measured(nodes, work(80 * MB));
  },
  "consume hot": async ({ nodes, client, leaders }) => {
    await consumes(client, leaders, 400 * MB)(timer(WARM_MS));
    return measured(nodes, consumes(client, leaders, 400 * MB));
  },
  "consume cold": ({ nodes, client, leaders }) => {
    forgetFiles(nodes);
    return measured(nodes, consumes(client, leaders, 400 * MB));
  },
  "500 requests/s of 1 KiB": ({ client, leaders }) =>
    latency(client, leaders, { batch: makeBatch(1, 1024), everyMs: 2, forMs: 5_000 }),
  "200 requests/s of 60 KiB": ({ client, leaders }) =>
    latency(client, leaders, { batch: makeBatch(60, 1024), everyMs: 5, forMs: 5_000 }),
  "at rest": async ({ nodes }) => {
    await sleep(1_000);
    const cpu = nodes.cpuSeconds();
    await sleep(4_000);
    const resident = nodes.ids.reduce((sum, id) => sum + nodes.residentBytes(id), 0) / nodes.count;
    return { "CPU %": ((nodes.cpuSeconds() - cpu) / 4 / nodes.count) * 100, MiB: resident / 2 ** 20 };
  },
};

/** From the processes' first moment until a record is acknowledged. */
async function start(nodes, client) {
  const began = performance.now();
  const ready = Promise.all(nodes.ids.map((id) => nodes.launch(id)));
  await Promise.race([client.firstRecord("first"), ready.then(() => new Promise(() => {}))]); // a node that ends is an error
  const found = {
    "first record ms": performance.now() - began,
    "CPU ms a node": (nodes.cpuSeconds() * 1e3) / nodes.count,
  };
  await ready;
  return found;
}

async function run([system, dist], round) {
  const keep = (name, values) => recorder.addAll({ case: name, system, round }, values);
  const wanted = new RegExp(options.only);
  if (wanted.test("one record")) {
    const { figures, functions } = await recordCost(Number(options.nodes), dist);
    keep("one record", figures);
    if (options.functions) console.error(functions.map(formatFunction).join("\n"));
  }
  const phases = Object.entries(PHASES).filter(([name]) => wanted.test(name));
  if (phases.length === 0 && !wanted.test("start")) return;
  const nodes = await Nodes.make(Number(options.nodes), dist);
  const client = new RawClient(nodes.brokers);
  try {
    const started = await start(nodes, client);
    if (wanted.test("start")) keep("start", started);
    if (phases.length === 0) return;
    const leaders = await client.createTopic(TOPIC, PARTITIONS, nodes.count);
    await produces(client, leaders, { batch: makeBatch(60, 1024), each: 1, total: 450 * MB })(() => false);
    for (const [name, phase] of phases) keep(name, await phase({ nodes, client, leaders }));
  } finally {
    client.close();
    await nodes.end();
  }
}

const builds = buildsOf(options.against);
const recorder = new Recorder("hot-paths", { nodes: Number(options.nodes) });
for (let round = 0; round < Number(options.rounds); round++)
  for (let turn = 0; turn < builds.length; turn++) {
    const i = (round + turn) % builds.length; // another build begins each round: none always follows the same one
    await run(builds[i], round + 1);
  }

const tables = recorder.finish();
process.stdout.write(options.json ? readFileSync(recorder.file) : tables);
