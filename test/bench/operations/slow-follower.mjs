/**
 * How soon a broker behind a slow link is in sync again. Only the replication traffic of broker 3 is slowed.
 *
 *   npm run bench -- slow-follower [--runs 3] [--kafka]
 *
 * --kafka measures Apache Kafka instead. It needs a JDK and Maven.
 */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import net from "node:net";
import { join } from "node:path";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import ts from "typescript";
import { parseArgs } from "../arguments.mjs";
import { KafkaNodes } from "../lib/kafka-processes.mjs";
import { DIST, Nodes, sleep } from "../lib/processes.mjs";
import { kafkaVersions } from "../lib/dependencies.mjs";
import { Recorder } from "../report/recorder.mjs";
import { retryUntil } from "../../wait.mjs";

const { values: options } = parseArgs({
  options: { runs: { type: "string", default: "3" }, kafka: { type: "boolean", default: false } },
});
const { freePorts } = createRequire(import.meta.url)(join(DIST, "platform/host/network/free-ports.js"));
const relaySource = readFileSync(join(import.meta.dirname, "../../platform/host/far-relay.ts"), "utf8");
const relayModule = ts.transpile(relaySource, { module: "esnext", target: "esnext" });
const { FarRelay } = await import(`data:text/javascript,${encodeURIComponent(relayModule)}`);

const HOST = "127.0.0.1";
const SLOW = 3;
const PARTITIONS = 12;
const WAIT_MAX_MS = 120_000;
const link = { roundTripMs: 0, bytesPerSecond: undefined };
/** By broker, since its last start. Kafka fetches before it is unfenced, so both moments are reported. */
const firstRequestMs = new Map();
const recorder = new Recorder("slow-follower", { versions: kafkaVersions(options.kafka) });
const nodes = await (options.kafka ? KafkaNodes : Nodes).make(3);
const retry = { retries: 600, initialRetryTime: 20, maxRetryTime: 100 };
const kafka = new Kafka({ brokers: nodes.brokers, logLevel: logLevel.NOTHING, retry });
const admin = kafka.admin();
const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });

/** Routes connections from and to the slow broker through a relay. A follower's first request names it. */
async function addReplicationListener(id, port) {
  const relay = await FarRelay.start(link, () => port);
  const front = net.createServer({ noDelay: true }, (near) => {
    near.on("error", () => undefined);
    near.once("data", (first) => {
      const from = Number(/(?:replica|broker)-(\d)/.exec(first.toString("latin1"))?.[1]);
      if (!firstRequestMs.has(from)) firstRequestMs.set(from, performance.now());
      const isSlow = id === SLOW || from === SLOW;
      const far = net.connect({ host: HOST, port: isSlow ? relay.port : port, noDelay: true });
      far.on("error", () => near.destroy()).write(first);
      near.on("close", () => far.destroy());
      near.pipe(far).pipe(near);
    });
  });
  await new Promise((resolve) => front.listen(0, HOST, resolve));
  const clients = `PLAINTEXT://${nodes.brokers[id - 1]}`;
  nodes.overrides.set(id, {
    listeners: `${clients},REPLICATION://${HOST}:${port},CONTROLLER://${HOST}:${nodes.controllerPorts[id - 1]}`,
    "advertised.listeners": `${clients},REPLICATION://${HOST}:${front.address().port}`,
    "inter.broker.listener.name": "REPLICATION",
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,REPLICATION:PLAINTEXT,CONTROLLER:PLAINTEXT",
  });
}

const until = (what, holds) => retryUntil(WAIT_MAX_MS, what, holds, 25);

const untilInSync = (topic, count) =>
  until(`${count} replicas of ${topic} are in sync`, async () => {
    const { topics } = await admin.fetchTopicMetadata({ topics: [topic] });
    return topics[0].partitions.every(({ isr }) => isr.length === count);
  });
const untilBrokers = (count) =>
  until(`${count} brokers are unfenced`, async () => (await admin.describeCluster()).brokers.length === count);

