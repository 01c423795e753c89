/** Replication of one partition with 20 ms RTT between brokers, without encryption or compression. */
import { conditionMetrics, fullSpeed, latencyMetrics, observeFixedRate } from "../load.mjs";
import { fsyncMs, warmRounds } from "../passes.mjs";

/** No durable acknowledgement can take less than one round trip and one fsync. */
async function latency(cluster, options) {
  const syncMs = await fsyncMs(cluster.nodes);
  const result = await observeFixedRate(cluster, options);
  return [
    ...latencyMetrics(result),
    ["end-to-end p50 / (RTT + fsync)", undefined, result.p50 / (result.roundTripMs + syncMs)],
    ...conditionMetrics(result),
  ];
}

export async function distance(context) {
  const cluster = await context.startCluster({ roundTripMs: 20 });
  const paced = { partitions: 1, load: latency };
  const rate = { rate: 500, "linger-ms": 0, "warmup-ms": context.pick(1000, 3000), "measure-ms": 3000 };
  const cases = [
    {
      name: "full speed, 32 connections",
      partitions: 1,
      load: (cluster, options) => fullSpeed(cluster, options, "Wire"),
      // Four of these batches fill the 1 MiB that a Kafka follower fetches per partition.
      options: { connections: 32, "batch-bytes": 250 * 1024, "warmup-ms": 1000, ms: 3000 },
    },
    // A producer has at most five requests in flight, so at this rate records also wait in the client.
    { ...paced, name: "500 records/s, 1 producer", options: rate },
    // Each of these producers sends every 100 ms, so records wait only for replication.
    { ...paced, name: "200 records/s, 20 producers", options: { ...rate, rate: 200, producers: 20 } },
  ];
  return warmRounds(context, cluster, cases, { minMs: 100_000 });
}
