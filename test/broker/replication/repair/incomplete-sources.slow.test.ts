/** All replicas restart with corrupt batches, so that each has an incomplete producer state. */
import { expect, test, vi } from "vitest";
import { encodeMark } from "../../../../src/broker/log/compact/compaction-checkpoint.js";
import { COMPACTED, SUSPECT } from "../../../../src/broker/log/files/file-names.js";
import { LogRepair } from "../../../../src/broker/log/repair/log-repair.js";
import { writeFileAtomically } from "../../../../src/platform/world/atomic-file.js";
import { offset as toOffset } from "../../../../src/platform/base/branded-id-types.js";
import { splitBatches } from "../../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import type { Incarnation } from "../../../../src/testing/simulator/cluster/node.js";
import { T0, TieredStage } from "../../tier/tiered-stage.js";

const SEGMENT = "/data/t-0/00000000000000000000.log";
const OFFSETS = [0, 1, 2, 3, 4, 5, 6];
const START = 5;
const producerOf = (offset: number) => ({ producer: { id: BigInt(10 + offset), epoch: 0, sequence: 0 }, bytes: 10 });

const untiered = () => TieredStage.make({ "remote.storage.enable": "false" }, [1, 2]);

/** Each offset has its own producer. */
async function restarted(corrupt: readonly number[]): Promise<TieredStage> {
  const stage = await untiered();
  for (const offset of OFFSETS) await stage.write(1, producerOf(offset));
  await stage.deleteRecords(START);
  await stage.until("both have deleted", () => stage.replica(2).log.start === START);
  await restartWith(stage, corrupt);
  await repaired(stage);
  return stage;
}

/** Nodes 1 and 2 restart with one corrupt batch each, and without snapshots. */
async function restartWith(stage: TieredStage, corrupt: readonly number[]): Promise<void> {
  const nodes = [1, 2].map((id) => stage.cluster.node(id));
  for (const { current } of nodes)
    await writeFileAtomically((current as Incarnation).worlds.broker.disk, "/data/t-0/suspect", new Uint8Array(0));
  for (const node of nodes) node.stop();
  await stage.until("they have stopped", () => nodes.every(({ isUp }) => !isUp));
  for (const [i, node] of nodes.entries()) {
    const { disk } = node.machine;
    disk.tree.makeDurable();
    const { position = 0 } = splitBatches(disk.durable(SEGMENT) as Uint8Array).spans[corrupt[i] ?? 0] ?? {};
    expect(disk.flipBit(SEGMENT, position + 65, 0)).toBe(true);
    for (const path of disk.durablePaths()) if (/t-0\/\d+\.(snapshot|producers)$/.test(path)) disk.tree.unlink(path);
    disk.tree.makeDurable();
    node.start();
  }
}

async function repaired(stage: TieredStage): Promise<void> {
  const isRepaired = (id: number) => stage.isReady(id) && !stage.replica(id).log.repair.isNeeded;
  await stage.until("both are repaired", () => [1, 2].every(isRepaired));
}

test.each([
  [1, 3],
  [3, 1],
  [1, 2],
  [1, 5],
  [5, 1],
])("both replicas know all producers if they lack the batches %i and %i", async (...corrupt) => {
  const stage = await restarted(corrupt);
  for (const id of [1, 2])
    expect([...stage.replica(id).log.producers.describe()], `node ${id}`).toHaveLength(OFFSETS.length);
});

test("replicas that lack the same deleted batch do not wait for each other", async () => {
  const stage = await restarted([1, 1]);
  expect(stage.sim.nowMs).toBeLessThan(9_000);
});

test("a leader does not rely on its last stable offset while a corrupt batch may begin a transaction", async () => {
  const stage = await untiered();
  for (const offset of OFFSETS)
    await stage.write(1, { ...producerOf(offset), transactional: offset < 3 && offset > 0 });
  await restartWith(stage, [1, 2]);
  const leader = () => [1, 2].find((id) => stage.isReady(id) && stage.replica(id).role.name === "leader");
  await stage.until("one leads", () => leader() !== undefined);
  const replica = stage.replica(leader());
  expect(replica.mayHideTransaction).toBe(true);
  const latest = { timestamp: -1n, currentEpoch: -1, isolation: "read-committed", replicaId: -1 } as const;
  const listed = stage.services(leader()).replicas.listOffset({ topic: "t", partition: 0 }, latest);
  const options = { maxBytes: 1_000, upTo: replica.log.end, wholeFirstBatch: true, defersCold: true };
  replica.log.parts.state.expireChecksBelow(replica.log.end);
  const { deferred } = replica.log.plan(toOffset(3), options);
  await repaired(stage);
  expect((await listed).error).toBe("OFFSET_NOT_AVAILABLE");
  let read: string | null | undefined = "pending";
  void deferred?.(() => "served").then((result) => (read = result));
  await stage.until("the read has ended", () => read !== "pending");
  expect([read, replica.lastStable]).toEqual([null, 1]);
});

test.each([
  ["at a segment", 4],
  ["within a batch", 5],
])("a follower that refetches a compacted log starting %s asks for the deleted producers", async (_, start) => {
  const settings = { "remote.storage.enable": "false", "cleanup.policy": "compact,delete" };
  const stage = await TieredStage.make({ ...settings, "min.compaction.lag.ms": "3600000" }, [1, 2]);
  await stage.write(1, { ...producerOf(0), bytes: 1_000 });
  await stage.write(3);
  const record = { key: Buffer.from("k"), value: Buffer.alloc(500), timestamp: stage.wallMs };
  const options = { acks: -1, timeoutMs: 10_000, zstd: true, transactionalId: null, internalTopics: false } as const;
  await stage.services().replicas.produce([{ ref: T0, records: buildBatch([record, record]) }], options).done;
  await stage.write(2);
  await stage.deleteRecords(start);
  const node = stage.cluster.node(2);
  for (const [name, bytes] of [
    [SUSPECT, new Uint8Array(0)],
    [COMPACTED, encodeMark(8)],
  ] as const)
    await writeFileAtomically((node.current as Incarnation).worlds.broker.disk, `/data/t-0/${name}`, bytes);
  node.stop();
  await stage.until("it has stopped", () => !node.isUp);
  const { disk } = node.machine;
  disk.tree.makeDurable();
  expect(disk.flipBit("/data/t-0/00000000000000000004.log", 1_500, 0)).toBe(true);
  for (const path of disk.durablePaths()) if (/t-0\/\d+\.snapshot$/.test(path)) disk.tree.unlink(path);
  disk.tree.makeDurable();
  const slowSource = vi.spyOn(LogRepair.prototype, "restoreSnapshot").mockResolvedValue(false);
  node.start();
  await stage.sim.sleep(10_000);
  slowSource.mockRestore();
  await repaired(stage);
  await stage.inSync(2);
  expect(stage.replica(2).log.producers.has(producerOf(0).producer.id)).toBe(true);
});
