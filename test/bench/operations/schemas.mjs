/**
 * The schema registry of one node, over HTTP: what a producer notices of registrations of 1 MiB, the loading of many
 * versions, and lookups by id. It ends with 1 if loading or lookups miss their goal.
 *
 *   npm run bench -- schemas [--versions 50000] [--rounds 15] [--seconds 5]
 */
import { createRequire } from "node:module";
import * as net from "node:net";
import { join } from "node:path";
import { parseArgs } from "../arguments.mjs";
import { DIST, Nodes, sleep } from "../lib/processes.mjs";
import { makeBatch, RawClient } from "../lib/raw-client.mjs";

const require = createRequire(import.meta.url);
const { freePorts } = require(join(DIST, "platform/host/network/free-ports.js"));
const { buildBatch } = require(join(DIST, "protocol/records/build-batch.js"));

const GOALS = { loadMs: 2_000, loadMb: 150, lookups: 5_000 };
const VERSIONS_PER_SUBJECT = 10;
const CONNECTIONS = 16;
const PRODUCE_EVERY_MS = 2;
const ROUND_MS = 1_000;
const WARM_UP_MS = 8_000;

const { values } = parseArgs({
  options: {
    versions: { type: "string", default: "50000" },
    rounds: { type: "string", default: "15" },
    seconds: { type: "string", default: "5" },
  },
});
const [versions, rounds, seconds] = [values.versions, values.rounds, values.seconds].map(Number);

/** One request at a time. It keeps only the start of a response, so that the client costs next to nothing. */
async function connect(port) {
  const socket = net.connect({ host: "127.0.0.1", port, noDelay: true });
  await new Promise((resolve, reject) => socket.once("connect", resolve).once("error", reject));
  let [waiting, start, missing] = [null, "", 0];
  socket.on("close", () => waiting?.reject(new Error("the registry has closed the connection")));
  socket.on("data", (chunk) => {
    if (missing === 0) {
      start = chunk.toString("latin1", 0, 1_000);
      missing = start.indexOf("\r\n\r\n") + 4 + Number(/content-length: (\d+)/i.exec(start)[1]);
    }
    missing -= chunk.length;
    if (missing > 0) return;
    if (start.startsWith("HTTP/1.1 200")) waiting.resolve();
    else waiting.reject(new Error(start));
  });
  const send = (bytes) => new Promise((resolve, reject) => ((waiting = { resolve, reject }), socket.write(bytes)));
  return { send, end: () => socket.destroy() };
}

async function askOnce(port, bytes) {
  const connection = await connect(port);
  await connection.send(bytes).finally(connection.end);
}

function request(method, path, body = "") {
  const headers = `Host: 127.0.0.1\r\nContent-Type: application/json\r\nContent-Length: ${Buffer.byteLength(body)}`;
  return Buffer.from(`${method} ${path} HTTP/1.1\r\n${headers}\r\n\r\n${body}`);
}

/** About 100 bytes a field. */
function avro(name, fields) {
  const field = (_, i) => ({
    name: `field_${i}`,
    type: ["null", "string"],
    doc: `What field ${i} of it holds.`,
    default: null,
  });
  return JSON.stringify({ type: "record", name, namespace: "bench", fields: Array.from({ length: fields }, field) });
}

function percentiles(times) {
  const sorted = times.toSorted((a, b) => a - b);
  const at = (share) => sorted[Math.ceil(share * sorted.length) - 1].toFixed(1);
  return `p50 ${at(0.5)} ms, p99 ${at(0.99)} ms, longest ${at(1)} ms (${sorted.length} requests)`;
}

