/** kafkajs and librdkafka with their default settings, 1 KiB records and 12 partitions. Only the last pass counts. */
import { join } from "node:path";
import { librdkafkaPython } from "../../lib/dependencies.mjs";
import { CLIENTS } from "../client.mjs";
import { latencyMetrics, observe, throughputMetrics } from "../load.mjs";

const LOADS = [
  ["full speed", 0, throughputMetrics],
  ["500 records/s", 500, latencyMetrics],
];

export async function otherClients(context) {
  const clients = [
    ["kafkajs", process.execPath, "kafkajs.mjs"],
    ["librdkafka", librdkafkaPython(), "librdkafka.py"],
  ];
  const cluster = await context.startCluster();
  for (const warmUp of context.pick([true, true, true, false], [false]))
    for (const [name, command, script] of clients)
      for (const [load, rate, metricsOf] of LOADS) {
        const work = async (topic) => {
          const args = [join(CLIENTS, script), cluster.nodes.brokers.join(), topic, rate];
          return metricsOf(await observe(cluster, cluster.client(command, args)));
        };
        await context.measure(`${name}, ${load}`, () => cluster.withTopic({}, work), { warmUp });
      }
}
