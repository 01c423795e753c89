import { expect, test } from "vitest";
import { RateSamples } from "../../../src/platform/base/rate-samples.js";
import { quantileMs, Times } from "../../../src/broker/server/request-latency-histograms.js";
import type { GroupSummary } from "../../../src/broker/groups/describe.js";
import type { MetadataImage } from "../../../src/controller/metadata/image-interfaces.js";
import type { EndOffsetCache } from "../../../src/node/metrics/end-offset-cache.js";
import { observeGroups } from "../../../src/node/metrics/group-metrics.js";
import { observePartitions } from "../../../src/node/metrics/partition-metrics.js";
import type { Replica } from "../../../src/broker/replication/replica.js";
import { isFailure, Traffic } from "../../../src/broker/replication/topic-client-traffic-counters.js";
import { labelText } from "../../../src/platform/world/metrics-interface.js";
import { metricsIn, scrapeOf } from "./prometheus.js";

test("request time quantiles are accurate within 10 percent at any magnitude", () => {
  const times = new Times();
  for (let ms = 1; ms <= 1000; ms++) times.record(ms);
  for (const share of [0.5, 0.95, 0.99])
    expect(Math.abs((quantileMs(times.buckets, share) ?? 0) / (1000 * share) - 1)).toBeLessThan(0.1);
  times.record(0);
  times.record(1e9);
  expect(times.count).toBe(1002);
  expect(times.buckets.reduce((sum, one) => sum + one, 0)).toBe(1002);
  expect(quantileMs(new Times().buckets, 0.5)).toBeNull();
});

test("a recent count covers the last minute, or the time since the previous reading if that is longer", () => {
  let total = 0;
  const recent = new RateSamples(0, total);
  const lately = (nowMs: number) => total - recent.before(nowMs, () => total).totals;
  total = 5;
  expect(lately(30_000)).toBe(5);
  total = 8;
  expect(lately(61_000)).toBe(8);
  expect(lately(90_000)).toBe(3); // Counted from 30,000 ms.
  total = 9;
  expect(lately(1_000_000)).toBe(1);
});

test("totals never decrease when topics are removed, and errors that clients retry are not failures", () => {
  const traffic = new Traffic();
  traffic.of("a").bytesIn += 7;
  traffic.of("b").bytesIn += 1;
  traffic.forget("a");
  expect([...traffic.topics.keys()]).toEqual(["b"]);
  expect(traffic.of("a").bytesIn).toBe(0);
  expect(traffic.total().bytesIn).toBe(8);
  expect(
    ["NONE", "NOT_LEADER_OR_FOLLOWER", "NOT_ENOUGH_REPLICAS", "CORRUPT_MESSAGE"].map((error) =>
      isFailure(error as "NONE"),
    ),
  ).toEqual([false, false, true, true]);
});

test("labels are escaped as Prometheus reads them", () => {
  expect(labelText({ consumergroup: 'a"b\\c\nd', partition: 3 })).toBe(
    '{consumergroup="a\\"b\\\\c\\nd",partition="3"}',
  );
  expect(labelText({})).toBe("");
});

function replica(partition: number, role: "leader" | "follower", isr = [1, 2, 3], leader = 1): Replica {
  const view = { isr, minIsr: 2, replicas: [1, 2, 3], replicationFactor: 3, self: leader };
  return {
    topic: "t",
    topicId: "id",
    partition,
    highWatermark: 10 + partition,
    log: { start: 1, bytes: 100 },
    role: { name: role, view },
  } as unknown as Replica;
}

/** Leaders of the partitions of "t". */
function image(...leaders: readonly (number | null)[]): () => MetadataImage {
  return () =>
    ({
      topicById: () => ({ partitionCount: leaders.length, partition: (i: number) => ({ leader: leaders[i] ?? null }) }),
    }) as unknown as MetadataImage;
}

const scrapePartitions = (replicas: readonly Replica[], image: () => MetadataImage, each = true) =>
  scrapeOf((meter) => observePartitions(meter, { replicas: () => replicas, image, byPartition: () => each }));

