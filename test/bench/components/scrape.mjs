/** What a scrape of many partitions costs: bytes, time, and the longest turn of the loop. `npm run bench -- scrape [partitions]`. */
import { createRequire } from "node:module";
import "../arguments.mjs";

const load = createRequire(import.meta.url);
const { HostMeter } = load("../../../dist/platform/host/metrics/host-meter.js");
const { prometheusText } = load("../../../dist/platform/host/metrics/prometheus.js");
const { observePartitions } = load("../../../dist/node/metrics/partition-metrics.js");

/** Of the processor, not of the wall: others may have it meanwhile. */
const spentMs = () => {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
};
const count = Number(process.argv[2] ?? 10_000);
const view = { isr: [1, 2, 3], minIsr: 2, replicas: [1, 2, 3], replicationFactor: 3, self: 1 };
const replicas = Array.from({ length: count }, (_, i) => ({
  topic: `topic-of-usual-length-${i >> 4}`,
  topicId: "",
  partition: i & 15,
  highWatermark: 1e9 + i,
  log: { start: 0, bytes: 1e9 },
  role: { name: "leader", view },
}));
const topic = { partitionCount: 16, partition: () => ({ leader: 1 }) };

for (const each of [true, false]) {
  const meter = new HostMeter();
  observePartitions(meter, {
    replicas: () => replicas,
    image: () => ({ topicById: () => topic }),
    byPartition: () => each,
  });
  const longestOf = [];
  let result = "";
  for (let round = 0; round < 15; round++) {
    let [longest, at, ended] = [0, spentMs(), false];
    const look = () => {
      longest = Math.max(longest, spentMs() - at);
      at = spentMs();
      if (!ended) setImmediate(look);
    };
    setImmediate(look);
    const began = spentMs();
    const bytes = Buffer.concat(await prometheusText([await meter.scrape()])).length;
    ended = true;
    longestOf.push(longest);
    result = `${(bytes / 1e6).toFixed(1)} MB in ${(spentMs() - began).toFixed(0)} ms`;
  }
  longestOf.sort((a, b) => a - b);
  console.log(
    `${count} partitions, ${each ? "each" : "by topic"}: ${result}, longest turn ${longestOf[7].toFixed(1)} ms (median of 15 scrapes)`,
  );
}
