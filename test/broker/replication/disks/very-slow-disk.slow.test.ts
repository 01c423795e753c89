/** A disk whose fsyncs suddenly take seconds, under steady writes. */
import { afterEach, expect, test } from "vitest";
import { nodeId } from "../../../../src/platform/base/branded-id-types.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { DiskCluster } from "./stage.js";

const IDS = [1, 2, 3];
const WRITE_EVERY_MS = 250;
const NORMAL_MS = 500;

let stage: DiskCluster;
afterEach(async () => {
  expect(stage.faults).toEqual([]);
  await stage.end();
});

async function start({ partitions = 1, replicas = 3, mode = "raft" } = {}): Promise<void> {
  stage = await DiskCluster.make(3, { "kontiki.coordination": mode, "min.insync.replicas": "1", "log.dirs": "/a" });
  await stage.create("t", partitions, replicas);
  await writeFor(6_000);
}

async function append(partition: number): Promise<boolean> {
  const options = { acks: -1, timeoutMs: 30_000, transactionalId: null, internalTopics: false, zstd: true } as never;
  const records = buildBatch([{ key: null, value: Buffer.from("x"), timestamp: stage.wallMs }]);
  const leader = stage.replicas(stage.leaderOf("t", partition) ?? -1);
  const [outcome] = await leader.produce([{ ref: { topic: "t", partition }, records }], options).done;
  return outcome?.error === "NONE";
}

/** Writes to every partition without waiting. @returns when the last write began that failed or was slow */
async function writeFor(forMs: number): Promise<number> {
  const { sim } = stage;
  const beganMs = sim.nowMs;
  const writes: { readonly atMs: number; isNormal: boolean }[] = [];
  for (; sim.nowMs < beganMs + forMs; await sim.sleep(WRITE_EVERY_MS))
    for (const { index } of stage.partitions()) {
      const write = { atMs: sim.nowMs, isNormal: false };
      writes.push(write);
      void append(index).then((isOk) => (write.isNormal = isOk && sim.nowMs - write.atMs < NORMAL_MS));
    }
  await sim.sleep(NORMAL_MS);
  return (writes.findLast(({ isNormal }) => !isNormal)?.atMs ?? beganMs) - beganMs;
}

function setSyncMs(ids: readonly number[], ms: number): void {
  for (const id of ids) stage.cluster.node(id).machine.disk.syncDelayMs = ms;
}

const slowDisks = () => stage.lines.filter((line) => line.includes("disk is much slower")).length;
const leader = () => stage.leaderOf("t", 0) ?? -1;
const follower = () => (leader() % 3) + 1;

test.each([
  ["follower", "raft", follower],
  ["leader", "raft", leader],
  ["follower", "zookeeper", follower],
  ["leader", "zookeeper", leader],
])("writes are normal within 10 s after the disk of a %s starts to take 2 s per fsync (%s)", async (_, mode, which) => {
  await start({ mode });
  const id = which();
  setSyncMs([id], 2_000);
  expect(await writeFor(40_000)).toBeLessThan(10_000);
  expect([slowDisks(), stage.partitions()[0]?.isr.includes(nodeId(id))]).toEqual([1, false]);
});

// One of these nodes is the active controller.
test.each(IDS)("writes are normal within 10 s if the slow node %i both leads and follows", async (id) => {
  await start({ partitions: 3 });
  setSyncMs([id], 2_000);
  expect(await writeFor(30_000)).toBeLessThan(10_000);
});

test("a very slow disk stays in an ISR of two replicas", async () => {
  await start({ replicas: 2 });
  const id = leader();
  setSyncMs([id], 2_000);
  await writeFor(12_000);
  expect([slowDisks(), leader() === id, stage.partitions()[0]?.isr.length]).toEqual([1, false, 2]);
});

// A window that ends early in the stall would reveal it too, so the stall begins at different points of a window.
test.each([
  ["raft", 0],
  ["raft", 1_700],
  ["raft", 3_400],
  ["zookeeper", 0],
  ["zookeeper", 2_500],
])("no disk is marked slow if all stall, even if they recover one by one (%s, after %i ms)", async (mode, afterMs) => {
  await start({ mode });
  const atMs = stage.sim.nowMs + afterMs;
  stage.sim.at(atMs, () => setSyncMs(IDS, 2_000));
  stage.sim.at(atMs + 7_000, () => setSyncMs([1, 2], 0));
  stage.sim.at(atMs + 9_000, () => setSyncMs([3], 0));
  await writeFor(afterMs + 15_000);
  expect(slowDisks()).toBe(0);
});

test("a disk is not marked slow while the other disks hang in one fsync", async () => {
  await start();
  setSyncMs(IDS, 8_000);
  setSyncMs([leader()], 1_100);
  await writeFor(7_000);
  expect(slowDisks()).toBe(0);
});

test("one long fsync does not make a disk slow", async () => {
  await start();
  const id = follower();
  setSyncMs([id], 6_000);
  stage.sim.at(stage.sim.nowMs + 1_000, () => setSyncMs([id], 0));
  await writeFor(12_000);
  expect(slowDisks()).toBe(0);
});

test("pauses of the process do not make its disk slow", async () => {
  await start();
  const id = follower();
  const { machine } = stage.cluster.node(id);
  setSyncMs([id], 400); // so that each pause falls into an fsync
  for (let i = 1; i <= 6; i++) {
    stage.sim.at(stage.sim.nowMs + i * 1_300, () => machine.freeze());
    stage.sim.at(stage.sim.nowMs + i * 1_300 + 1_000, () => machine.resume());
  }
  await writeFor(12_000);
  expect(slowDisks()).toBe(0);
});

test("a disk that is slow every few seconds leaves the ISR once", async () => {
  await start();
  const id = follower();
  const epochs = new Set<number | undefined>();
  for (const syncMs of [2_000, 0, 2_000, 0, 2_000, 0]) {
    setSyncMs([id], syncMs);
    await writeFor(8_000);
    epochs.add(stage.partitions()[0]?.partitionEpoch);
  }
  expect([slowDisks(), epochs.size]).toEqual([1, 1]);
  await writeFor(35_000);
  expect(stage.partitions()[0]?.isr).toHaveLength(3);
});

test("if a broker reports fsync times like version 0.5.0, a slow disk is detected later, but still found", async () => {
  await start();
  const { peers } = stage.replicas(leader()).parts.coordination;
  const { own } = peers;
  peers.own = () => ({ syncMs: own().syncMs, unreachable: [] });
  setSyncMs([follower()], 2_000);
  await writeFor(15_000);
  expect(slowDisks()).toBe(0);
  await writeFor(20_000);
  expect(slowDisks()).toBe(1);
});
