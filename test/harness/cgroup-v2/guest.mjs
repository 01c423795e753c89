/** Runs in the guest: starts a node in a cgroup, loads it from outside that cgroup, and prints what it observed. */
import { spawn } from "node:child_process";
import { openSync, readFileSync } from "node:fs";
import { release } from "node:os";
import { Cgroup } from "../../bench/aged/cgroups.mjs";
import { Client, MIB, until } from "../../bench/aged/client.mjs";
import { sleep } from "../../bench/lib/processes.mjs";
import { startHeavy, writeBacklog } from "../../bench/neighbours/heavy-client.mjs";
import { nodeSettings, writeSettings } from "../../node-files.mjs";

const { limitMib, minSeconds, maxSeconds } = JSON.parse(readFileSync("/options.json", "utf8"));
const PORTS = { PLAINTEXT: 9092, SSL: 9093 };
const BACKLOG = { topic: "backlog", partitions: 5 };
const LOADS = {
  producers: { port: PORTS.PLAINTEXT, topic: "uploads", clients: 200, inFlight: 5, recordBytes: 1e6 },
  consumers: {
    port: PORTS.SSL,
    ca: readFileSync("/ca.pem", "utf8"),
    ciphers: "TLS_CHACHA20_POLY1305_SHA256", // the cheapest without hardware support
    ...BACKLOG,
    clients: 100,
    pauseMs: 4_000,
    staggerMs: 40,
  },
};

const read = (name) => readFileSync(`/sys/fs/cgroup/broker/${name}`, "utf8").trim();
const field = (text, name) => Number(new RegExp(`^${name} (\\d+)`, "m").exec(text)[1]);

function startNode(cgroup) {
  writeSettings("/node.properties", {
    ...nodeSettings({ id: 1, controllerPorts: [9094], listeners: PORTS, data: "/data" }),
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
    "broker.session.timeout.ms": 60_000, // the emulated processor is about twenty times slower
    "ssl.keystore.type": "PEM",
    "ssl.keystore.location": "/node.pem",
  });
  const [program, ...args] = cgroup.wrap(["/app/kontiki", "node", "--config", "/node.properties"]);
  const log = openSync("/node.log", "w");
  return spawn(program, args, { stdio: ["ignore", log, log] });
}

const cgroup = new Cgroup("broker", limitMib * MIB);
const node = startNode(cgroup);
const ending = () => node.signalCode ?? node.exitCode;
const peaks = { sock: 0, anon: 0 };
setInterval(() => {
  const stat = read("memory.stat");
  for (const name of Object.keys(peaks)) peaks[name] = Math.max(peaks[name], field(stat, name));
}, 100);

async function createTopics() {
  const client = new Client([`127.0.0.1:${PORTS.PLAINTEXT}`]);
  for (const { topic, partitions = 1 } of Object.values(LOADS)) {
    const create = () => {
      if (ending() !== null) throw Object.assign(new Error("the node ended during its start"), { isFinal: true });
      return client.createTopic(topic, partitions, 1);
    };
    await client.untilServed(topic, await until(`topic ${topic}`, create, { pauseMs: 1_000 }));
  }
  await writeBacklog(client, BACKLOG.topic);
  client.close();
}

const running = new Map();
const loads = {};

/** Adds a load to those that run. Returns when every client has been served, but not before `minSeconds`. */
async function addLoad(added) {
  running.set(added, startHeavy({ kind: added, ...LOADS[added] }));
  await running.get(added).next();
  const beganMs = performance.now();
  for (let isDone = false; !isDone;) {
    await sleep(5_000);
    for (const [kind, heavy] of running) loads[kind] = { clients: LOADS[kind].clients, ...(await heavy.ask("totals")) };
    const seconds = (performance.now() - beganMs) / 1000;
    const served = Object.entries(loads).map(
      ([kind, one]) => `${one.servedClients} ${kind} (${Math.round(one.bytes / MIB)} MiB)`,
    );
    const socketMib = Math.round(field(read("memory.stat"), "sock") / MIB);
    console.log(`${Math.round(seconds)} s: ${served.join(" and ")} served, ${socketMib} MiB in socket buffers`);
    const isServed = Object.values(loads).every(({ clients, servedClients }) => servedClients === clients);
    isDone = ending() !== null || seconds >= (isServed ? minSeconds : maxSeconds);
  }
}

async function run() {
  await createTopics();
  for (const kind of Object.keys(LOADS)) if (ending() === null) await addLoad(kind);
}

const error = await run().catch((thrown) => thrown.message);
const result = {
  kernel: release(),
  memoryMax: Number(read("memory.max")),
  swapMax: Number(read("memory.swap.max")),
  memoryPeak: Number(read("memory.peak")),
  peaks,
  oomKills: field(read("memory.events"), "oom_kill"),
  ending: ending(),
  loads,
  error,
  warnings: readFileSync("/node.log", "utf8")
    .split("\n")
    .filter((line) => line !== "" && !line.includes('"level":"info"'))
    .slice(-10)
    .map((line) => line.slice(0, 300)),
};
process.stdout.write(`RESULT ${JSON.stringify(result)}\n`, () => process.exit());
