// `cluster.mjs DIRECTORY RUNTIME...` tests three nodes that run.sh has installed. Node 3 has no optional packages.
// Node N leads partition N - 1 of every topic. The client is this machine's kcat.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import kafkajs from "kafkajs";
import { nodeSettings } from "../../../dist/node/dev-settings.js";
import { hasExited, launch, settingsEnvironment, stopProcess } from "../../launch.mjs";
import { retryUntil, until } from "../../wait.mjs";

const [work, program, ...runtime] = process.argv.slice(2);
const IDS = [1, 2, 3];
const CODECS = ["none", "gzip", "snappy", "lz4", "zstd"];
const RECORDS = 5_000;
const TIMEOUT_MS = 600_000;
const [PLAINTEXT, SSL, CONTROLLER] = [7420, 7430, 7440];

const path = (name) => join(work, "cluster", name);
const hasNatives = (id) => id !== 3;
const distOf = (id) => join(work, hasNatives(id) ? "include" : "omit", "node_modules/kontiki/dist");
const run = (file, args, input = "") =>
  execFileSync(file, args, { input, stdio: "pipe", encoding: "utf8", timeout: TIMEOUT_MS, maxBuffer: 2 ** 28 });
const addresses = (base) => IDS.map((id) => `127.0.0.1:${base + id}`).join();
const kontiki = (line) =>
  run(program, [...runtime, join(distOf(1), "main.js"), ...line.split(" "), "--bootstrap", addresses(PLAINTEXT)]);
const nodes = new Map();
/** By topic: what each of its partitions must contain. */
const expected = new Map();

function kcat(base, line, input) {
  const tls = base === SSL ? ["-Xsecurity.protocol=ssl", `-Xssl.ca.location=${path("node.crt")}`] : [];
  return run("kcat", ["-b", addresses(base), "-m", "60", ...tls, ...line.split(" ")], input);
}

async function start(id) {
  const clients = `PLAINTEXT://127.0.0.1:${PLAINTEXT + id},SSL://127.0.0.1:${SSL + id}`;
  const controllerPorts = IDS.map((one) => CONTROLLER + one);
  const env = settingsEnvironment([
    ...nodeSettings({ index: id - 1, count: IDS.length, ports: [], controllerPorts, data: path("data") }),
    ["listeners", `${clients},CONTROLLER://127.0.0.1:${CONTROLLER + id}`],
    ["advertised.listeners", clients],
    ["listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:SSL"],
    ["inter.broker.listener.name", "SSL"],
    ["leader.imbalance.check.interval.seconds", "5"],
    ["ssl.keystore.location", path("node.pem")],
    ["ssl.truststore.location", path("node.crt")],
  ]);
  const logFile = path(`node-${id}${nodes.has(id) ? "-restarted" : ""}.log`);
  const node = launch(program, [...runtime, join(distOf(id), "main.js"), "node"], { env, logFile });
  nodes.set(id, node);
  await until(TIMEOUT_MS, `node ${id} is ready`, () => {
    assert.ok(!hasExited(node.child), `node ${id} has exited`);
    return readFileSync(logFile, "utf8").includes("node-ready");
  });
}

async function createTopics() {
  const admin = new kafkajs.Kafka({ brokers: addresses(PLAINTEXT).split(","), logLevel: 0 }).admin();
  const topics = CODECS.map((codec) => ({
    topic: codec,
    replicaAssignment: IDS.map((id) => ({ partition: id - 1, replicas: [id, ...IDS.filter((other) => other !== id)] })),
    configEntries: [{ name: "compression.type", value: codec === "none" ? "uncompressed" : codec }],
  }));
  await admin.createTopics({ topics, timeout: 30_000, waitForLeaders: false }).finally(() => admin.disconnect());
}

const awaitPreferredLeaders = () =>
  until(
    TIMEOUT_MS,
    "every node leads its partitions, with a full ISR",
    () =>
      JSON.parse(kcat(PLAINTEXT, "-L -J"))
        .topics.flatMap(({ partitions }) => partitions)
        .every(({ leader, replicas, isrs }) => leader === replicas[0].id && isrs.length === IDS.length),
    1_000,
  );

