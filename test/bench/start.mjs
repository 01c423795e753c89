/**
 * From the start of the processes to the first acknowledged record, of a topic made by first use, and the CPU that took. Then the same for clusters inside a program.
 *
 *     node test/bench/start.mjs [runs] [--beside FOLDER]... [--only processes|inside]
 *
 * --beside names another built checkout; the builds take turns.
 */
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { parseArgs } from "./arguments.mjs";
import { DIST, Nodes, summary } from "./processes.mjs";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { beside: { type: "string", multiple: true, default: [] }, only: { type: "string" } },
});
const runs = Number(positionals[0] ?? 10);
const builds = [DIST, ...values.beside.map((folder) => resolve(folder, "dist"))];
const label = (dist) => (builds.length > 1 ? `${resolve(dist, "..")}: ` : "");

/** @returns the results of each build */
async function inTurn(measure) {
  const all = new Map(builds.map((dist) => [dist, []]));
  for (let run = 0; run < runs; run++) for (const dist of builds) all.get(dist).push(await measure(dist));
  return all;
}

async function once(count, dist) {
  const nodes = await Nodes.make(count, dist);
  const kafka = new Kafka({
    brokers: nodes.brokers,
    logLevel: logLevel.NOTHING,
    connectionTimeout: 1_000,
    retry: { retries: 2_000, initialRetryTime: 5, maxRetryTime: 10, multiplier: 1.1 },
  });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  const began = performance.now();
  try {
    const ready = Promise.all(nodes.ids.map((id) => nodes.launch(id))).then(() => performance.now() - began);
    await producer.connect();
    await producer.send({ topic: "first", acks: -1, messages: [{ value: "record" }] });
    const firstMs = performance.now() - began;
    const cpuMs = nodes.ids.reduce((sum, id) => sum + nodes.cpuMs(id), 0);
    return { firstMs, readyMs: await ready, cpuMs };
  } finally {
    await producer.disconnect();
    await nodes.end();
  }
}

/** Runs in a fresh process, and prints milliseconds and those of CPU for each step. */
async function inside(require, file, name) {
  const steps = {};
  const step = async (what, work) => {
    const [began, used] = [performance.now(), process.cpuUsage()];
    const result = await work();
    const { user, system } = process.cpuUsage(used);
    steps[what] = [performance.now() - began, (user + system) / 1_000];
    return result;
  };
  const start = (await step("loading", () => require(file)))[name];
  for (const [what, nodes] of [
    ["1 node, cold", 1],
    ["1 node, warm", 1],
    ["3 nodes, first", 3],
    ["3 nodes, warm", 3],
  ])
    await (await step(what, () => start({ nodes }))).close();
  console.log(JSON.stringify(steps));
}

for (const count of values.only === "inside" ? [] : [1, 3]) {
  await once(count, DIST); // the client's own first time
  for (const [dist, all] of await inTurn((dist) => once(count, dist))) {
    const [first, ready, cpu] = ["firstMs", "readyMs", "cpuMs"].map((name) => summary(all.map((one) => one[name])));
    console.log(
      `${label(dist)}${count} node${count > 1 ? "s" : ""}: first acknowledged record after ${first.median} ms (best ${first.best}), ready after ${ready.median} ms, CPU of all nodes until then ${cpu.median} ms; medians of ${runs} runs`,
    );
  }
}

const ENTRIES = { startCluster: "index.js", startTestCluster: "testing.js" };
for (const [name, file] of values.only === "processes" ? [] : Object.entries(ENTRIES)) {
  const measure = (dist) => {
    if (!existsSync(join(dist, file))) return null;
    const program = `(${inside})(require, ${JSON.stringify(join(dist, file))}, "${name}")`;
    return JSON.parse(execFileSync(process.execPath, ["-e", program], { encoding: "utf8" }));
  };
  for (const [dist, all] of await inTurn(measure)) {
    if (all[0] === null) continue;
    const median = (what, i) => summary(all.map((steps) => steps[what][i])).median;
    const steps = Object.keys(all[0]).map((what) => `${what} ${median(what, 0)} ms (CPU ${median(what, 1)})`);
    console.log(`${label(dist)}${name}: ${steps.join("; ")}`);
  }
}
