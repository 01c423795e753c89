/**
 * Throughput of a share group, and what it costs the brokers, beside Apache Kafka: three nodes of each with their default settings, in turn, with the same Java client.
 * The topic has three replicas, and batches of 100 records of 100 bytes. Takes under 4 minutes. Needs a JDK and Maven.
 *
 *   npm run bench -- share [--rounds 3] [--seconds 3] [--warm-up 12] [--records 3000000] [--partitions 3] [--only kontiki|kafka]
 */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { parseArgs } from "../arguments.mjs";
import { KafkaNodes } from "../lib/kafka-processes.mjs";
import { Nodes, sleep } from "../lib/processes.mjs";
import { makeBatch, RawClient } from "../lib/raw-client.mjs";
import { kafkaJars, kafkaVersions } from "../lib/dependencies.mjs";
import { Recorder } from "../report/recorder.mjs";
import { short } from "../report/table.mjs";

const TOPIC = "jobs";
const BATCH_RECORDS = 100;
const CASES = [
  { title: "500 records a poll", mode: "batch_optimized", pollRecords: 500 },
  { title: "10 records a poll", mode: "record_limit", pollRecords: 10 },
].flatMap((one) => [1, 8].map((consumers) => ({ ...one, consumers })));

const defaults = { rounds: 3, seconds: 3, "warm-up": 12, records: 3_000_000, partitions: 3 };
const { values } = parseArgs({
  options: Object.fromEntries([...Object.keys(defaults), "only"].map((name) => [name, { type: "string" }])),
});
const options = Object.fromEntries(
  Object.entries(defaults).map(([name, value]) => [name, Number(values[name] ?? value)]),
);
const recorder = new Recorder("share", { versions: kafkaVersions(true), options });

async function fill(nodes) {
  const client = new RawClient(nodes.brokers);
  for (const broker of nodes.brokers)
    for (const end = Date.now() + 300_000; !(await client.link(broker).catch(() => false)); await sleep(200))
      if (Date.now() > end) throw new Error(`the node at ${broker} does not start`);
  await client.firstRecord("first", 120_000);
  let leaders = await client.createTopic(TOPIC, options.partitions, 3);
  await client.untilServed(TOPIC, leaders);
  const batch = makeBatch(BATCH_RECORDS, 100);
  const lane = async (partition) => {
    const send = () => client.produce(leaders.get(partition), TOPIC, new Map([[partition, batch]]));
    for (let sent = 0; sent < options.records / options.partitions / 8; sent += BATCH_RECORDS)
      await send().catch(async () => {
        leaders = await client.createTopic(TOPIC, options.partitions, 3); // on a busy machine a leader may have moved
        await send();
      });
  };
  await Promise.all([...leaders.keys()].flatMap((one) => Array.from({ length: 8 }, () => lane(one))));
  client.close();
}

const flags = ["-Xmx1G", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", kafkaJars().classPath];
const consumers = spawn("java", [...flags, join(import.meta.dirname, "share.java")], {
  stdio: ["pipe", "pipe", "inherit"],
});
const lines = createInterface({ input: consumers.stdout })[Symbol.asyncIterator]();

async function reported() {
  const { value, done } = await lines.next();
  if (done) throw new Error("the consumers have ended");
  return Number(value.split(" ")[1]);
}

async function measure(nodes, one, seconds) {
  const words = [
    nodes.brokers.join(),
    TOPIC,
    options.partitions,
    options.records,
    one.consumers,
    one.mode,
    one.pollRecords,
    seconds,
  ];
  consumers.stdin.write(`${words.join(" ")}\n`);
  await reported();
  const [began, cpuBefore] = [performance.now(), nodes.cpuSeconds()];
  const records = await reported();
  const [ms, cpuSeconds] = [performance.now() - began, nodes.cpuSeconds() - cpuBefore];
  return { rate: (records / ms) * 1000, cpuMicros: (cpuSeconds / records) * 1e6, repeated: await reported() };
}

const systems = new Map();
const stop = () => (consumers.kill(), Promise.all([...systems.values()].map((nodes) => nodes.end())));
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void stop().then(() => process.exit(130)));
try {
  for (const [system, kind] of Object.entries({ kontiki: Nodes, kafka: KafkaNodes })) {
    if (values.only !== undefined && values.only !== system) continue;
    console.error(`${system}: starting, filling the topic, warming up`);
    const nodes = await kind.make(3);
    systems.set(system, nodes);
    await Promise.all(nodes.ids.map((id) => nodes.launch(id)));
    await fill(nodes);
    for (const one of [CASES[1], CASES[3]]) await measure(nodes, one, options["warm-up"] / 2);
  }
  for (let round = 1; round <= options.rounds; round++)
    for (const one of CASES)
      for (const [system, nodes] of round % 2 === 0 ? [...systems].reverse() : systems) {
        const result = await measure(nodes, one, options.seconds);
        const metrics = { "records/s": result.rate, "CPU of the nodes, µs/record": result.cpuMicros };
        recorder.addAll({ case: `${one.title}, group of ${one.consumers}`, system, round }, metrics);
        const repeats = result.repeated > 0 ? `, ${result.repeated} delivered again` : "";
        console.error(
          `round ${round}, ${one.title}, ${one.consumers}, ${system}: ${short(result.rate)} records/s${repeats}`,
        );
      }
  console.log(recorder.finish());
} finally {
  await stop();
}
