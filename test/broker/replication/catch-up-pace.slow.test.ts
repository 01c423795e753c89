/** Broker 3 catches up with one topic while it acknowledges records of another, in virtual time. */
import { afterEach, expect, test } from "vitest";
import { UNDER_REPLICATED_PACE_MS } from "../../../src/broker/replication/follower/catch-up-pace.js";
import { FEATURE_LEVEL } from "../../../src/controller/metadata/records.js";
import { nodeId, type Uuid } from "../../../src/platform/base/branded-id-types.js";
import { initCodecs } from "../../../src/protocol/records/compression-codecs.js";
import { HandCluster } from "./brokers.js";

const VALUE = "x".repeat(100_000);
let cluster: HandCluster;
afterEach(() => cluster.end());

function produceEvery(intervalMs: number, on: number, topic: Uuid, value: string): () => Promise<unknown> {
  const outcomes: Promise<unknown>[] = [];
  const { clock } = cluster.broker(on).world;
  const send = () => {
    outcomes.push(cluster.produce(on, topic, [value], { timeoutMs: 60_000 }));
    timer = clock.after(intervalMs, send);
  };
  let timer = clock.after(0, send);
  return () => (timer.cancel(), Promise.all(outcomes));
}

/** @returns how long broker 3 has paused from `countFromMs` until it is in sync */
async function rejoin({
  replicas = [1, 2, 3],
  syncMs = 0,
  intervalMs = 500,
  bytesPerSecond = 10_000_000,
  countFromMs = 0,
}): Promise<number> {
  await initCodecs();
  cluster = new HandCluster();
  cluster.featureLevel = FEATURE_LEVEL;
  cluster.sim.network.windowBytes = 4_000_000;
  for (const id of [1, 2, 3]) await cluster.start(id);
  const topic = cluster.topic("t", { replicas, settings: { "min.insync.replicas": "1" } });
  await cluster.sim.sleep(500);
  cluster.kill(3);
  cluster.fence(3);
  for (let i = 0; i < 160; i++) await cluster.produce(1, topic, [VALUE]);
  cluster.sim.network.shape(["n3"], ["n1"], { bytesPerSecond });
  const { manager } = await cluster.start(3);
  const probe = cluster.topic("probe", { replicas: [3] });
  await cluster.sim.sleep(50);
  cluster.sim.machine("n3").disk.syncDelayMs = syncMs;
  const stops = [produceEvery(20, 3, probe, "p"), produceEvery(intervalMs, 1, topic, VALUE)];
  const pacer = manager.directories.online[0]?.services.pacer;
  if (pacer === undefined) throw new Error("broker 3 has no log directory");
  const fromMs = cluster.sim.nowMs + countFromMs;
  let earlierMs = 0;
  const isInSync = () => {
    if (cluster.sim.nowMs < fromMs) earlierMs = pacer.pausedMs["catch-up"];
    pacer.delayedSyncs++; // the worst case: every step delays an fsync
    return cluster.partition(topic).isr.includes(nodeId(3));
  };
  await cluster.sim.until("broker 3 is in sync", isInSync, 15_000 + 2 * countFromMs);
  expect(cluster.sim.nowMs).toBeGreaterThan(fromMs);
  await Promise.all(stops.map((stop) => stop()));
  return pacer.pausedMs["catch-up"] - earlierMs;
}

test.each([
  ["behind a quiet leader", {}],
  ["behind a leader that is faster than the paced rate", { intervalMs: 17 }],
  ["on a disk that is always slow", { syncMs: 300, intervalMs: 50 }],
])("a follower pauses and rejoins the ISR %s", async (_, options) => {
  expect(await rejoin(options)).toBeGreaterThan(0);
});

test("a follower catches up at full speed if the leader has the only other replica", async () => {
  expect(await rejoin({ replicas: [1, 3] })).toBe(0);
});

test("an under-replicated partition is paced only for the first minute", async () => {
  const countFromMs = UNDER_REPLICATED_PACE_MS + 10_000;
  expect(await rejoin({ bytesPerSecond: 200_000, intervalMs: 600_000, countFromMs })).toBe(0);
});
