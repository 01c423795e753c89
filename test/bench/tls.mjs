/**
 * What TLS costs, beside Apache Kafka's under the same settings: three nodes of each in turn, plain and with `SSL` for clients and between brokers, the same certificates, version and
 * cipher, loaded by Kafka's own performance tools. Needs Linux, openssl, Java and a build.
 *
 *   node test/bench/tls.mjs [--mb 500] [--warm 800] [--only TLS]
 *
 * Kafka's jars are those that test/harness/foreign or the benchmark beside Kafka has fetched, or in the folder that KONTIKI_KAFKA_JARS names.
 */
import { execFileSync, spawn } from "node:child_process";
import { existsSync, mkdtempSync, openSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import net from "node:net";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { nodeSettings, writeSettings } from "../node-files.mjs";
import { parseArgs } from "./arguments.mjs";
import { DIST, sleep } from "./processes.mjs";
import { RawClient } from "./raw-client.mjs";

const require = createRequire(import.meta.url);
const { freePorts } = require(join(DIST, "platform/host/network/free-ports.js"));
const { MetadataRequest, MetadataResponse } = require(join(DIST, "protocol/wire/messages/03-metadata.js"));
const { values: options } = parseArgs({
  options: {
    mb: { type: "string", default: "500" },
    warm: { type: "string", default: "800" },
    only: { type: "string", default: "" },
  },
});
const NODES = [1, 2, 3];
const PARTITIONS = 12;
const RECORD_BYTES = 1_024;
const START_MS = 60_000;
const TICKS_PER_SECOND = 100;
const MB = 1e6;
const GIB = 2 ** 30;
/** What Kafka's own scripts give the JVM. */
const SERVER_JVM = ["-Xmx1G", "-Xms1G", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20"];
const QUIET = "-Dorg.slf4j.simpleLogger.defaultLogLevel=error";

function findJars() {
  const cache = join(homedir(), ".cache");
  const below = (folder, name) =>
    existsSync(join(cache, folder)) ? readdirSync(join(cache, folder)).filter((one) => one.startsWith(name)) : [];
  const places = [
    process.env.KONTIKI_KAFKA_JARS ?? "",
    ...below("kontiki-bench", "lib-").map((one) => join(cache, "kontiki-bench", one)),
    ...below("kontiki-foreign", "jars-").map((one) => join(cache, "kontiki-foreign", one)),
  ];
  const found = places.find((one) => one !== "" && readdirSync(one).some((file) => file.startsWith("kafka-tools-")));
  if (found === undefined) throw new Error("there are no jars of Apache Kafka: run test/harness/foreign/java.sh once");
  return join(found, "*");
}

const jars = findJars();
const folder = mkdtempSync(join(tmpdir(), "kontiki-tls-"));
const at = (name) => join(folder, name);
const running = new Set();
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
  rmSync(folder, { recursive: true, force: true });
});
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));

/** As docs/operate/security.md has them made. */
function makeCertificates() {
  const openssl = (...args) => execFileSync("openssl", ["req", "-x509", ...args], { stdio: "ignore" });
  const key = (name) => ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", at(name)];
  openssl(...key("ca.key"), "-subj", "/CN=CA", "-out", at("ca.pem"));
  const signed = ["-CA", at("ca.pem"), "-CAkey", at("ca.key"), "-extensions", "usr_cert"];
  const names = ["-addext", "subjectAltName=IP:127.0.0.1"];
  openssl(...signed, ...key("node.key"), "-subj", "/CN=node", ...names, "-out", at("node.crt"));
  writeFileSync(at("node.pem"), readFileSync(at("node.key"), "utf8") + readFileSync(at("node.crt"), "utf8"));
}

const TRUST = {
  "ssl.truststore.type": "PEM",
  "ssl.truststore.location": at("ca.pem"),
  "ssl.enabled.protocols": "TLSv1.3",
  "ssl.cipher.suites": "TLS_AES_256_GCM_SHA384",
};
const CLIENTS = { PLAINTEXT: { "security.protocol": "PLAINTEXT" }, SSL: { "security.protocol": "SSL", ...TRUST } };

/** The plain listener is there in any case: topics are made by it. */
function settingsOf(id, protocol, data, ports) {
  const [PLAINTEXT, SSL] = ports[id - 1];
  const controllerPorts = ports.map(([, , controller]) => controller);
  return {
    ...nodeSettings({ id, controllerPorts, listeners: { PLAINTEXT, SSL }, data }),
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
    "inter.broker.listener.name": protocol,
    "ssl.keystore.type": "PEM",
    "ssl.keystore.location": at("node.pem"),
    ...TRUST,
  };
}

const SYSTEMS = {
  kafka: (config) => ["java", ...SERVER_JVM, QUIET, "-cp", jars, "kafka.Kafka", config],
  kontiki: (config) => [process.execPath, join(DIST, "main.js"), "node", "--config", config],
};

