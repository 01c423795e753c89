import { expect, test } from "vitest";
import { DeadlineHeap } from "../../../src/broker/shards/deadline-heap.js";
import { CoordinatorRuntime, type CoordinatorReplicas } from "../../../src/broker/shards/coordinator-runtime.js";
import { epoch, nodeId } from "../../../src/platform/base/branded-id-types.js";
import { SLICE_STEPS } from "../../../src/platform/world/time-slices.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { GroupSim } from "../groups/sim.js";
import { Partition, SimTime } from "../groups/world.js";
import { turnCounter } from "./turn-counter.js";

test("fifty shards load in time slices with four read buffers, even after reads that never return", async () => {
  const time = new SimTime();
  const world = time.world();
  const partition = new Partition(world.clock);
  const records = Array.from({ length: 100 }, () => ({ key: Buffer.from("k"), value: null, timestamp: 0 }));
  for (let i = 0; i < 100; i++) partition.take(buildBatch(records));
  const log = partition.beginLeadership();
  const buffers = { held: 0, peak: 0 };
  const read: typeof log.read = async (from, maxBytes) => {
    buffers.peak = Math.max(buffers.peak, ++buffers.held);
    return { ...(await log.read(from, maxBytes)), release: () => void buffers.held-- };
  };
  let lead: Parameters<CoordinatorReplicas["onLeadership"]>[1] = () => undefined;
  const replicas: CoordinatorReplicas = {
    parts: { nodeId: nodeId(1) },
    onLeadership: (_, listener) => void (lead = listener),
    onTransactionEnd: () => undefined,
    leaderLog: (_, index) => ({ ...log, read: index < 0 ? () => new Promise(() => undefined) : read }),
  };
  const replayed = turnCounter(world);
  const ignore = () => undefined;
  const runtime = new CoordinatorRuntime(world, replicas, new GroupSim().coordination(), {
    topic: "t",
    shard: () => ({ replay: replayed.count, replayMarker: ignore, onLoaded: ignore, onClosed: ignore }),
    loadBytes: 5_000_000,
    batchMaxBytes: 1_000,
    commitTimeoutMs: 1_000,
  });
  for (let i = -4; i < 50; i++) lead(i, { epoch: epoch(1) });
  for (let i = -4; i < 0; i++) lead(i, null);
  await time.advance(1_000);
  expect(runtime.contexts().filter(({ loaded }) => loaded)).toHaveLength(50);
  expect(buffers).toEqual({ held: 0, peak: 4 });
  expect(replayed.total).toBe(500_000);
  expect(replayed.peak).toBeLessThanOrEqual(2 * SLICE_STEPS);
});

test("deadlines that are due together fire in slices", async () => {
  const time = new SimTime();
  const world = time.world();
  const deadlines = new DeadlineHeap(world.clock, world);
  const fired = turnCounter(world);
  const atMs = world.clock.nowMs() + 10;
  for (let i = 0; i < 5_000; i++) deadlines.at(atMs, fired.count);
  await time.advance(1_000);
  expect(fired.total).toBe(5_000);
  expect(fired.peak).toBeLessThan(500);
});