test("leaders report partitions, each replica reports its size, and the first leader reports the topic", async () => {
  const samples = await scrapePartitions([replica(0, "follower"), replica(1, "leader", [1, 2])], image(null, 1));
  const of = (name: string) =>
    samples.filter((one) => one.name === name).map(({ labels, value }) => [labels["partition"], value]);
  expect(of("kafka_log_log_size")).toEqual([
    ["0", 100],
    ["1", 100],
  ]);
  expect(of("kafka_topic_partition_current_offset")).toEqual([["1", 11]]);
  expect(of("kafka_topic_partition_under_replicated_partition")).toEqual([["1", 1]]);
  expect(of("kafka_cluster_partition_atminisr")).toEqual([["1", 1]]);
  expect(of("kafka_cluster_partition_underminisr")).toEqual([["1", 0]]);
  // Partition 0 has no leader that could report the topic.
  expect(of("kafka_topic_partitions")).toEqual([[undefined, 2]]);
  const other = await scrapePartitions([replica(1, "leader")], image(2, 1));
  expect(other.map(({ name }) => name)).not.toContain("kafka_topic_partitions");
});

test("per-topic mode sums the additive metrics, and omits the rest", async () => {
  const many = Array.from({ length: 10_000 }, (_, i) => replica(i, "leader", i === 7 ? [1] : [1, 2, 3]));
  const samples = await scrapePartitions(many, image(1), false);
  const values = Object.fromEntries(samples.map(({ name, value }) => [name, value]));
  expect(values).toMatchObject({
    kafka_topic_partition_replicas: 30_000,
    kafka_topic_partition_in_sync_replica: 29_998,
    kafka_cluster_partition_replicascount: 30_000,
    kafka_cluster_partition_underminisr: 1,
    kafka_log_log_size: 1_000_000,
  });
  expect(samples.every(({ labels }) => labels["partition"] === undefined)).toBe(true);
  expect(values["kafka_topic_partition_leader"]).toBeUndefined();
});

test("if a partition's leader does not respond, its lag and the sum that includes it are omitted", async () => {
  const offsets = (...values: readonly number[]) =>
    values.map((offset, partition) => ({ topic: "t", partition, value: { offset: BigInt(offset) } }));
  const groups = [
    { id: "g", members: 2, offsets: offsets(5, 7), uncommitted: [] },
    { id: "h", members: 0, offsets: offsets(12), uncommitted: [] },
  ] as unknown as readonly GroupSummary[];
  const ends = { find: () => Promise.resolve(new Map([["t/0", { start: 0, end: 9 }]])) } as unknown as EndOffsetCache;
  const samples = await scrapeOf((meter) =>
    observeGroups(meter, { groups: () => groups, ends, byPartition: () => true }),
  );
  const of = (name: string) =>
    samples.filter((one) => one.name === name).map(({ labels, value }) => [labels["consumergroup"], value]);
  expect(of("kafka_consumergroup_members")).toEqual([
    ["g", 2],
    ["h", 0],
  ]);
  expect(of("kafka_consumergroup_current_offset")).toEqual([
    ["g", 5],
    ["g", 7],
    ["h", 12],
  ]);
  expect(of("kafka_consumergroup_lag")).toEqual([
    ["g", 4],
    ["h", 0],
  ]); // An offset beyond the log end gives a lag of 0, not a negative lag.
  expect(of("kafka_consumergroup_lag_sum")).toEqual([["h", 0]]);
});

test("deleted records do not count as lag, and are counted separately if a group had not read them", async () => {
  const at = (offset: bigint) => [{ topic: "t", partition: 0, value: { offset } }];
  const groups = [
    { id: "before", members: 0, offsets: at(4n), uncommitted: [] },
    { id: "behind", members: 0, offsets: at(12n), uncommitted: [] },
  ] as unknown as readonly GroupSummary[];
  const ends = { find: () => Promise.resolve(new Map([["t/0", { start: 10, end: 13 }]])) } as unknown as EndOffsetCache;
  const samples = await scrapeOf((meter) =>
    observeGroups(meter, { groups: () => groups, ends, byPartition: () => true }),
  );
  const lags = samples.filter(({ name }) => name.startsWith("kafka_consumergroup_lag"));
  expect(lags.map(({ labels, value }) => [labels["consumergroup"], value])).toEqual([
    ["before", 3],
    ["behind", 1],
    ["before", 3],
    ["behind", 1],
  ]);
  const lost = samples.filter(({ name }) => name === "kontiki_consumergroup_deleted_unread");
  expect(lost.map(({ labels, value }) => [labels["consumergroup"], value])).toEqual([["before", 6]]);
});

test("metric names, and nothing else, are extracted from expressions", () => {
  expect(
    metricsIn(
      'sum by (pod, x) (rate(a_total{job="b",c=~"d"}[5m])) > 1.5 * max(e) - on() group_right() f offset 30m or absent(g{h="i"})',
    ),
  ).toEqual(["a_total", "e", "f", "g"]);
});
