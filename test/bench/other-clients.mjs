/**
 * What kafkajs and librdkafka get with their default settings from three nodes that have been under the same load for minutes: Kontiki, then Apache Kafka.
 * Records have 1 KiB, and the topic 12 partitions. Only the last lap counts.
 *
 *   KAFKA_JARS=kafka/libs PYTHON=venv/bin/python node test/bench/other-clients.mjs [--laps 4] [--systems kontiki,kafka]
 *
 * That Python needs the package confluent-kafka.
 */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Kafka, logLevel } from "kafkajs";
import { parseArgs } from "./arguments.mjs";
import { KafkaNodes } from "./kafka-processes.mjs";
import { Nodes } from "./processes.mjs";
import { short, table } from "./table.mjs";

const { values: options } = parseArgs({
  options: { laps: { type: "string", default: "4" }, systems: { type: "string", default: "kontiki,kafka" } },
});
const SYSTEMS = { kontiki: ["Kontiki", Nodes], kafka: ["Apache Kafka", KafkaNodes] };
/** Each takes brokers, a topic and records a second, 0 for full speed. It prints a line when it begins to measure, and then its result. */
const CLIENTS = {
  kafkajs: [process.execPath, join(import.meta.dirname, "other-clients/kafkajs.mjs")],
  librdkafka: [process.env.PYTHON ?? "python3", join(import.meta.dirname, "other-clients/librdkafka.py")],
};

/** @returns figures by their titles */
async function run(nodes, client, topic, perSecond) {
  const [command, script] = CLIENTS[client];
  const child = spawn(command, [script, nodes.brokers.join(), topic, perSecond], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const marks = [];
  for await (const line of createInterface({ input: child.stdout }))
    marks.push({ ...JSON.parse(line), cpuSeconds: nodes.cpuSeconds(), ms: performance.now() });
  const [began, ended] = marks;
  if (ended === undefined) throw new Error(`${client} has ended without a result`);
  const [cpuSeconds, seconds] = [ended.cpuSeconds - began.cpuSeconds, (ended.ms - began.ms) / 1_000];
  if (perSecond === 0)
    return {
      [`${client}, full speed, MB/s`]: ended.bytes / 1e6 / seconds,
      [`${client}, full speed: CPU, s/GiB`]: (cpuSeconds / ended.bytes) * 2 ** 30,
    };
  return {
    [`${client}, ${perSecond} records/s: end to end p50, ms`]: ended.p50,
    [`${client}, ${perSecond} records/s: p99, ms`]: ended.p99,
    [`${client}, ${perSecond} records/s: CPU, % of a core`]: (100 * cpuSeconds) / seconds,
  };
}

async function measure(system) {
  const [title, kind] = SYSTEMS[system];
  const nodes = await kind.make(3);
  const admin = new Kafka({ brokers: nodes.brokers, logLevel: logLevel.NOTHING, retry: { retries: 10 } }).admin();
  const found = {};
  try {
    await Promise.all(nodes.ids.map((id) => nodes.launch(id)));
    await admin.connect();
    for (let lap = 1; lap <= Number(options.laps); lap++)
      for (const client of Object.keys(CLIENTS))
        for (const perSecond of [0, 500]) {
          const topic = `${client}-${perSecond}-${lap}`;
          process.stderr.write(`${title}: ${topic}\n`);
          const configEntries = [
            { name: "min.insync.replicas", value: "2" },
            { name: "file.delete.delay.ms", value: "1000" },
          ];
          const topics = [{ topic, numPartitions: 12, replicationFactor: 3, configEntries }];
          await admin.createTopics({ topics, waitForLeaders: false });
          Object.assign(found, await run(nodes, client, topic, perSecond));
          await admin.deleteTopics({ topics: [topic] });
        }
  } finally {
    await admin.disconnect();
    await nodes.end();
  }
  return { title, found };
}

const results = [];
for (const system of options.systems.split(",")) results.push(await measure(system));
const rows = Object.keys(results[0].found).map((row) => [row, ...results.map(({ found }) => short(found[row]))]);
console.log(table([["", ...results.map(({ title }) => title)], ...rows]));
