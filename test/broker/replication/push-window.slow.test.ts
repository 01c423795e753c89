/** Pipelined replication over long links and to slow disks, in virtual time. Broker 1 leads, and broker 2 follows. */
import { afterEach, expect, test, vi } from "vitest";
import { BACKLOG_MAX_BYTES } from "../../../src/broker/replication/follower/write-backlog.js";
import { TAIL_LEVEL, TAIL_WINDOW_LEVEL } from "../../../src/controller/metadata/records.js";
import { offset } from "../../../src/platform/base/branded-id-types.js";
import { initCodecs } from "../../../src/protocol/records/compression-codecs.js";
import { HandCluster } from "./brokers.js";

const MB = 1_000_000;
let cluster: HandCluster;
afterEach(() => cluster.end());

async function stage(
  link: { roundTripMs: number; bytesPerSecond?: number },
  { level = TAIL_WINDOW_LEVEL, lagMaxMs = 30_000 } = {},
) {
  await initCodecs();
  cluster = new HandCluster();
  cluster.featureLevel = level;
  cluster.settings.set("replica.lag.time.max.ms", lagMaxMs);
  cluster.sim.network.windowBytes = 16 * MB;
  for (const id of [1, 2]) await cluster.start(id);
  cluster.sim.network.shape(["n1"], ["n2"], link);
  const topic = cluster.topic("t", { replicas: [1, 2], partitions: 2 });
  await cluster.sim.sleep(3_000);
  const log = cluster.broker(2).manager.replica(topic, 0)?.log;
  if (log === undefined) throw new Error("broker 2 has no replica");
  /** Produces at a fixed rate. @returns the latencies, in the order of sending */
  const load = async (count: number, intervalMs: number, bytes: number, options: { acks?: 1; partition?: 1 } = {}) => {
    const latencies: Promise<number>[] = [];
    const value = "x".repeat(bytes);
    for (let i = 0; i < count; i++) {
      const sentMs = cluster.sim.nowMs;
      const outcome = cluster.produce(1, topic, [value], { timeoutMs: 60_000, ...options });
      latencies.push(outcome.then(({ error }) => (error === "NONE" ? cluster.sim.nowMs - sentMs : Infinity)));
      await cluster.sim.sleep(intervalMs);
    }
    return Promise.all(latencies);
  };
  return { topic, log, load };
}

const median = (values: readonly number[]) => values.toSorted((a, b) => a - b)[values.length >> 1] ?? NaN;

test.each([
  [TAIL_WINDOW_LEVEL, 0.9, 1.15],
  [TAIL_LEVEL, 1.3, 2],
])("at feature level %i, a record under load takes %d to %d times as long as a single one", async (level, min, max) => {
  // Under load a record still waits for a running sync, which takes several milliseconds on the simulated disks.
  const { load } = await stage({ roundTripMs: 100 }, { level });
  const singleMs = median(await load(21, 200, 100));
  const ratio = median(await load(500, 2, 100)) / singleMs;
  expect(ratio).toBeGreaterThan(min);
  expect(ratio).toBeLessThan(max);
});

test("one partition replicates 3 MB per round trip without falling behind", async () => {
  const { load } = await stage({ roundTripMs: 300 });
  const latencies = await load(200, 30, 0.3 * MB);
  expect(Math.max(...latencies.slice(-20))).toBeLessThan(400);
});

test("a follower that is always several deliveries behind stays in the ISR", async () => {
  const { topic, load } = await stage({ roundTripMs: 100 }, { lagMaxMs: 1_000 });
  const { partitionEpoch } = cluster.partition(topic);
  await load(300, 10, 100);
  expect(cluster.partition(topic).partitionEpoch).toBe(partitionEpoch);
});

test("a follower whose link is slower than the producer leaves the ISR", async () => {
  const { topic, load } = await stage({ roundTripMs: 20, bytesPerSecond: MB }, { lagMaxMs: 3_000 });
  await load(200, 30, 0.1 * MB, { acks: 1 });
  expect(cluster.partition(topic).isr).toEqual([1]);
});

test.each([2_000, 100_000])(
  "a flood of %i-byte batches does not starve a quiet partition on a slow link",
  async (bytes) => {
    const { load } = await stage({ roundTripMs: 20, bytesPerSecond: MB });
    const flood = load((12 * MB) / bytes, bytes / 2_000, bytes, { acks: 1 });
    expect(Math.max(...(await load(12, 500, 100, { partition: 1 })))).toBeLessThan(2_500);
    await flood;
  },
);

test("a follower with a stalled fsync appends a bounded amount of pushed data, and nothing is committed", async () => {
  const { topic, log, load } = await stage({ roundTripMs: 2 });
  const committed = () => cluster.broker(1).manager.replica(topic, 0)?.highWatermark;
  await load(40, 30, 0.5 * MB);
  let release = () => undefined as void;
  const stalled = new Promise<void>((resolve) => (release = resolve));
  cluster.onSync = (on) => (on === 2 ? stalled : null);
  await load(40, 10, 0.5 * MB, { acks: 1 });
  expect(log.queuedBytes).toBeGreaterThan(2 * MB);
  expect(log.queuedBytes).toBeLessThan(BACKLOG_MAX_BYTES / 2 + MB);
  expect(committed()).toBe(40);
  release();
  await cluster.until(() => committed() === 80, "everything is committed");
  const stored = (broker: number, at: number) => {
    const from = cluster.broker(broker).manager.replica(topic, 0)?.log;
    const read = from?.readNow(from.plan(offset(at), { maxBytes: 1, upTo: from.writtenEnd, wholeFirstBatch: true }));
    return Buffer.concat(read?.parts ?? []);
  };
  expect(stored(2, 79).length).toBeGreaterThan(0.5 * MB);
  for (let at = 0; at < 80; at++) expect(stored(2, at).equals(stored(1, at)), `offset ${at}`).toBe(true);
});

test("a truncated push from the leader leaves no gap in the follower's log before later pushes", async () => {
  const { topic, log, load } = await stage({ roundTripMs: 100 });
  const append = log.appendAsFollower.bind(log);
  vi.spyOn(log, "appendAsFollower").mockImplementationOnce((bytes, options) => append(bytes.subarray(0, -1), options));
  await Promise.all([load(5, 10, 100), load(5, 10, 100)]);
  expect(log.end).toBe(10);
  expect(log.bytes).toBe(cluster.broker(1).manager.replica(topic, 0)?.log.bytes);
});

test.each([
  { syncMs: 1_200, count: 100, intervalMs: 100, bytes: 70_000 },
  { syncMs: 1_200, count: 30, intervalMs: 400, bytes: 300_000 },
  { syncMs: 300, count: 100, intervalMs: 40, bytes: 300_000 },
])("a record waits for at most two syncs of a slow follower: %o", async ({ syncMs, count, intervalMs, bytes }) => {
  const { topic, load } = await stage({ roundTripMs: 2 }, { lagMaxMs: 3_000 });
  await load(3, 100, 100);
  const { partitionEpoch } = cluster.partition(topic);
  cluster.onSync = (on) => (on === 2 ? cluster.sim.sleep(syncMs) : null);
  expect(Math.max(...(await load(count, intervalMs, bytes)))).toBeLessThan(2.3 * syncMs);
  expect(cluster.partition(topic).partitionEpoch).toBe(partitionEpoch);
});
