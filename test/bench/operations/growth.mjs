/**
 * What ten times as much costs one node: partitions, connections, consumer groups, bytes in its log. Time, memory, and CPU at rest.
 *
 *   npm run bench -- growth partitions 1000 10000      results go to bench-results, or to the new file that --out names
 *   npm run bench -- growth log 1 10                   GB; the node is stopped and started, killed and started
 *   npm run bench -- growth log 10 --data FOLDER       only fills a log that is kept there; once more, and it is measured
 *   npm run bench -- growth connections 500 5000 --system kafka      needs a JDK and Maven
 *   node test/bench/report/growth-page.mjs bench-results/growth-*.jsonl     the table and the plots
 */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { parseArgs } from "../arguments.mjs";
import { KafkaNodes } from "../lib/kafka-processes.mjs";
import { DIST, Nodes, sleep } from "../lib/processes.mjs";
import { Link, makeBatch, RawClient } from "../lib/raw-client.mjs";
import { joinGroup } from "../lib/raw-group.mjs";
import { kafkaVersions } from "../lib/dependencies.mjs";
import { Recorder } from "../report/recorder.mjs";

const require = createRequire(import.meta.url);
const { ApiVersionsRequest, ApiVersionsResponse } = require(join(DIST, "protocol/wire/messages/18-api-versions.js"));

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    system: { type: "string", default: "kontiki" },
    out: { type: "string" },
    rest: { type: "string", default: "6" }, // seconds at rest
    data: { type: "string" },
  },
});
const [what, ...sizes] = positionals;
const REST_MS = Number(options.rest) * 1_000;
/** Of a core. A JVM is seldom quieter. */
const CALM = { kontiki: 0.06, kafka: 0.15 };
const MIB = 2 ** 20;

/** What was asked for goes on in the background: files are synced, a JVM compiles, checkpoints come after five seconds. */
async function untilCalm(nodes) {
  let before = nodes.cpuSeconds();
  for (let calm = 0, seconds = 0; calm < 6 && seconds < 30; seconds++) {
    await sleep(1_000);
    const now = nodes.cpuSeconds();
    calm = now - before < CALM[options.system] ? calm + 1 : 0;
    before = now;
  }
}

async function atRest(nodes) {
  await untilCalm(nodes);
  const cpu = nodes.cpuSeconds();
  await sleep(REST_MS);
  return {
    "CPU until at rest, s": cpu,
    "CPU at rest, %": ((nodes.cpuSeconds() - cpu) / REST_MS) * 1e5,
    "memory, MiB": nodes.residentBytes(1) / MIB,
  };
}

/** Until a record is acknowledged that goes to a partition which was there before, and all others answer, too. */
async function startAgain(nodes, topic) {
  const began = performance.now();
  const ready = nodes.launch(1);
  const client = new RawClient(nodes.brokers);
  await client.untilServed(topic, await client.firstRecord(topic));
  const ms = performance.now() - began;
  client.close();
  await ready;
  return ms;
}

const KINDS = {
  async partitions({ nodes, client }, size) {
    const began = performance.now();
    await client.untilServed("many", await client.createTopic("many", size, 1, 55_000));
    const found = { "all created, ms": performance.now() - began, ...(await atRest(nodes)) };
    await nodes.stop(1);
    return { ...found, "start after a stop, ms": await startAgain(nodes, "many") };
  },

  async connections({ nodes }, size) {
    const before = nodes.residentBytes(1);
    const began = performance.now();
    const open = async () => {
      const link = await Link.to(nodes.brokers[0]);
      await link.ask(ApiVersionsRequest, ApiVersionsResponse, 0, {});
      return link;
    };
    const links = await Promise.all(Array.from({ length: size }, open));
    const ms = performance.now() - began;
    const rest = await atRest(nodes);
    for (const link of links) link.socket.destroy();
    return { "all answered, ms": ms, ...rest, "memory each, KiB": (rest["memory, MiB"] * MIB - before) / 1_024 / size };
  },

  async groups({ nodes }, size) {
    const began = performance.now();
    const members = await Promise.all(
      Array.from({ length: size }, (_, i) => joinGroup(nodes.brokers[0], `group-${i}`)),
    );
    const ms = performance.now() - began;
    const rest = await atRest(nodes);
    for (const leave of members) leave();
    return { "all joined, ms": ms, ...rest };
  },

  async log({ nodes, client }, size) {
    if (nodes.before === undefined) {
      await fill(client, size);
      await nodes.stop(1);
      if (options.data !== undefined) return {};
    }
    const stopped = await startAgain(nodes, "large");
    await nodes.kill(1);
    const killed = await startAgain(nodes, "large");
    return { "start after a stop, ms": stopped, "start after kill -9, ms": killed, ...(await atRest(nodes)) };
  },
};

async function fill(client, gigabytes) {
  const leaders = await client.createTopic("large", 12, 1);
  const batch = makeBatch(900, 1_024);
  let left = Math.ceil((gigabytes * 1e9) / batch.length);
  const lane = async (partition) => {
    while (left-- > 0) await client.produce(leaders.get(partition), "large", new Map([[partition, batch]]));
  };
  await Promise.all([...leaders.keys()].map(lane));
}

/** A node that has been in `folder` keeps its ports, which the others of its quorum know. */
async function nodeIn(folder) {
  const file = join(folder, "ports.json");
  const before = existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : undefined;
  const nodes = before === undefined ? await Nodes.make(1) : new Nodes(1, ...before);
  rmSync(nodes.data, { recursive: true });
  mkdirSync(folder, { recursive: true });
  writeFileSync(file, JSON.stringify([nodes.ports, nodes.controllerPorts]));
  return Object.assign(nodes, { data: folder, before });
}

async function measure(size) {
  const make = () => (options.system === "kafka" ? KafkaNodes : Nodes).make(1);
  const nodes = await (options.data === undefined ? make() : nodeIn(join(options.data, "kontiki-growth"))); // all of that is deleted in the end
  const client = new RawClient(nodes.brokers);
  let filled = false;
  try {
    if (nodes.before === undefined) {
      await nodes.launch(1);
      await client.firstRecord("first");
    }
    const found = Object.entries(await KINDS[what]({ nodes, client }, size));
    filled = found.length === 0;
    recorder.addAll({ case: `${size} ${what}`, system: options.system, what, size }, Object.fromEntries(found));
  } finally {
    client.close();
    if (!filled) await nodes.end();
  }
}

const isKept = options.data !== undefined && (what !== "log" || options.system !== "kontiki");
if (KINDS[what] === undefined || sizes.length === 0 || isKept) {
  console.error(
    `growth.mjs ${Object.keys(KINDS).join("|")} SIZE... [--system kontiki|kafka] [--out FILE] [--rest SECONDS]`,
  );
  process.exit(2);
}
const recorder = new Recorder("growth", { out: options.out, versions: kafkaVersions(options.system === "kafka") });
for (const size of sizes) await measure(Number(size));
console.log(recorder.finish());
