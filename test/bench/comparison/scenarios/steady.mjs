/** The headline scenario. It repeats its cases five times, and counts the last two passes, when the JVM is warm. */
import { fixedRate, fullSpeed } from "../load.mjs";

const JAVA_DEFAULTS = { "batch-bytes": 16384, "linger-ms": 5 };

/**
 * A variant of this scenario calls it with options.
 * @param configure changes the settings of brokers and clients, as `withTls` does
 * @param client additional options of the load clients, such as `compression`
 */
export async function steady(context, { configure, client } = {}) {
  const cluster = await context.startCluster({ configure });
  const durationMs = context.pick(10_000, 3000);
  const unlimited = { "warmup-ms": context.pick(4000, 1500), bytes: 600e6, "max-ms": durationMs };
  const paced = { "warmup-ms": context.pick(6000, 2000), "measure-ms": durationMs };
  const cases = [
    ["full speed, 12 partitions", 12, fullSpeed, unlimited],
    ["full speed, 100 partitions", 100, fullSpeed, unlimited],
    ["10,000 records/s", 12, fixedRate, { ...paced, rate: 10_000 }],
    ["500 records/s", 12, fixedRate, { ...paced, rate: 500, "linger-ms": 0 }],
  ];
  for (const warmUp of context.pick([true, true, true, false, false], [false]))
    for (const [name, partitions, load, options] of cases) {
      const work = (topic) => load(cluster, { topic, ...JAVA_DEFAULTS, ...options, ...client });
      await context.measure(name, () => cluster.withTopic({ partitions }, work), { warmUp });
    }
}