/** Rounds with and without a registration take turns. The producer does not wait for its answers, so a stall counts for every request in it. */
async function producerBesideRegistrations(nodes, port) {
  const client = new RawClient(nodes.brokers);
  const leader = (await client.firstRecord("load")).get(0);
  const batches = new Map([[0, makeBatch(1, 100)]]);
  const bodies = Array.from({ length: rounds + 1 }, (_, i) =>
    request("POST", "/subjects/large-value/versions", JSON.stringify({ schema: avro("Large", 10_800 + i) })),
  );
  const round = async (beside) => {
    const times = [];
    const send = async () => {
      const began = performance.now();
      await client.produce(leader, "load", batches);
      times.push(performance.now() - began);
    };
    const sent = [];
    const timer = setInterval(() => sent.push(send()), PRODUCE_EVERY_MS);
    await Promise.all([sleep(ROUND_MS), beside()]).finally(() => clearInterval(timer));
    await Promise.all(sent);
    return times;
  };
  const [quiet, busy, registrations] = [[], [], []];
  const register = async () => {
    const began = performance.now();
    await askOnce(port, bodies.shift());
    registrations.push(performance.now() - began);
  };
  await round(register); // This one creates the topic and starts the thread.
  registrations.length = 0;
  for (let i = 0; i < rounds; i++) {
    quiet.push(...(await round(() => undefined)));
    busy.push(...(await round(register)));
  }
  console.log(`a producer alone: ${percentiles(quiet)}`);
  console.log(
    `with a registration of ${(avro("Large", 10_800).length / 2 ** 20).toFixed(2)} MiB a second: ${percentiles(busy)}`,
  );
  console.log(`those registrations, each compared with the one before: ${percentiles(registrations)}`);
}

/** Writes the records as a copy of another registry does. @returns the mean size of a schema */
async function fill(nodes) {
  const client = new RawClient(nodes.brokers);
  let [records, bytes] = [[], 0];
  for (let id = 2; id <= versions + 1; id++) {
    const [number, version] = [Math.floor(id / VERSIONS_PER_SUBJECT), 1 + (id % VERSIONS_PER_SUBJECT)];
    const [subject, schema] = [`topic-${number}-value`, avro(`Event${number}`, 4 + version)];
    const key = Buffer.from(JSON.stringify({ keytype: "SCHEMA", subject, version, magic: 1 }));
    const value = Buffer.from(JSON.stringify({ subject, version, id, schema, deleted: false }));
    records.push({ key, value, timestamp: Date.now() });
    bytes += schema.length;
    if (records.length < 100 && id <= versions) continue;
    await client.produce(nodes.brokers[0], "_schemas", new Map([[0, buildBatch(records)]]));
    records = [];
  }
  return Math.round(bytes / versions);
}

async function load(nodes, port) {
  await askOnce(port, request("POST", "/subjects/first/versions", JSON.stringify({ schema: '"string"' })));
  const schemaBytes = await fill(nodes);
  await nodes.stop(1);
  await nodes.launch(1);
  await sleep(2_000);
  const [before, began] = [nodes.residentBytes(1), performance.now()];
  await askOnce(port, request("GET", `/schemas/ids/${versions + 1}`));
  const [ms, mb] = [performance.now() - began, (nodes.residentBytes(1) - before) / 1e6];
  console.log(
    `${versions} versions of ${schemaBytes} bytes load in ${ms.toFixed(0)} ms (goal ${GOALS.loadMs}), with ${mb.toFixed(0)} MB more resident memory (goal ${GOALS.loadMb})`,
  );
  return ms <= GOALS.loadMs && mb <= GOALS.loadMb;
}

async function lookUp(nodes, port) {
  const connections = await Promise.all(Array.from({ length: CONNECTIONS }, () => connect(port)));
  let count = 0;
  const run = (endMs) =>
    Promise.all(
      connections.map(async ({ send }) => {
        while (performance.now() < endMs)
          await send(request("GET", `/schemas/ids/${1 + ((count++ * 7_919) % versions)}`));
      }),
    );
  await run(performance.now() + WARM_UP_MS);
  const [warm, cpuMs] = [count, nodes.cpuMs(1)];
  await run(performance.now() + seconds * 1_000);
  const [each, eachCore] = [(count - warm) / seconds, ((count - warm) * 1_000) / (nodes.cpuMs(1) - cpuMs)];
  for (const { end } of connections) end();
  console.log(
    `${each.toFixed(0)} lookups by id a second, ${eachCore.toFixed(0)} for each second of the node's CPU (goal ${GOALS.lookups})`,
  );
  return Math.min(each, eachCore) >= GOALS.lookups;
}

async function withNode(work) {
  const [nodes, [port]] = [await Nodes.make(1), await freePorts(1)];
  nodes.environment = { KAFKA_KONTIKI_SCHEMAS_LISTENER: `127.0.0.1:${port}` };
  try {
    await nodes.launch(1);
    return await work(nodes, port);
  } finally {
    await nodes.end();
  }
}

await withNode(producerBesideRegistrations);
const met = await withNode(async (nodes, port) => [await load(nodes, port), await lookUp(nodes, port)]);
process.exit(met.includes(false) ? 1 : 0);
