/** The loads that scenarios share. Each returns metrics for `Context.measure`, and fails if a record is missing. */

const NODE_CPU = "CPU of the nodes";

/** Waits for a client's start event and its result. `nodeCpu` is in seconds, and null for an existing cluster. */
export async function observe({ nodes }, client) {
  await client.next();
  const [cpuBefore, beganMs] = [nodes?.cpuSeconds(), performance.now()];
  const result = await client.next();
  return { seconds: (performance.now() - beganMs) / 1000, ...result, nodeCpu: nodes && nodes.cpuSeconds() - cpuBefore };
}

export const throughputMetrics = ({ bytes, seconds, nodeCpu, cpuSeconds = null }) => [
  ["throughput", "MB/s", bytes / 1e6 / seconds],
  [NODE_CPU, "s/GiB", nodeCpu && (nodeCpu / bytes) * 2 ** 30],
  ["CPU of the client", "s/GiB", cpuSeconds && (cpuSeconds / bytes) * 2 ** 30],
];

export const latencyMetrics = ({ p50, p99, seconds, nodeCpu }) => [
  ["end-to-end p50", "ms", p50],
  ["end-to-end p99", "ms", p99],
  [NODE_CPU, "% of a core", nodeCpu && (100 * nodeCpu) / seconds],
];

export async function fullSpeed(cluster, options, client = "Produce") {
  const result = await observe(cluster, cluster.java(client, options));
  const { records } = await cluster.ask(`records ${options.topic}`);
  if (records < result.acked)
    throw new Error(`${result.acked} records were acknowledged, but the topic has ${records}`);
  return throughputMetrics(result);
}

export async function fixedRate(cluster, options) {
  const client = cluster.java("Latency", options);
  const result = await observe(cluster, client);
  const { missing } = await client.next();
  if (missing > 0) throw new Error(`${missing} acknowledged records did not reach the consumer`);
  return latencyMetrics(result);
}

/** @param beforeStart runs between the client's warm-up and the measurement */
export async function readTopic(cluster, options, beforeStart) {
  const client = cluster.java("Consume", options);
  await client.next();
  beforeStart?.();
  client.send("go");
  return throughputMetrics(await observe(cluster, client));
}

/**
 * Produces until two consecutive passes no longer save 10 % of CPU, or for three minutes: at first, JIT compilation
 * takes up to half of Kafka's CPU. An existing cluster gets the minimum of four passes.
 */
export async function warmUp(context, cluster) {
  if (context.plan.quick) return;
  const pass = (options) =>
    cluster.withTopic({}, (topic) => fullSpeed(cluster, { topic, producers: 2, "warmup-ms": 1000, ...options }));
  const deadlineMs = performance.now() + 180_000;
  for (
    let passes = 0, stable = 0, lowest = Infinity;
    (passes < 4 || stable < 2) && performance.now() < deadlineMs;
    passes++
  ) {
    const cpu = (await pass({ bytes: 250e6 })).find(([metric]) => metric === NODE_CPU)[2] ?? 0;
    stable = cpu < 0.9 * lowest ? 0 : stable + 1;
    lowest = Math.min(lowest, cpu);
  }
  await pass({ "record-bytes": 100, bytes: 60e6 });
}
