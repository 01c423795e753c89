/** The loads that scenarios share. Each returns metrics for `Context.measure`, and fails if a record is missing. */
import { CONDITIONS } from "../report/results.mjs";
import { compilerThreads, sum } from "./procfs.mjs";

const NODE_CPU = "CPU of the nodes";

/** Waits for a client's start event and its result. CPU times are in seconds, and null where they do not apply. */
export async function observe({ nodes, links }, client) {
  const compilers = () => [...(nodes?.children.values() ?? [])].flatMap((child) => compilerThreads(child.pid));
  await client.next();
  const [cpuBefore, beganMs] = [nodes?.cpuSeconds(), performance.now()];
  const [compilersBefore, ownCpuBefore] = [new Map(compilers()), process.cpuUsage()];
  const measured = client.next().then((event) => ({
    seconds: (performance.now() - beganMs) / 1000,
    ...event,
    nodeCpu: nodes && nodes.cpuSeconds() - cpuBefore,
    relayCpu: links && sum(Object.values(process.cpuUsage(ownCpuBefore))) / 1e6,
    jitCpu:
      compilersBefore.size === 0 ? null : sum(compilers().map(([id, cpu]) => cpu - (compilersBefore.get(id) ?? 0))),
  }));
  const [result, roundTripMs] = await Promise.all([measured, links && links.roundTripMsDuring(measured)]);
  return { ...result, roundTripMs };
}

export const conditionMetrics = ({ jitCpu, nodeCpu, roundTripMs, relayCpu, seconds, sendDelay }) => [
  [CONDITIONS.jit, "% of the nodes' CPU", jitCpu && (100 * jitCpu) / nodeCpu],
  [CONDITIONS.sendDelay, "ms", sendDelay?.p50 ?? null],
  [CONDITIONS.sendStall, "ms", sendDelay?.p99 ?? null],
  [CONDITIONS.roundTrip, "ms", roundTripMs],
  [CONDITIONS.relayCpu, "% of a core", relayCpu && (100 * relayCpu) / seconds],
];

/** Two followers copy each byte. Fewer copies mean that replication bypasses the relays, three that clients use them. */
export function relayedMetric(relayedBytes, producedBytes) {
  const copies = relayedBytes / producedBytes;
  if (!(copies > 1.8 && copies < 2.9))
    throw new Error(`the relays carried ${copies.toFixed(2)} times the produced bytes, but replication needs 2`);
  return [CONDITIONS.relayed, undefined, copies];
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

export async function fullSpeed(cluster, options, name = "Produce") {
  const { links } = cluster;
  const relayedBefore = links?.bytes;
  const result = await cluster.load(name, options, (client) => observe(cluster, client));
  const { records } = await cluster.ask(`records ${options.topic}`);
  if (records < result.acked)
    throw new Error(`${result.acked} records were acknowledged, but the topic has ${records}`);
  const relayed = links === null ? [] : [relayedMetric(links.bytes - relayedBefore, result.sentBytes)];
  return [...throughputMetrics(result), ...conditionMetrics(result), ...relayed];
}

export const observeFixedRate = (cluster, options) =>
  cluster.load("Latency", options, async (client) => {
    const result = await observe(cluster, client);
    const { missing, sendDelayMs, sendStallMs } = await client.next();
    if (missing > 0) throw new Error(`${missing} acknowledged records did not reach the consumer`);
    return { ...result, sendDelay: { p50: sendDelayMs, p99: sendStallMs } };
  });

export async function fixedRate(cluster, options) {
  const result = await observeFixedRate(cluster, options);
  return [...latencyMetrics(result), ...conditionMetrics(result)];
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
