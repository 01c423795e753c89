/** Consuming, small records and tuned batches, at full speed. A case's name begins with the title of its table. */
import { conditionMetrics, fullSpeed, observe, throughputMetrics } from "../load.mjs";
import { warmRounds } from "../passes.mjs";
import { CLUSTER, JAVA_DEFAULTS, WARM_UP } from "./steady.mjs";

const SIZES = { "1 KiB": 1024, "100 B": 100 };
const TUNED = { "batch-bytes": 256 * 1024, "linger-ms": 20 };

/** Replaces the metrics of `throughputMetrics` with figures per record. */
const perRecord = (recordBytes, [[, , megabytesPerSecond], [cpu, , secondsPerGiB], , ...conditions]) => [
  ["throughput", "records/s", (megabytesPerSecond * 1e6) / recordBytes],
  [cpu, "µs/record", (secondsPerGiB * 1e6 * recordBytes) / 2 ** 30],
  ...conditions,
];

function producing(context, name, recordBytes, client) {
  const volume = { "warmup-ms": 500, bytes: context.pick(600e6, 60e6), "max-ms": 3000 };
  return {
    name,
    load: async (cluster, options) => perRecord(recordBytes, await fullSpeed(cluster, options)),
    options: { ...volume, "record-bytes": recordBytes, ...client },
  };
}

/** Every turn reads the same topic, which the first one fills. The turn's own, empty topic opens the connections. */
function consuming(name, recordBytes, bytes) {
  let topic = null;
  async function load(cluster, options) {
    if (topic === null) {
      topic = await cluster.createTopic();
      const volume = { "warmup-ms": 0, bytes, "max-ms": 120_000, "record-bytes": recordBytes };
      await fullSpeed(cluster, { topic, ...JAVA_DEFAULTS, ...volume });
    }
    const result = await cluster.load("Consume", { topic, "warm-topic": options.topic }, async (client) => {
      await client.next();
      client.send(""); // The load reads one byte, and the rest would be taken for the next command.
      return observe(cluster, client);
    });
    return perRecord(recordBytes, [...throughputMetrics(result), ...conditionMetrics(result)]);
  }
  return { name, load };
}

export async function workloads(context) {
  const cases = [
    consuming("Consuming, 1 KiB", 1024, context.pick(1000e6, 60e6)),
    consuming("Consuming, 100 B", 100, context.pick(500e6, 30e6)),
    producing(context, "Small records, 100 B", 100, JAVA_DEFAULTS),
    producing(context, "Small records, 100 B with lz4", 100, { ...JAVA_DEFAULTS, compression: "lz4" }),
    ...Object.entries(SIZES).map(([size, bytes]) => producing(context, `Tuned batches, ${size}`, bytes, TUNED)),
  ];
  return warmRounds(context, await context.startCluster(CLUSTER), cases, WARM_UP);
}
