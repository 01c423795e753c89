/**
 * What an open console costs: the CPU of each node without it, and while one view is polled as the page does it; and how long each view takes. Node 1 serves the console.
 *
 *   npm run bench -- console-cost                                                  100 topics of 10 partitions on one node
 *   npm run bench -- console-cost --topics 10000 --groups 1000 --seconds 300       100,000 partitions; needs some GB of memory
 *   npm run bench -- console-cost --nodes 3 --replicas 3 --views overview,topics
 *
 * Retention is checked once a day here, since its pass over all logs would hide the rest. Garbage collection has bursts too: the median of 15 s, in brackets, leaves them
 * out, and the console's rare large requests with them. Each group has offsets in all partitions of one topic, and lags. Linux only.
 */
import { readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { parseArgs } from "../arguments.mjs";
import { DIST, Nodes, sleep, summary } from "../lib/processes.mjs";
import { makeBatch, RawClient } from "../lib/raw-client.mjs";

const require = createRequire(import.meta.url);
const message = (file) => Object.values(require(join(DIST, file))).slice(0, 2);
const { freePorts } = require(join(DIST, "platform/host/network/free-ports.js"));
const { table } = require(join(DIST, "platform/base/terminal-table.js"));
const [COMMIT, FIND, CREATE] = [
  "protocol/wire/messages/08-offset-commit.js",
  "protocol/wire/messages/10-find-coordinator.js",
  "protocol/wire/messages/19-create-topics.js",
].map(message);

/** What the page polls for each. */
const VIEWS = {
  overview: ["overview"],
  topics: ["topics?sort=bytes"],
  topic: ["topic?name=topic-0"],
  groups: ["groups"],
  group: ["group?name=group-0", "explain-group?group=group-0"],
};
/** Of what does not say when to ask again. */
const EXPLAIN_EVERY_MS = 10_000;
const defaults = { nodes: 1, topics: 100, partitions: 10, replicas: 1, groups: 100, seconds: 30 };
const { values: given } = parseArgs({
  options: {
    ...Object.fromEntries(Object.entries(defaults).map(([name, one]) => [name, { type: "string", default: `${one}` }])),
    views: { type: "string", default: Object.keys(VIEWS).join() },
  },
});
const size = Object.fromEntries(Object.keys(defaults).map((name) => [name, Number(given[name])]));
const views = given.views.split(",");
if (!Object.values(size).every((one) => Number.isInteger(one) && one > 0) || !views.every((one) => one in VIEWS)) {
  console.error(`sizes are whole numbers from 1 on, and --views takes ${Object.keys(VIEWS).join()}`);
  process.exit(2);
}
const PARTITIONS_AT_ONCE = 2_000;
const SLICE_MS = 15_000;
const TRIES = 600;

/** Finer than the kernel's ticks: the run time of all threads. */
function cpuMs(nodes, id) {
  const tasks = `/proc/${nodes.children.get(id).pid}/task`;
  return readdirSync(tasks).reduce(
    (sum, one) => sum + parseInt(readFileSync(`${tasks}/${one}/schedstat`, "utf8")) / 1e6,
    0,
  );
}

/** @returns percent of a core by node: the mean, and in brackets the median of slices */
async function cpuDuring(nodes, work) {
  const sample = () => ({ atMs: performance.now(), cpu: nodes.ids.map((id) => cpuMs(nodes, id)) });
  const samples = [sample()];
  const timer = setInterval(() => samples.push(sample()), SLICE_MS);
  await work(samples[0].atMs + size.seconds * 1_000).finally(() => clearInterval(timer));
  const last = sample();
  return nodes.ids.map((_, i) => {
    const percent = (from, to) => ((to.cpu[i] - from.cpu[i]) / (to.atMs - from.atMs)) * 100;
    const slices = samples
      .slice(1)
      .map((one, k) => percent(samples[k], one))
      .sort((a, b) => a - b);
    const mean = percent(samples[0], last);
    return { figure: `${mean.toFixed(2)} (${(slices[Math.floor(slices.length / 2)] ?? mean).toFixed(2)})` };
  });
}

async function retried(what, attempt) {
  for (let tries = 0; tries < TRIES; tries++, await sleep(100)) if (await attempt()) return;
  throw new Error(`${what} has failed`);
}

async function fill(client) {
  const link = await client.link(client.brokers[0]);
  const step = Math.ceil(PARTITIONS_AT_ONCE / size.partitions);
  const shape = { numPartitions: size.partitions, replicationFactor: size.replicas };
  const leadersOf = (topic) => client.createTopic(topic, size.partitions, size.replicas, 600_000);
  for (let first = 0; first < size.topics; first += step) {
    const names = Array.from({ length: Math.min(step, size.topics - first) }, (_, i) => `topic-${first + i}`);
    await link.ask(...CREATE, 5, { topics: names.map((name) => ({ name, ...shape })), timeoutMs: 600_000 });
    await client.untilServed(names.at(-1), await leadersOf(names.at(-1)), 600_000);
    console.error(`${first + names.length} topics`);
  }
  const batch = makeBatch(10, 100);
  const partitions = Array.from({ length: size.partitions }, (_, partitionIndex) => ({ partitionIndex }));
  for (let i = 0; i < size.groups; i++) {
    const [groupId, name] = [`group-${i}`, `topic-${i % size.topics}`];
    await client.produce((await leadersOf(name)).get(0), name, new Map([[0, batch]]));
    await retried(`the commit of ${groupId}`, async () => {
      const { errorCode, host, port } = await link.ask(...FIND, 3, { key: groupId });
      if (errorCode !== 0) return false;
      const coordinator = await client.link(`${host}:${port}`);
      const { topics } = await coordinator.ask(...COMMIT, 7, { groupId, topics: [{ name, partitions }] });
      return topics[0].partitions.every((one) => one.errorCode === 0);
    });
  }
}

async function ask(url) {
  const began = performance.now();
  const response = await fetch(url);
  const view = await response.json();
  if (!response.ok) throw new Error(`${url}: ${view.error}`);
  return { ms: performance.now() - began, nextMs: view.nextMs ?? EXPLAIN_EVERY_MS };
}

async function poll(url, untilMs, answers) {
  while (performance.now() < untilMs) {
    answers.push(await ask(url));
    await sleep(answers.at(-1).nextMs);
  }
}

process.env.KAFKA_LOG_RETENTION_CHECK_INTERVAL_MS = "86400000";
const nodes = await Nodes.make(size.nodes);
try {
  const [port] = await freePorts(1);
  process.env.KAFKA_KONTIKI_CONSOLE_LISTENER = `http://127.0.0.1:${port}`;
  const first = nodes.launch(1);
  delete process.env.KAFKA_KONTIKI_CONSOLE_LISTENER;
  await Promise.all([first, ...nodes.ids.slice(1).map((id) => nodes.launch(id))]);
  const client = new RawClient(nodes.brokers);
  await fill(client);
  client.close();
  await sleep(10_000); // checkpoints

  const closed = async () => [
    "none",
    "-",
    "-",
    "-",
    "-",
    ...(await cpuDuring(nodes, (untilMs) => sleep(untilMs - performance.now()))),
  ];
  const rows = [await closed()];
  for (const view of views) {
    console.error(view);
    const [url, ...others] = VIEWS[view].map((route) => `http://127.0.0.1:${port}/api/${route}`);
    const opening = await ask(url);
    await sleep(opening.nextMs);
    await sleep((await ask(url)).nextMs); // what the first has left out
    const polls = [];
    const open = await cpuDuring(nodes, (untilMs) =>
      Promise.all([poll(url, untilMs, polls), ...others.map((other) => poll(other, untilMs, []))]),
    );
    const times = summary(polls.map(({ ms }) => ms));
    rows.push([view, Math.round(opening.ms), times.median, times.p99, polls.at(-1).nextMs, ...open]);
  }
  rows.push(await closed());
  console.log(
    Object.entries(size)
      .map(([name, value]) => `${value} ${name}`)
      .join(", "),
  );
  const cpu = nodes.ids.map((id) => `NODE ${id}, % CPU`);
  console.log(table(["VIEW", "FIRST, MS", "MEDIAN, MS", "SLOWEST, MS", "EVERY, MS", ...cpu], rows));
} finally {
  await nodes.end();
}
