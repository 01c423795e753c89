/**
 * Nodes as processes of their own, so that one can be killed: of the build, or of Apache Kafka where KONTIKI_FOREIGN_NODES is "kafka", which shows that a check asks for
 * what Kafka does. The same settings, on loopback. Ends only what it started.
 *
 *   node nodes.mjs hold FOLDER     three of them until it is stopped; says the servers once they are ready
 */
import { execFile, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import kafkajs from "kafkajs";
import { isPortFree } from "../../../dist/platform/host/network/free-ports.js";
import { nodeSettings, writeSettings } from "../../node-files.mjs";
import { retryUntil } from "../../wait.mjs";
import { hasExited, launch, launchKontiki, stopProcess } from "../../launch.mjs";

const KAFKA = process.env.KONTIKI_FOREIGN_NODES === "kafka";
const HOST = "127.0.0.1";
/** So that Apache Kafka gives up a silent broker as soon as we do, and starts as soon as it can. */
const QUICK = {
  "broker.session.timeout.ms": 3000,
  "broker.heartbeat.interval.ms": 500,
  "offsets.topic.num.partitions": 6,
  "transaction.state.log.num.partitions": 6,
};

export const pause = (ms) => new Promise((done) => setTimeout(done, ms));

/** Nodes are being killed, so a check may fail or hang. A failed one is retried; a hung one ends at the deadline. */
export async function until(seconds, what, holds) {
  let timer;
  const expired = new Promise((resolve) => (timer = setTimeout(resolve, seconds * 1000, false)));
  await retryUntil(seconds * 1000, what, () => Promise.race([holds(), expired])).finally(() => clearTimeout(timer));
}

/** What is committed in a topic up to its end, by kcat. */
export async function readCommitted(brokers, topic) {
  const words = ["-b", brokers.join(","), "-C", "-t", topic, "-o", "beginning", "-e", "-q"];
  const committed = ["-X", "isolation.level=read_committed", "-f", "%p\t%o\t%k\t%s\n"];
  const options = { timeout: 60_000, maxBuffer: 1 << 28 };
  const { stdout } = await promisify(execFile)("kcat", [...words, ...committed], options);
  const lines = stdout.split("\n").slice(0, -1);
  return lines.map((line) => {
    const [partition, offset, key, value] = line.split("\t");
    return { partition: Number(partition), offset: Number(offset), key, value };
  });
}

export class Nodes {
  #processes = new Map();
  #ports;
  #controllerPorts;
  #folder;
  #listeners;
  #clients;
  #isKafka;

  /**
   * @param more    settings beside those below, or in their place; or a function that returns them for a node's id
   * @param listeners for clients; brokers reach each other at the first
   * @param clients what kafkajs needs to be let in there
   * @param kafka whether they are Apache Kafka's
   */
  static async start(folder, count = 3, more = {}, { listeners = ["PLAINTEXT"], clients = {}, kafka = KAFKA } = {}) {
    const nodes = new Nodes();
    nodes.#isKafka = kafka;
    const first = await freeRow((listeners.length + 1) * count);
    nodes.#ports = Array.from({ length: count }, (_, i) => first + i);
    nodes.#controllerPorts = nodes.#ports.map((port) => port + listeners.length * count);
    nodes.#folder = folder;
    nodes.#listeners = listeners;
    nodes.#clients = clients;
    mkdirSync(folder, { recursive: true });
    const clusterId = `K${randomBytes(16).toString("base64url").slice(1)}`; // no dash in front, that would be an option
    await Promise.all(
      nodes.ids.map(async (id) => {
        writeSettings(nodes.#config(id), { ...nodes.#settings(id), ...(typeof more === "function" ? more(id) : more) });
        if (kafka) await ended(java("kafka.tools.StorageTool", "format", "-t", clusterId, "-c", nodes.#config(id)));
      }),
    );
    for (const id of nodes.ids) nodes.launch(id);
    try {
      await until(60, "the nodes answer", () => nodes.inSync([]));
    } catch (error) {
      const tail = nodes.tail();
      await nodes.close();
      throw new Error(`${error.message}\n${tail}`, { cause: error });
    }
    return nodes;
  }

  get ids() {
    return this.#ports.map((_, i) => i + 1);
  }

  get brokers() {
    return this.at(this.#listeners[0]);
  }

  /** The nodes' addresses at one of their listeners. */
  at(listener) {
    return this.ids.map((id) => `${HOST}:${this.#port(id, listener)}`);
  }

  #port = (id, listener) => this.#ports[id - 1] + this.#listeners.indexOf(listener) * this.#ports.length;

  #config = (id) => join(this.#folder, `node-${id}.properties`);
  #log = (id) => join(this.#folder, `node-${id}.out`);

  #settings(id) {
    const listeners = Object.fromEntries(this.#listeners.map((name) => [name, this.#port(id, name)]));
    const data = join(this.#folder, `node-${id}`);
    return {
      ...nodeSettings({ id, controllerPorts: this.#controllerPorts, listeners, data }),
      ...(this.#isKafka && { ...QUICK }),
    };
  }

  launch(id) {
    const options = { logFile: this.#log(id) };
    const { child } = this.#isKafka
      ? launch("java", javaArguments("kafka.Kafka", this.#config(id)), options)
      : launchKontiki(["node", "--config", this.#config(id)], options);
    this.#processes.set(id, child);
  }

  pidOf(id) {
    return this.#processes.get(id).pid;
  }

  async kill(id, signal = "SIGKILL") {
    await stopProcess(this.#processes.get(id), signal);
  }

  /** Whether all nodes have registered, and all replicas of these topics (each that is there, without a list) are in sync. */
  async inSync(topics) {
    return this.ask(async (admin) => {
      if ((await admin.describeCluster()).brokers.length < this.ids.length) return false;
      if (topics?.length === 0) return true;
      const told = await admin.fetchTopicMetadata({ topics });
      return told.topics.every((topic) =>
        topic.partitions.every((one) => one.leader >= 0 && one.isr.length === one.replicas.length),
      );
    });
  }

  /** Of npm, and patient: nodes are being killed. */
  client(retry = { retries: 30, initialRetryTime: 50, maxRetryTime: 500 }) {
    return new kafkajs.Kafka({ brokers: this.brokers, logLevel: kafkajs.logLevel.NOTHING, retry, ...this.#clients });
  }

  async writer() {
    const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
    const writer = this.client().producer({ idempotent: true, maxInFlightRequests: 1, createPartitioner });
    await writer.connect();
    return writer;
  }

  read(topic) {
    return readCommitted(this.brokers, topic);
  }

  /** Asks by a client that has seen nothing of the past. */
  async ask(question) {
    const admin = this.client({ retries: 2 }).admin();
    try {
      await admin.connect();
      return await question(admin);
    } finally {
      await admin.disconnect();
    }
  }

  leaderOf(topic, partition) {
    return this.ask(async (admin) => {
      const told = await admin.fetchTopicMetadata({ topics: [topic] });
      return told.topics[0].partitions.find((one) => one.partitionId === partition).leader;
    });
  }

  /** The node that coordinates a group (`__consumer_offsets`) or a transactional id (`__transaction_state`), as clients and brokers both reckon it. */
  async coordinatorOf(topic, name) {
    let hash = 0;
    for (let i = 0; i < name.length; i++) hash = (Math.imul(31, hash) + name.charCodeAt(i)) | 0;
    const count = await this.ask(async (admin) => (await admin.fetchTopicMetadata({ topics: [topic] })).topics[0].partitions.length); // prettier-ignore
    return this.leaderOf(topic, Math.abs(hash) % count);
  }

  /** The last lines of each, for a failure's message. */
  tail(count = 15) {
    const lines = (id) => readFileSync(this.#log(id), "utf8").trimEnd().split("\n").slice(-count);
    return this.ids.flatMap((id) => [`node ${id}:`, ...lines(id).map((line) => line.slice(0, 400))]).join("\n");
  }

  /** @param keep whether the data stays, for a tool that reads it */
  async close({ keep = false, signal = "SIGKILL" } = {}) {
    await Promise.all([...this.#processes.values()].map((child) => stopProcess(child, signal)));
    if (!keep) rmSync(this.#folder, { recursive: true, force: true });
  }
}

/** Runs a class of Apache Kafka's. Its jars are named by the shell file that started us. */
export function java(name, ...words) {
  const options = typeof words.at(-1) === "object" ? words.pop() : { stdio: ["ignore", "ignore", "inherit"] };
  return spawn("java", javaArguments(name, ...words), options);
}

function javaArguments(...args) {
  const flags = ["-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]; // prettier-ignore
  return [...flags, "-cp", process.env.KONTIKI_FOREIGN_JARS, ...args];
}

export async function ended(child, anyhow = false) {
  if (!hasExited(child)) await new Promise((done) => child.once("exit", done));
  if (!anyhow && child.exitCode !== 0) throw new Error(`${child.spawnargs.join(" ")} ended with ${child.exitCode ?? child.signalCode}`); // prettier-ignore
}

/** Ports that were handed out, and that nobody may be listening on yet. */
const promised = new Set();

/** Below the ports that outgoing connections take: a node that was killed has to get its own again. */
export async function freeRow(count) {
  for (let i = 0; i < 100; i++) {
    const first = 20_300 + Math.floor(Math.random() * 7_500); // the released builds, beside which this runs, have those around
    const row = Array.from({ length: count }, (_, at) => first + at);
    const free = await Promise.all(row.map((port) => !promised.has(port) && isPortFree(HOST, port)));
    if (!free.every(Boolean)) continue;
    for (const port of row) promised.add(port);
    return first;
  }
  throw new Error("no ports are free");
}

/** So that nobody waits for minutes: members of today ask when the brokers tell them to, and logs are compacted now and then. */
const PROMPT = {
  "log.cleaner.backoff.ms": 500,
  "group.consumer.min.heartbeat.interval.ms": 100,
  "group.consumer.heartbeat.interval.ms": 200,
  "group.consumer.min.session.timeout.ms": 1000,
  "group.consumer.session.timeout.ms": 4000,
  "group.share.min.heartbeat.interval.ms": 100,
  "group.share.heartbeat.interval.ms": 200,
  "group.share.assignment.interval.ms": 0,
  "group.share.min.record.lock.duration.ms": 1000,
  "share.coordinator.state.topic.num.partitions": 6,
};

/** Each node is a rack of its own. The file `http` in the folder has the addresses of their metrics. */
async function hold(folder) {
  const first = await freeRow(3);
  const http = [0, 1, 2].map((i) => `${HOST}:${first + i}`);
  const nodes = await Nodes.start(folder, 3, (id) => ({
    ...PROMPT,
    "broker.rack": `rack-${id}`,
    ...(KAFKA
      ? { "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector" }
      : { "kontiki.http.listener": http[id - 1] }),
  }));
  writeFileSync(join(folder, "http"), http.join(","));
  return nodes;
}

if (process.argv[2] === "hold") {
  const starting = hold(process.argv[3]);
  const stop = () => starting.then((nodes) => nodes.close({ keep: true, signal: "SIGTERM" }));
  process.on("SIGTERM", () => void stop()); // also before they are ready: none may be left behind
  console.log((await starting).brokers.join(","));
}