/** Three nodes while `work` runs. */
async function withNodes(system, protocol, work) {
  const free = await freePorts(9);
  const ports = NODES.map((id) => free.slice(3 * id - 3, 3 * id));
  const configs = NODES.map((id) => {
    const config = at(`${id}.properties`);
    writeSettings(config, settingsOf(id, protocol, at(`data-${id}`), ports));
    if (system === "kafka")
      execFileSync(
        "java",
        [QUIET, "-cp", jars, "kafka.tools.StorageTool", "format", "-t", "Kq3rT8ZkQnWJx0dYb1uV2g", "-c", config],
        { stdio: "ignore" },
      );
    return config;
  });
  const log = openSync(at("nodes.log"), "a");
  const children = configs.map((config) => {
    const [file, ...args] = SYSTEMS[system](config);
    const child = spawn(file, args, { stdio: ["ignore", log, log] });
    running.add(child);
    return child;
  });
  const ended = Promise.all(children.map((child) => new Promise((resolve) => child.once("exit", resolve))));
  try {
    const address = (port) => ports.map((one) => `127.0.0.1:${one[port]}`);
    const cpuSeconds = () => children.reduce((sum, { pid }) => sum + cpuOf(pid), 0);
    await work({ plain: address(0), clients: address(protocol === "SSL" ? 1 : 0).join(), cpuSeconds });
  } finally {
    for (const child of children) child.kill("SIGKILL");
    await ended;
    running.clear();
    for (const id of NODES) rmSync(at(`data-${id}`), { recursive: true, force: true });
  }
}

function cpuOf(pid) {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" ").slice(11, 13);
  return (Number(user) + Number(system)) / TICKS_PER_SECOND;
}

async function createTopics(brokers, names) {
  for (const end = Date.now() + START_MS; !(await Promise.all(brokers.map(listens))).every(Boolean); await sleep(100))
    if (Date.now() > end) throw new Error("the nodes do not listen");
  const client = new RawClient(brokers);
  const link = await client.link(brokers[0]);
  const known = () => link.ask(MetadataRequest, MetadataResponse, 9, { topics: [], allowAutoTopicCreation: false });
  while ((await known()).brokers.length < NODES.length) await sleep(100);
  for (const name of names) await client.createTopic(name, PARTITIONS, NODES.length);
  client.close();
}

function listens(address) {
  const [host, port] = address.split(":");
  return new Promise((resolve) => {
    const socket = net.connect({ host, port: Number(port) }, () => resolve(true));
    socket.once("error", () => resolve(false)).once("connect", () => socket.destroy());
  });
}

/** @returns all that it has said */
function tool(name, args) {
  const child = spawn("java", ["-Xmx1g", QUIET, "-cp", jars, `org.apache.kafka.tools.${name}`, ...args]);
  let said = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (said += chunk));
  return new Promise((resolve, reject) =>
    child.once("close", (code) =>
      code === 0 ? resolve(said) : reject(new Error(`${name} ended with ${code}: ${said}`)),
    ),
  );
}

/** By the tools' own account of time; CPU of the nodes for all that went through them. */
async function load({ clients, cpuSeconds }, topic, mb, warmMb) {
  const where = ["--bootstrap-server", clients, "--topic", topic, "--command-config", at("client.properties")];
  const count = (megabytes) => String(Math.round((megabytes * MB) / RECORD_BYTES));
  const gib = ((mb + warmMb) * MB) / GIB;
  const [before, ...sent] = [cpuSeconds(), "--num-records", count(mb + warmMb), "--warmup-records", count(warmMb)];
  const batches = ["--command-property", "acks=all", "batch.size=65536", "linger.ms=5"];
  const size = ["--record-size", String(RECORD_BYTES), "--throughput", "-1"];
  const produced = await tool("ProducerPerformance", [...where, ...sent, ...size, ...batches]);
  const between = cpuSeconds();
  const consumed = await tool("ConsumerPerformance", [...where, "--num-records", count(mb + warmMb), "--hide-header"]);
  const after = cpuSeconds();
  const perSecond = [...produced.matchAll(/([\d.]+) records\/sec/g)].at(-1)[1];
  const [, , , , , , , , fetchMib] = consumed.trim().split("\n").at(-1).split(", ");
  return {
    produce: { "MB/s": (Number(perSecond) * RECORD_BYTES) / MB, "CPU s/GiB": (between - before) / gib },
    consume: { "MB/s": (Number(fetchMib) * 2 ** 20) / MB, "CPU s/GiB": (after - between) / gib },
  };
}

try {
  makeCertificates();
  const rows = {};
  for (const protocol of ["PLAINTEXT", "SSL"])
    for (const system of ["kafka", "kontiki"]) {
      const name = `${system}, ${protocol === "SSL" ? "TLS" : "plain"}`;
      if (!name.includes(options.only)) continue;
      writeSettings(at("client.properties"), CLIENTS[protocol]);
      await withNodes(system, protocol, async (nodes) => {
        await createTopics(nodes.plain, ["warm", "load"]);
        await load(nodes, "warm", Number(options.warm), 0);
        const { produce, consume } = await load(nodes, "load", Number(options.mb), Number(options.mb) / 5);
        const figures = { produce, consume };
        rows[name] = Object.fromEntries(
          Object.entries(figures).flatMap(([what, found]) =>
            Object.entries(found).map(([unit, value]) => [`${what} ${unit}`, Number(value.toFixed(1))]),
          ),
        );
      });
      process.stderr.write(`${name}: ${JSON.stringify(rows[name])}\n`);
    }
  console.table(rows);
} catch (error) {
  if (existsSync(at("nodes.log"))) process.stderr.write(`${readFileSync(at("nodes.log"), "utf8").slice(-4_000)}\n`);
  throw error;
}