function produce(topic, codec) {
  const before = expected.get(topic) ?? "";
  const lines = Array.from({ length: RECORDS }, (_, i) => `${before.length} ${i} ${topic.repeat(i % 50)}\n`).join("");
  for (const id of IDS) kcat(SSL, `-P -t ${topic} -p ${id - 1} -z ${codec} -Xenable.idempotence=true`, lines);
  expected.set(topic, before + lines);
}

function verify(base, topic, id) {
  const found = kcat(base, `-C -t ${topic} -p ${id - 1} -e -q -Xcheck.crcs=true -Xfetch.wait.max.ms=10`);
  assert.ok(found === expected.get(topic), `${topic}-${id - 1} has other records than were produced`);
}

function verifyAll(base) {
  for (const topic of expected.keys()) for (const id of IDS) verify(base, topic, id);
}

/** The codecs of the batches that a node has stored as leader. */
function storedCodecs(topic, id) {
  const log = readFileSync(path(`data/node-${id}/${topic}-${id - 1}/${"0".repeat(20)}.log`));
  const codecs = new Set();
  for (let at = 0; at + 23 <= log.length; at += 12 + log.readInt32BE(at + 8)) codecs.add(CODECS[log[at + 22] & 7]);
  return codecs;
}

async function check(name, body) {
  const startMs = performance.now();
  await body();
  console.log(`ok: ${name} (${Math.round((performance.now() - startMs) / 1_000)} s)`);
}

mkdirSync(path("."));
const request = "req -x509 -newkey rsa:2048 -nodes -days 365 -subj /CN=node -addext subjectAltName=IP:127.0.0.1";
run("openssl", [...request.split(" "), "-keyout", path("node.key"), "-out", path("node.crt")]);
writeFileSync(path("node.pem"), ["node.key", "node.crt"].map((name) => readFileSync(path(name))).join(""));

try {
  await check("all native packages load where they are installed", () => {
    const natives = (id) =>
      JSON.parse(run(program, [...runtime, join(import.meta.dirname, "natives.cjs"), distOf(id)]));
    assert.deepEqual([natives(1), natives(3)], [["crc32c", "lz4", "snappy", "syscalls", "zstd"], []]);
  });
  await check("three nodes form a cluster over TLS", () => Promise.all(IDS.map(start)));
  await createTopics();
  for (const [i, codec] of CODECS.entries())
    await check(`every node converts batches to ${codec}, and accepts them from a client`, async () => {
      await awaitPreferredLeaders();
      produce(codec, CODECS.at(i - 1));
      produce(codec, codec);
      for (const id of IDS) {
        verify(SSL, codec, id);
        assert.deepEqual(storedCodecs(codec, id), new Set([codec]));
      }
    });
  for (const id of IDS)
    await check(`node ${id} serves plaintext ${hasNatives(id) ? "with" : "without"} sendfile`, async () => {
      await awaitPreferredLeaders();
      produce("none", "none");
      const tracer = launch("strace", ["-e", "trace=sendfile", "-o", path("trace"), `-p${nodes.get(id).child.pid}`]);
      await until(TIMEOUT_MS, "strace attaches", () => tracer.printed.stderr.includes("attached"));
      verify(PLAINTEXT, "none", id);
      await tracer.stop("SIGINT");
      assert.equal(/^sendfile.* = [1-9]/m.test(readFileSync(path("trace"), "utf8")), hasNatives(id));
    });
  await check("writes continue after kill -9 of a node", async () => {
    await nodes.get(1).stop("SIGKILL");
    for (const codec of CODECS) produce(codec, codec);
    verifyAll(SSL);
  });
  await check("all records survive kill -9 of all nodes", async () => {
    for (const id of [2, 3]) assert.equal(await nodes.get(id).stop("SIGKILL"), "SIGKILL");
    await Promise.all(IDS.map(start));
    await retryUntil(TIMEOUT_MS, "the cluster is healthy", () => kontiki("status"), 1_000);
    verifyAll(PLAINTEXT);
  });
  await check("the nodes shut down cleanly", async () => {
    assert.deepEqual(await Promise.all(IDS.map((id) => nodes.get(id).stop("SIGTERM"))), [0, 0, 0]);
  });
} finally {
  for (const { child } of nodes.values()) await stopProcess(child, "SIGKILL");
}
