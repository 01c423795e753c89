/**
 * An unresponsive name server, on an isolated test machine. DNS lookups hang in the system resolver for seconds, and
 * syncs must not wait for them.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { buildHost, type Built } from "../platform/host/built.js";
import { lacksMachines, Machines } from "./machines.js";

const why = lacksMachines();
if (why !== null) console.warn(`a silent name server is not tried: ${why}`);

/**
 * Repeatedly connects to seven nodes by name from two threads, as a broker and a controller do. Meanwhile it holds the
 * maximum number of concurrent data syncs, and syncs the quorum's log.
 */
const SCRIPT = `
require("./host/process/launch.js");
const { Worker, isMainThread, workerData } = require("node:worker_threads");
const dgram = require("node:dgram");
const fs = require("node:fs");
const { nameResolver } = require("./host/network/name-resolver.js");
const { dataGate } = require("./host/threads/thread-pool-limiter.js");
const { execFileSync } = require("node:child_process");
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const until = performance.now() + 4000;
// Lookups of the silent names hang for minutes, and hold their threads. What passes before one has ended did not wait for it.
let ended = 0;
const dns = require("node:dns").promises;
const lookup = dns.lookup;
dns.lookup = (name, options) => lookup(name, options).finally(() => name.startsWith("gone-") && ended++);
const redial = async (name) => {
  for (; performance.now() < until; await sleep(50)) await nameResolver.resolve(name, 500).catch(() => undefined);
};
const dialAll = () => { for (let i = 0; i < 7; i++) void redial("gone-" + i + ".kafka."); };
if (!isMainThread) dialAll();
else void (async () => {
  let asked = 0;
  const server = dgram.createSocket("udp6").on("message", () => asked++);
  await new Promise((resolve) => server.bind(53, "::1", resolve));
  new Worker(__filename);
  dialAll();
  await sleep(1000); // all of them hang by now
  const [fifo, log] = [process.argv[2] + "/fifo", fs.openSync(process.argv[2] + "/log", "w")];
  execFileSync("mkfifo", [fifo]);
  let held = 0;
  for (let i = 0; i < 40; i++) dataGate.enter("sync", () => { held++; void fs.promises.open(fifo, "r"); }); // a disk that takes its time
  let rounds = 0;
  do {
    fs.writeSync(log, "x");
    await new Promise((resolve) => fs.fdatasync(log, resolve));
    await nameResolver.resolve("here", 3_600_000);
    rounds++;
    await sleep(20);
  } while (performance.now() < until);
  fs.writeSync(1, JSON.stringify({ asked, held, rounds, ended }));
  process.kill(process.pid, "SIGKILL");
})();
`;

let built: Built;
beforeAll(() => void (built = buildHost()));
afterAll(() => built.remove());

test.runIf(why === null)(
  "while a name server is unresponsive, syncs continue, and names in the hosts file resolve",
  async () => {
    const machines = await Machines.start(["here"]);
    try {
      await machines.file("/etc/resolv.conf", "nameserver ::1\noptions timeout:30 attempts:5\n");
      const script = built.script("silent-names.js", SCRIPT);
      const { stdout, stderr } = await machines.run("here", process.execPath, script, machines.folder);
      const seen = JSON.parse(stdout === "" ? JSON.stringify({ stderr }) : stdout) as {
        readonly asked: number;
        readonly held: number;
        readonly rounds: number;
      };
      expect(seen).toMatchObject({ held: 12, ended: 0 });
      expect(seen.asked).toBeGreaterThanOrEqual(7);
      expect(seen.rounds).toBeGreaterThan(0);
    } finally {
      await machines.end();
    }
  },
);

/** A DNS server that responds that no name exists, and records the queries. */
const ASKED = `
require("./host/process/launch.js");
const dgram = require("node:dgram");
const { nameResolver } = require("./host/network/name-resolver.js");
const asked = [];
const nameIn = (message) => {
  const labels = [];
  for (let at = 12; message[at] > 0; at += message[at] + 1) labels.push(message.toString("latin1", at + 1, at + 1 + message[at]));
  return labels.join(".");
};
const server = dgram.createSocket("udp6").on("message", (message, from) => {
  asked.push(nameIn(message));
  const answer = Buffer.from(message);
  answer.writeUInt16BE(0x8183, 2);
  server.send(answer, from.port, from.address);
});
server.bind(53, "::1", async () => {
  const seen = {};
  for (const name of process.argv.slice(2)) {
    asked.length = 0;
    await nameResolver.resolve(name).catch(() => undefined);
    seen[name] = [...new Set(asked)];
  }
  console.log(JSON.stringify(seen));
  process.exit(0);
});
`;

test.runIf(why === null)(
  "in a pod, a full Service name takes one DNS query, and a short name uses the search list",
  async () => {
    const machines = await Machines.start(["here"]);
    try {
      const search = ["shop.svc.cluster.local", "svc.cluster.local", "cluster.local"];
      await machines.file("/etc/resolv.conf", `nameserver ::1\nsearch ${search.join(" ")}\noptions ndots:5\n`);
      const script = built.script("asked-names.js", ASKED);
      const whole = ["kafka-nodes.shop.svc.cluster.local", "kafka-0.kafka-nodes.shop.svc.cluster.local"];
      const { stdout, stderr } = await machines.run("here", process.execPath, script, ...whole, "kafka");
      expect(JSON.parse(stdout === "" ? JSON.stringify({ stderr }) : stdout)).toEqual({
        ...Object.fromEntries(whole.map((name) => [name, [name]])),
        kafka: [...search.map((domain) => `kafka.${domain}`), "kafka"],
      });
    } finally {
      await machines.end();
    }
  },
);
