/** The producer state includes corrupt batches that were deleted before another replica could supply them. */
import { expect, onTestFinished, test, vi } from "vitest";
import { LogRepair } from "../../../../src/broker/log/repair/log-repair.js";
import { splitBatches } from "../../../../src/protocol/records/batch.js";
import { writeFileAtomically } from "../../../../src/platform/world/atomic-file.js";
import type { Incarnation } from "../../../../src/testing/simulator/cluster/node.js";
import { TieredStage } from "../../tier/tiered-stage.js";

const SEGMENT = "/data/t-0/00000000000000000000.log";
const UNTIERED = { "remote.storage.enable": "false", "file.delete.delay.ms": "0" };
const of = (id: number) => ({ producer: { id: BigInt(id), epoch: 0, sequence: 0 }, bytes: 10 });

/** Stops a node so that its next startup scans the whole log. */
async function stopSuspect(stage: TieredStage, id: number): Promise<void> {
  const node = stage.cluster.node(id);
  const { disk } = (node.current as Incarnation).worlds.broker;
  await writeFileAtomically(disk, "/data/t-0/suspect", new Uint8Array(0));
  node.stop();
  await stage.until("it has stopped", () => !node.isUp);
}

/** Stops a node, and flips a bit in these batches of its first segment. */
async function corrupt(stage: TieredStage, id: number, batches: number[]): Promise<void> {
  await stopSuspect(stage, id);
  const { disk } = stage.cluster.node(id).machine;
  disk.tree.makeDurable();
  for (const { position } of splitBatches(disk.durable(SEGMENT) as Uint8Array).spans.filter((_, i) =>
    batches.includes(i),
  ))
    expect(disk.flipBit(SEGMENT, position + 65, 0)).toBe(true);
  // As after a crash, no snapshot includes the corrupt batches.
  for (const path of disk.durablePaths()) if (/t-0\/\d+\.(snapshot|producers)$/.test(path)) disk.tree.unlink(path);
  disk.tree.makeDurable();
}

/**
 * Offset 0 begins a transaction, offset 1 is a batch of producer 7, and offset 2 commits. The last two batches are
 * corrupt on broker `id`.
 */
async function corrupted(replicas: number[], id: number): Promise<TieredStage> {
  const stage = await TieredStage.make(UNTIERED, replicas);
  await stage.write(1, { ...of(1), transactional: true });
  await stage.write(1, of(7));
  await stage.endTransaction(1n, true);
  await stage.write(2, { bytes: 10 });
  await stage.until("all is committed", () => stage.replica(id).highWatermark === 5);
  await corrupt(stage, id, [1, 2]);
  return stage;
}

async function repaired(stage: TieredStage, id: number): Promise<void> {
  await stage.until("it is repaired", () => stage.isReady(id) && !stage.replica(id).log.repair.isNeeded);
}

const openOn = (stage: TieredStage, id: number) =>
  [...stage.replica(id).log.producers.describe(0)].filter(({ openSince }) => openSince !== null);

test.each([
  ["after the range", 3],
  ["later in its segment", 4],
  ["after its segment", 5],
])("a follower knows the deleted batches if the log starts %s", async (_, start) => {
  const stage = await corrupted([1, 2], 2);
  await stage.inSync(1);
  await stage.deleteRecords(start);
  stage.cluster.node(2).start();
  await repaired(stage, 2);
  await stage.moveTo(2);
  for (const when of ["after the repair", "after a scan of the whole log"]) {
    expect(openOn(stage, 2), when).toEqual([]);
    expect(await stage.write(1, of(7)), when).toBe(1);
    await stopSuspect(stage, 2);
    stage.cluster.node(2).start();
    await stage.leads(2);
  }
});

test.each([3, 5])("the only replica keeps no transaction open whose marker was deleted below %i", async (start) => {
  const stage = await corrupted([1], 1);
  stage.cluster.node(1).start();
  await stage.leads(1);
  await stage.deleteRecords(start);
  await repaired(stage, 1);
  expect(openOn(stage, 1)).toEqual([]);
});

test.each(["answers", "restarts"])(
  "a follower knows a batch of its deleted active segment if the leader %s",
  async (leader) => {
    const stage = await TieredStage.make(UNTIERED, [1, 2]);
    await stage.write(1, { bytes: 10 });
    await stage.write(1, of(7));
    await stage.write(1, { bytes: 10 });
    await stage.until("all is committed", () => stage.replica(2).highWatermark === 3);
    // Recovery then finds no producer, so raising the log start offset does not roll the segment.
    await corrupt(stage, 2, [1]);
    await stage.inSync(1);
    await stage.deleteRecords(3);
    stage.cluster.node(2).start();
    if (leader === "restarts") {
      // The repair has then sealed the segment, and must request the producer state again.
      await stage.until("it has rolled", () => stage.isReady(2) && stage.replica(2).log.segments.length > 1);
      stage.cluster.node(1).machine.crash();
      const backMs = stage.wallMs + 3_000;
      await stage.until("the query has failed", () => stage.wallMs > backMs);
      stage.cluster.node(1).start();
    }
    await repaired(stage, 2);
    await stage.moveTo(2);
    expect(await stage.write(1, of(7))).toBe(1);
    // No other replica is left to supply the state again.
    await stopSuspect(stage, 2);
    stage.cluster.node(2).start();
    await stage.leads(2);
    await repaired(stage, 2);
    expect(await stage.write(1, of(7))).toBe(1);
  },
);

test("a follower knows a deleted batch if its log start offset moves just before the replay", async () => {
  const stage = await TieredStage.make(UNTIERED, [1, 2]);
  await stage.write(1, { bytes: 10 });
  await stage.write(1, of(7));
  await stage.write(12);
  await stage.until("all is committed", () => stage.replica(2).highWatermark === 14);
  const [, second = 0, third = 0] = stage.replica(2).log.segments.map(({ base }) => base);
  await corrupt(stage, 2, [1]);
  await stage.inSync(1);
  await stage.deleteRecords(second);
  const spy = vi.spyOn(LogRepair.prototype, "restoreSnapshot");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementationOnce(async function (this: LogRepair, source) {
    const isRestored = await this.restoreSnapshot(source);
    await this.parts.taskQueue.run(() => this.parts.logStart.raise(third));
    return isRestored;
  });
  stage.cluster.node(2).start();
  await repaired(stage, 2);
  expect(stage.replica(2).log.start).toBe(third);
  await stage.moveTo(2);
  expect(await stage.write(1, of(7))).toBe(1);
});
