/** Followers behind slow links and on slow disks, in virtual time. Broker 1 leads, and broker 3 is the slow one. */
import { afterEach, describe, expect, test, vi } from "vitest";
import { BACKLOG_MAX_BYTES } from "../../../src/broker/replication/follower/write-backlog.js";
import { FEATURE_LEVEL } from "../../../src/controller/metadata/records.js";
import { nodeId, type Uuid } from "../../../src/platform/base/branded-id-types.js";
import { initCodecs } from "../../../src/protocol/records/compression-codecs.js";
import { HandCluster } from "./brokers.js";

const MB = 1_000_000;
const SLOW = nodeId(3);
let cluster: HandCluster;
let topic: Uuid;
afterEach(() => cluster.end());

const held = (on: number) => [...cluster.broker(on).manager.held];
const views = () => held(1).flatMap(({ role }) => (role.name === "leader" ? [role.view] : []));
const isInSync = () => views().every(({ isr }) => isr.includes(SLOW));
const shape = (link: { roundTripMs?: number; bytesPerSecond?: number }) =>
  cluster.sim.network.shape(["n3"], ["n1", "n2"], link);
const delaySyncs = (ms: number) => (cluster.sim.machine("n3").disk.syncDelayMs = ms);

/** Leaves broker 3 down and outside the ISR. */
async function stage(partitions = 1): Promise<void> {
  await initCodecs();
  cluster = new HandCluster();
  cluster.featureLevel = FEATURE_LEVEL;
  cluster.sim.network.windowBytes = 4 * MB;
  for (const id of [1, 2, 3]) await cluster.start(id);
  topic = cluster.topic("t", { replicas: [1, 2, 3], partitions });
  await cluster.until(() => views().length === partitions && held(3).length === partitions, "the logs are open");
  cluster.kill(3);
  cluster.fence(3);
}

async function fill(bytes: number, partition = 0, batchBytes = 100_000): Promise<void> {
  const value = "x".repeat(batchBytes);
  for (let i = 0; i < bytes / batchBytes; i++) await cluster.produce(1, topic, [value], { partition });
}

/**
 * Writes to partition 0 at a fixed rate. The returned function stops the writes and returns the longest wait for an
 * acknowledgement.
 */
function produceSteadily(intervalMs = 9.5, bytes = 100): () => Promise<number> {
  const latencies: Promise<number>[] = [];
  const { clock } = cluster.broker(1).world;
  const send = () => {
    const sentMs = cluster.sim.nowMs;
    const outcome = cluster.produce(1, topic, ["x".repeat(bytes)], { timeoutMs: 60_000 });
    latencies.push(outcome.then(({ error }) => (error === "NONE" ? cluster.sim.nowMs - sentMs : Infinity)));
    timer = clock.after(intervalMs, send);
  };
  let timer = clock.after(0, send);
  return async () => {
    timer.cancel();
    return Math.max(...(await Promise.all(latencies)));
  };
}

/** Starts broker 3. @returns the time until it is in sync */
async function rejoinMs(afterEvent: () => void = () => undefined): Promise<number> {
  await cluster.start(3);
  const fromMs = cluster.sim.nowMs;
  await cluster.sim.until("broker 3 is in sync", () => (afterEvent(), isInSync()), 120_000);
  return cluster.sim.nowMs - fromMs;
}

describe("under continuous writes", () => {
  test.each([60, 300])("a follower at %i ms RTT rejoins the ISR within 2 s", async (roundTripMs) => {
    await stage();
    shape({ roundTripMs });
    const stop = produceSteadily();
    await cluster.sim.sleep(500);
    expect(await rejoinMs()).toBeLessThan(2_000);
    expect(await stop()).toBeLessThan(3 * roundTripMs);
  });

  test.each([300, 2_000])("a follower whose fsyncs take %i ms rejoins the ISR", async (syncMs) => {
    await stage();
    delaySyncs(syncMs);
    const stop = produceSteadily(syncMs / 10);
    expect(await rejoinMs()).toBeLessThan(10 * syncMs);
    expect(await stop()).toBeLessThan(5 * syncMs);
  });

  test("a follower rejoins although producers use 80 % of its link", async () => {
    await stage();
    await fill(MB / 2);
    shape({ roundTripMs: 20, bytesPerSecond: MB / 4 });
    const stop = produceSteadily(50, 10_000);
    expect(await rejoinMs()).toBeLessThan(15_000);
    expect(await stop()).toBeLessThan(2_000);
  });

  test.each([
    [50, 2_000],
    [80, 1_000],
  ])("a follower rejoins with %i percent of its link in use and fsyncs of %i ms", async (percent, syncMs) => {
    await stage();
    await fill(200_000, 0, 10_000);
    shape({ roundTripMs: 40, bytesPerSecond: 100_000 });
    delaySyncs(syncMs);
    const stop = produceSteadily(100, percent * 100);
    await rejoinMs();
    const roundMs = syncMs / (1 - percent / 100); // one fsync, and the transfer of what is written during the round
    expect(await stop()).toBeLessThan(3 * roundMs);
  });

  test.each([
    ["a second if it disappears", () => cluster.kill(3), 1_100],
    ["no longer once it is fenced", () => (cluster.kill(3), cluster.fence(3)), 50],
  ])("commits wait for a joining follower for %s", async (_, fault, longestMs) => {
    await stage();
    shape({ roundTripMs: 60 });
    const stop = produceSteadily();
    await cluster.start(3);
    await cluster.until(() => views()[0]?.joining.length === 1, "commits wait for broker 3");
    fault();
    await cluster.sim.sleep(100);
    expect(await stop()).toBeLessThan(longestMs);
  });

  test("a lagging follower does not delay commits after an election", async () => {
    await stage();
    await fill(5 * MB);
    shape({ bytesPerSecond: MB });
    await cluster.start(3);
    await cluster.sim.sleep(500);
    cluster.elect(topic, 1);
    const stop = produceSteadily(50);
    await cluster.sim.sleep(3_000);
    expect(isInSync()).toBe(false);
    expect(await stop()).toBeLessThan(100);
  });

  test("a partition that has rejoined does not wait behind the backlog of the others", async () => {
    await stage(13);
    for (let partition = 1; partition < 13; partition++) await fill(MB, partition);
    shape({ roundTripMs: 20, bytesPerSecond: MB });
    const stop = produceSteadily(100);
    await rejoinMs();
    expect(await stop()).toBeLessThan(2_000);
  });
});

