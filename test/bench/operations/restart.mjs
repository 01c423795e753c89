/** All nodes killed and started again with many partitions of three replicas: how long until all are led and every ISR is full, and the most open files of a node. `npm run bench -- restart [partitions]` */
import "../arguments.mjs";
import { Kafka, logLevel } from "kafkajs";
import { Nodes } from "../lib/processes.mjs";
import { until } from "../../wait.mjs";

const partitions = Number(process.argv[2] ?? 1_000);
const LIMIT_MS = 120_000;
const nodes = await Nodes.make(3);
const admin = new Kafka({
  brokers: nodes.brokers,
  logLevel: logLevel.NOTHING,
  connectionTimeout: 1_000,
  retry: { retries: 2_000, initialRetryTime: 20, maxRetryTime: 50 },
}).admin();
let openFiles = 0;

const untilHealthy = () =>
  until(LIMIT_MS, "all partitions have a leader and a full ISR", async () => {
    openFiles = Math.max(openFiles, ...nodes.ids.map((id) => nodes.openFiles(id)));
    const { topics } = await admin.fetchTopicMetadata({ topics: ["many"] });
    return topics[0].partitions.every((one) => one.leader > 0 && one.isr.length === 3);
  });

try {
  await Promise.all(nodes.ids.map((id) => nodes.launch(id)));
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: "many", numPartitions: partitions }], waitForLeaders: false });
  await untilHealthy();
  await Promise.all(nodes.ids.map((id) => nodes.kill(id)));
  openFiles = 0;
  const began = performance.now();
  await Promise.all(nodes.ids.map((id) => nodes.launch(id)));
  await untilHealthy();
  console.log(
    `${partitions} partitions of 3 replicas: all led and every ISR full ${Math.round(performance.now() - began)} ms after the start, at most ${openFiles} open files in a node`,
  );
  await admin.disconnect();
} finally {
  await nodes.end();
}
