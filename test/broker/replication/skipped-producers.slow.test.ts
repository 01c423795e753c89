/** A replica that lacks deleted records still recognizes the retries of their producers. */
import { expect, test, vi } from "vitest";
import { PartitionLog } from "../../../src/broker/log/partition-log.js";
import { decodeSnapshot } from "../../../src/broker/log/producers/producer-snapshot.js";
import { offset } from "../../../src/platform/base/branded-id-types.js";
import { unlinkDurably, writeFileAtomically } from "../../../src/platform/world/atomic-file.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import type { Incarnation } from "../../../src/testing/simulator/cluster/node.js";
import { T0, TieredStage } from "../tier/tiered-stage.js";

const UNTIERED = { "remote.storage.enable": "false", "file.delete.delay.ms": "0" };
const of = (id: number, sequence = 0) => ({ producer: { id: BigInt(id), epoch: 0, sequence } });
const snapshotPath = (at: number) => `/data/t-0/${String(at).padStart(20, "0")}.snapshot`;

/** Writes one batch of three records for producer 8. @returns its base offset */
async function writeThree(stage: TieredStage): Promise<number | undefined> {
  const record = { key: null, value: Buffer.from("0"), timestamp: stage.wallMs };
  const records = buildBatch([record, record, record], of(8));
  const options = { acks: -1, timeoutMs: 10_000, zstd: true, transactionalId: null, internalTopics: false } as const;
  const [outcome] = await stage.services().replicas.produce([{ ref: T0, records }], options).done;
  return outcome?.baseOffset;
}

async function powerCycle(stage: TieredStage, id: number): Promise<void> {
  const node = stage.cluster.node(id);
  node.machine.powerLoss("none");
  node.start();
  await stage.leads(id);
}

// Producer 7 has offsets 0 and 5, and producer 8 has 6 to 8. The second segment begins at 4.
test.each([
  ["inside the first segment", 1],
  ["at a segment", 4],
  ["inside a later segment", 6],
  ["inside a batch", 7],
  ["at the log end", 9],
])("a new replica deduplicates retries if the log starts %s", async (_, start) => {
  const stage = await TieredStage.make(UNTIERED, [1]);
  await stage.write(1, of(7));
  await stage.write(4);
  await stage.write(1, of(7, 1));
  await writeThree(stage);
  await stage.deleteRecords(start);
  await stage.moveTo(2);
  await stage.moveTo(3);
  await powerCycle(stage, 3);
  expect([await stage.write(1, of(7)), await stage.write(1, of(7, 1)), await writeThree(stage)]).toEqual([0, 5, 6]);
  expect([stage.replica().log.start, stage.replica().log.end]).toEqual([start, 9]);
});

test("a follower that retention has overtaken deduplicates retries", async () => {
  const stage = await TieredStage.make({ ...UNTIERED, "retention.bytes": "1" }, [1, 2]);
  await stage.write(1);
  stage.down(2);
  await stage.inSync(1);
  await stage.write(1, of(7));
  await stage.write(8);
  await stage.until("retention applies", () => stage.replica().log.start >= 8);
  stage.cluster.node(2).start();
  await stage.moveTo(2);
  expect(await stage.write(1, of(7))).toBe(1);
});

test("a producer snapshot for a new replica has the state at its offset, despite many later batches", async () => {
  const stage = await TieredStage.make(UNTIERED, [1]);
  for (let sequence = 0; sequence < 12; sequence++) await stage.write(1, of(7, sequence));
  await stage.deleteRecords(6);
  const { snapshot } = await stage.replica().log.resumePoint(6);
  expect(decodeSnapshot(snapshot, 0)?.get(7n)?.batches).toMatchObject([{ lastSequence: 5, lastOffset: 5 }]);
});

test("a leader without a snapshot derives the state from memory", async () => {
  const stage = await TieredStage.make(UNTIERED, [1]);
  await stage.write(1, of(7));
  await stage.write(5);
  await stage.write(1, of(7, 1));
  await stage.deleteRecords(5);
  stage.cluster.node(1).machine.disk.tree.unlink(snapshotPath(4));
  await stage.moveTo(2);
  expect([await stage.write(1, of(7)), await stage.write(1, of(7, 1))]).toEqual([0, 6]);
});

test("a transaction that began in deleted records stays open on a new replica, and can be aborted", async () => {
  const stage = await TieredStage.make(UNTIERED, [1]);
  await stage.write(1, { ...of(7), transactional: true });
  await stage.write(2);
  await stage.deleteRecords(2);
  await stage.moveTo(2);
  expect(stage.replica().lastStable).toBe(2);
  await stage.write(1, { ...of(7, 1), transactional: true });
  await stage.endTransaction(7n, false);
  await stage.write(1);
  expect(await stage.read(2)).toEqual([2, 5]);
});