describe("a follower that catches up", () => {
  test("copies 12 MB over 1 MB/s within 1.25 times the link's minimum", async () => {
    await stage(12);
    for (let partition = 0; partition < 12; partition++) await fill(MB, partition);
    shape({ roundTripMs: 60, bytesPerSecond: MB });
    expect(await rejoinMs()).toBeLessThan(15_000);
  });

  test("saturates a high-latency link with a single partition", async () => {
    await stage();
    await fill(12 * MB, 0, MB / 4);
    shape({ roundTripMs: 300, bytesPerSecond: MB });
    expect(await rejoinMs()).toBeLessThan(15_000);
  });

  test("does not mistake a rise in latency for a loss of bandwidth", async () => {
    await stage();
    await fill(8 * MB, 0, 32_000);
    shape({ roundTripMs: 20, bytesPerSecond: MB });
    cluster.sim.at(cluster.sim.nowMs + 500, () => shape({ roundTripMs: 700, bytesPerSecond: MB }));
    expect(await rejoinMs()).toBeLessThan(2 * 8_000);
  });

  test("receives a batch that takes longer than replica.socket.timeout.ms in one transfer", async () => {
    await stage();
    await fill(MB, 0, MB);
    shape({ bytesPerSecond: MB / 40 });
    expect(await rejoinMs()).toBeLessThan(1.25 * 40_000);
  });

  test("extends its timeouts until a distant leader can respond, and logs the failure", async () => {
    await stage();
    await fill(100_000);
    shape({ roundTripMs: 3_000 });
    const info = vi.spyOn((await cluster.start(3)).world.logger, "info");
    await cluster.until(isInSync, "broker 3 is in sync");
    expect(info.mock.calls.map(([, message]) => message)).toContain("cannot fetch from leader, retrying");
  });

  test("shares each fsync among many fetches, in bounded memory, and counts only what is synced", async () => {
    await stage();
    cluster.settings.set("replica.fetch.response.max.bytes", 1.1 * MB);
    await fill(40 * MB, 0, MB / 2);
    delaySyncs(1_000);
    let [queuedBytes, unsyncedCounted] = [0, 0];
    const tookMs = await rejoinMs(() => {
      const log = held(3)[0]?.log;
      queuedBytes = Math.max(queuedBytes, log?.queuedBytes ?? 0);
      unsyncedCounted = Math.max(unsyncedCounted, (views()[0]?.followers.get(SLOW)?.end ?? 0) - (log?.durableEnd ?? 0));
    });
    expect(tookMs).toBeLessThan(10_000);
    expect(queuedBytes).toBeLessThanOrEqual(BACKLOG_MAX_BYTES + 2 * MB);
    expect(unsyncedCounted).toBe(0);
  });

  test("holds no more fetched records than its replication memory budget", async () => {
    await stage(4);
    for (const partition of [0, 1, 2, 3]) await fill(6 * MB, partition);
    delaySyncs(1_000);
    const share = () => cluster.broker(3).world.memoryBudget.shares.replication;
    let queuedBytes = 0;
    await rejoinMs(() => {
      share().limitBytes = 3 * MB;
      queuedBytes = Math.max(
        queuedBytes,
        held(3).reduce((sum, { log }) => sum + log.queuedBytes, 0),
      );
    });
    expect(queuedBytes).toBeLessThanOrEqual(3 * MB);
    expect(share().peakBytes).toBeGreaterThan(0);
    expect(share().usedBytes).toBe(0);
  });

  test("does not delay DeleteRecords until it is in sync", async () => {
    await stage();
    await fill(10 * MB);
    shape({ bytesPerSecond: MB });
    await cluster.start(3);
    await cluster.until(() => cluster.state(3).end > 10, "it has begun");
    const ref = { topicId: topic, partition: 0 };
    const outcome = await cluster.broker(1).manager.deleteRecords(ref, { before: 5n, timeoutMs: 3_000 });
    expect([outcome.error, isInSync()]).toEqual(["NONE", false]);
  });

  test("makes its leader repair a recent batch that the disk has corrupted", async () => {
    await stage();
    await fill(4 * MB, 0, MB);
    const { world, manager } = cluster.broker(1);
    world.disk.open("data/t-0/00000000000000000000.log").writeAt(500, [Buffer.from("y")]);
    await cluster.start(3);
    await cluster.until(() => manager.repairs.counts.repaired > 0, "the leader repairs it");
    await cluster.until(() => cluster.partition(topic).isr.length === 3, "the follower is in sync");
  });
});