async function createTopic(topic, assignment) {
  const replicaAssignment = assignment.map((replicas, partition) => ({ partition, replicas }));
  const configEntries = [{ name: "min.insync.replicas", value: "2" }];
  await admin.createTopics({ topics: [{ topic, replicaAssignment, configEntries }], waitForLeaders: false });
  await untilInSync(topic, 3);
}

/** @returns the seconds until the broker is in every ISR of the topic: from its first request, and from unfencing */
async function restart(id, topic, whileDown = () => undefined) {
  await nodes.stop(id);
  await untilInSync(topic, 2);
  await untilBrokers(2);
  await whileDown();
  firstRequestMs.delete(id);
  const launched = nodes.launch(id);
  await untilBrokers(3);
  const unfencedMs = performance.now();
  await untilInSync(topic, 3);
  const seconds = [firstRequestMs.get(id), unfencedMs].map((fromMs) => (performance.now() - fromMs) / 1_000);
  await launched;
  return seconds;
}

/** Runs `work` while two producers write with acks=all, pausing 2 ms after each record. Checks that none is missing. */
async function underLoad(topic, partitions, work) {
  const acknowledged = new Set();
  let [isOver, sent] = [false, 0];
  const write = async () => {
    for (; !isOver; await sleep(2)) {
      const [value, partition] = [String(++sent), sent % partitions];
      await producer.send({ topic, messages: [{ value, partition }] }).then(
        () => acknowledged.add(value),
        () => undefined,
      );
    }
  };
  const writers = [write(), write()];
  const result = await work().finally(() => (isOver = true));
  await Promise.all(writers);
  const count = acknowledged.size;
  const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100 });
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void acknowledged.delete(String(message.value)) });
  await until("every acknowledged record is read", async () => acknowledged.size === 0);
  await consumer.disconnect();
  console.error(`${topic}: ${count} of ${sent} records acknowledged, and all of those read back`);
  return result;
}

async function measure(name, ids, topic, whileDown) {
  for (const [i, id] of ids.entries()) {
    const [fromRequest, fromUnfencing] = await restart(id, topic, whileDown);
    const place = { case: name, system: options.kafka ? "kafka" : "kontiki", round: i + 1 };
    recorder.addAll(place, { "from first request, s": fromRequest, "from unfencing, s": fromUnfencing });
  }
}

async function writeBacklog() {
  const messages = Array.from({ length: PARTITIONS }, (_, partition) => ({ partition, value: Buffer.alloc(100_000) }));
  for (let i = 0; i < 10; i++) await producer.send({ topic: "backlog", messages });
}

try {
  const ports = await freePorts(nodes.count);
  for (const id of nodes.ids) await addReplicationListener(id, ports[id - 1]);
  await Promise.all(nodes.ids.map((id) => nodes.launch(id)));
  await Promise.all([admin.connect(), producer.connect()]);
  await untilBrokers(3);
  const runs = Array(Number(options.runs)).fill(SLOW);

  await createTopic("backlog", Array(PARTITIONS).fill([1, 2, 3]));
  link.bytesPerSecond = 1_000_000;
  await measure("12 MB behind at 1 MB/s", runs, "backlog", writeBacklog);
  link.bytesPerSecond = undefined;

  for (const roundTripMs of [60, 300]) {
    const topic = `rtt-${roundTripMs}`;
    link.roundTripMs = roundTripMs;
    await createTopic(topic, [[1, 2, 3]]);
    await underLoad(topic, 1, () => measure(`${roundTripMs} ms RTT, under load`, runs, topic));
  }

  link.roundTripMs = 60;
  await createTopic(
    "roll",
    nodes.ids.map((id) => [id, ...nodes.ids.filter((other) => other !== id)]),
  );
  await underLoad("roll", 3, () => measure("rolling restart, 60 ms RTT", nodes.ids, "roll"));
  console.log(recorder.finish());
} finally {
  await nodes.end();
}
process.exit(0); // the relays and clients still have sockets