test("a truncation to the log start keeps the producers of deleted records", async () => {
  const stage = await TieredStage.make(UNTIERED, [1, 2]);
  await stage.write(1, of(7));
  await stage.write(2);
  await stage.deleteRecords(2);
  const follower = stage.replica(2);
  await follower.exclusively(() => follower.log.truncateTo(offset(2)));
  await stage.until("it has caught up", () => follower.log.durableEnd === 3);
  await stage.moveTo(2);
  await powerCycle(stage, 2);
  expect(await stage.write(1, of(7))).toBe(0);
});

test("a snapshot that a power loss has removed is rebuilt before the earlier segments are deleted", async () => {
  const stage = await TieredStage.make(UNTIERED, [1]);
  await stage.write(1, of(7));
  await stage.write(4);
  await stage.until("the roll has ended", () => stage.replica().log.segments[0]?.indexed === true);
  await unlinkDurably(stage.services().tier.world.disk, snapshotPath(4));
  await stage.deleteRecords(4);
  await powerCycle(stage, 1);
  expect(await stage.write(1, of(7))).toBe(0);
});

test("deleting all records first makes their producer state durable", async () => {
  const stage = await TieredStage.make(UNTIERED, [1]);
  await stage.write(1, of(7));
  await stage.deleteRecords(1);
  expect(stage.replica().log.segments).toMatchObject([{ base: 1, bytes: 0 }]);
  await powerCycle(stage, 1);
  expect(await stage.write(1, of(7))).toBe(0);
});

test("a follower that loses power at any step of its restart ends up with the producer state", async () => {
  const stage = await TieredStage.make(UNTIERED, [1, 2]);
  const node = stage.cluster.node(2);
  for (let calls = 1, wasBusy = true; wasBusy; calls += 4) {
    node.stop();
    await stage.until("it has stopped", () => !node.isUp);
    const at = await stage.write(1, of(calls));
    await stage.write(1);
    await stage.deleteRecords(at + 1);
    const restartAt = vi.spyOn(PartitionLog.prototype, "restartAt").mockImplementation(function (
      this: PartitionLog,
      point,
    ) {
      restartAt.mockRestore();
      node.machine.crashAfter(calls, (node.current as Incarnation).worlds.broker, "power");
      return this.restartAt(point).then(() => void (wasBusy = false));
    });
    node.start();
    await stage.until("it has lost power", () => !node.machine.powered);
    node.machine.powerOn();
    node.start();
    await stage.inSync(2);
    expect(stage.replica(2).log.producers.has(BigInt(calls)), `after ${calls} calls`).toBe(true);
  }
});

test("a log whose first snapshot is lost recovers its producers from a later one", async () => {
  const stage = await TieredStage.make(UNTIERED, [1]);
  await stage.write(1, of(7));
  await stage.write(8);
  await stage.deleteRecords(4);
  await stage.stop();
  const { tree } = stage.cluster.node(1).machine.disk;
  tree.unlink(snapshotPath(4));
  tree.unlink("/data/t-0/leader-epoch-checkpoint"); // recovery then scans the whole log
  await stage.start();
  await stage.leads(1);
  expect(await stage.write(1, of(7))).toBe(0);
});

test("a new replica whose clock is ahead by more than the expiration keeps the leader's producers", async () => {
  const stage = await TieredStage.make(UNTIERED, [1], { "producer.id.expiration.ms": "60000" });
  stage.cluster.node(2).machine.clock.jump(120_000);
  await stage.write(1, of(7));
  await stage.deleteRecords(1);
  await stage.moveTo(2);
  await stage.sim.sleep(40_000);
  expect(await stage.write(1, of(7))).toBe(0);
  await stage.sim.sleep(30_000);
  expect(stage.replica().log.producers.has(7n)).toBe(false);
});

test("a replica that skips tiered records keeps their producers, even if its clock is ahead", async () => {
  const stage = await TieredStage.make({}, [1], { "producer.id.expiration.ms": "60000" });
  stage.cluster.node(2).machine.clock.jump(120_000);
  await stage.write(1, of(7));
  await stage.write(4);
  await stage.offloaded();
  await stage.moveTo(2);
  await stage.sim.sleep(40_000);
  expect(await stage.write(1, of(7))).toBe(0);
});

test("a corrupt log start checkpoint loses no producer state while uploaded segments await deletion", async () => {
  const stage = await TieredStage.make({ "file.delete.delay.ms": "20000" }, [1]);
  const { machine } = stage.cluster.node(1);
  const hasFile = (base: number) => machine.disk.tree.find(snapshotPath(base).replace("snapshot", "log")) != null;
  await stage.write(1, of(7));
  await stage.write(4);
  await stage.offloaded();
  await stage.sim.sleep(10_000);
  await stage.write(8);
  await stage.offloaded();
  await stage.until("the first segment is deleted", () => !hasFile(0));
  await stage.write(4);
  await stage.offloaded();
  expect(hasFile(4)).toBe(true);
  const { disk } = stage.services().tier.world;
  await writeFileAtomically(disk, "/data/log-start-offset-checkpoint", Buffer.from("corrupt"));
  await unlinkDurably(disk, "/data/recovery-point-offset-checkpoint"); // recovery then replays the oldest file
  await powerCycle(stage, 1);
  expect(await stage.write(1, of(7))).toBe(0);
});
