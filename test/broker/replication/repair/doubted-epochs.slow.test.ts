/** A batch with a valid checksum is not lost because its leader epoch, which no checksum covers, is in doubt. */
import { afterEach, describe, expect, test, vi } from "vitest";
import { encodeMark } from "../../../../src/broker/log/compact/compaction-checkpoint.js";
import { COMPACTED } from "../../../../src/broker/log/files/file-names.js";
import { LogRepair } from "../../../../src/broker/log/repair/log-repair.js";
import { DiskFault } from "../../../../src/platform/world/disk.js";
import { readBatchHeader, splitBatches, stampBase } from "../../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { DamagedCluster } from "../damaged-cluster.js";

const VALUES = ["a", "b", "c", "d", "e", "f"].map((letter) => letter.repeat(200));
const SEGMENT = "/data/t-0/00000000000000000000.log";

let stage: DamagedCluster;
afterEach(async () => {
  vi.restoreAllMocks();
  expect(stage.faults).toEqual([]);
  await stage.end();
});

/**
 * Describes each batch: a leader epoch, "torn", "compacted" for a gap, or "diverged" for a different batch of epoch 0.
 * The log ends after the last entry.
 */
type Damage = readonly (number | "torn" | "compacted" | "diverged")[];

const values = async () => (await stage.read()).map((record) => record.split(":")[1]);

function batchesOn(id: number): Buffer[] {
  const bytes = stage.bytesOf(id);
  return splitBatches(bytes).spans.map((span) => bytes.subarray(span.position, span.position + span.bytes));
}

function damaged(batch: Buffer | undefined, offset: number, how: Damage[number]): Buffer {
  if (how === "compacted") return Buffer.alloc(0);
  const other = buildBatch([{ key: null, value: Buffer.from("diverged"), timestamp: 0 }]);
  const copy = Buffer.from(how === "diverged" ? other : (batch ?? []));
  stampBase(copy, 0, { offset, epoch: how === "diverged" ? 0 : how === "torn" ? 1 : how });
  return how === "torn" ? copy.fill(0, 80, 120) : copy;
}

/** Commits the values, and cuts the power before any checkpoint covers them. The first replica wins a tie. */
async function afterPowerLoss(...logs: readonly Damage[]): Promise<readonly number[]> {
  stage = await DamagedCluster.make(5);
  const ids = await stage.create(logs.length, [["min.insync.replicas", `${logs.length}`]]);
  await stage.write(...VALUES);
  await stage.until("all are synced", () => ids.every((id) => batchesOn(id).length === VALUES.length));
  while (stage.partition().leaderEpoch < 2) {
    const leader = stage.partition().leader ?? expect.fail("there is no leader");
    await stage.stopNode(leader, "clean");
    await stage.startNode(leader);
    await stage.inSync(ids.length);
  }
  for (const id of ids) Object.assign(stage.cluster.node(id), { wanted: false }).machine.powerLoss("none");
  for (const [i, id] of ids.entries()) {
    const { disk } = stage.cluster.node(id).machine;
    const batches = batchesOn(id);
    const derived = /\/(replication|recovery-point)-offset-checkpoint$|t-0\/leader-epoch-checkpoint$/;
    for (const path of stage.files(id, derived)) disk.tree.unlink(path);
    disk.replaceFile(SEGMENT, Buffer.concat((logs[i] ?? []).map((how, at) => damaged(batches[at], at, how))));
    if (logs[i]?.includes("compacted")) disk.replaceFile(`/data/t-0/${COMPACTED}`, encodeMark(VALUES.length));
    disk.tree.makeDurable();
  }
  for (const id of ids) stage.cluster.node(id).start();
  await stage.until("all are ready", () => ids.every((id) => stage.isReady(id)));
  return ids;
}

const AMBIGUOUS = [0, 0, 1, 0, 1, 1];
/**
 * Each case has the log with the last copy, the other log, and the resulting epochs (null if they depend on which
 * replica is elected).
 */
const CASES: readonly (readonly [string, Damage, Damage, readonly number[] | null])[] = [
  ["the other copy is torn", AMBIGUOUS, [0, 0, "torn", 1, 1, 1], [0, 0, 1, 1, 1, 1]],
  ["both other copies are torn", AMBIGUOUS, [0, 0, "torn", "torn", 1, 1], [0, 0, 1, 1, 1, 1]],
  ["the other log ends before it", AMBIGUOUS, [0, 0], [0, 0, 1, 1, 1, 1]],
  ["the other log has diverged", AMBIGUOUS, [0, 0, "diverged", "diverged"], [0, 0, 1, 1, 1, 1]],
  ["the other log shows a lowered epoch", AMBIGUOUS, [0, 0, 1, "torn", 1, 1], [0, 0, 1, 1, 1, 1]],
  ["the other log shows a raised epoch", AMBIGUOUS, [0, 0, 0, "torn", 1, 1], [0, 0, 0, 0, 1, 1]],
  ["the other log has only the next batch", AMBIGUOUS, [0, 0, "torn", 0, 1, 1], null],
  ["both replicas doubt it", AMBIGUOUS, AMBIGUOUS, [0, 0, 1, 1, 1, 1]],
  ["it was certainly raised", [0, 0, 64, 0, 0, 0], [0, 0, "torn", 0, 0, 0], [0, 0, 0, 0, 0, 0]],
  ["torn batches surround it", [0, "torn", 64, "torn", 1, 1], [0, 0, "torn", 0, 1, 1], [0, 0, 0, 0, 1, 1]],
];

describe.each(["first", "second"])(
  "the %s replica has the last copy of a batch with a suspect leader epoch",
  (holder) => {
    test.each(CASES)("the batch is kept if %s", async (_, held, other, epochs) => {
      const ids = await (holder === "first" ? afterPowerLoss(held, other) : afterPowerLoss(other, held));
      await stage.sim.sleep(30_000);
      await stage.inSync(2);
      expect(await values()).toEqual(VALUES);
      const found = ids.map((id) => batchesOn(id).map((batch) => readBatchHeader(batch).leaderEpoch));
      expect(found).toEqual(ids.map(() => epochs ?? found[0]?.toSorted()));
    });
  },
);

const AFTER_GAP: Damage = [0, "compacted", 1, 0, 1, 1];

test.each<[string, Damage[]]>([
  ["there is no other replica", []],
  ["the other copy is torn", [[0, "compacted", "torn", 1, 1, 1]]],
  ["the other log is torn later", [[0, "compacted", 1, 1, "torn", 1]]],
])("a batch with a suspect leader epoch after a compaction gap is kept if %s", async (_, others) => {
  const ids = await afterPowerLoss(AFTER_GAP, ...others);
  await stage.sim.sleep(30_000);
  await stage.inSync(ids.length);
  expect(await values()).toEqual(VALUES.toSpliced(1, 1));
});

test("truncating a torn tail keeps the preceding batches with suspect leader epochs", async () => {
  await afterPowerLoss([0, 0, 0, 1, 0, "torn"]);
  await stage.inSync(1);
  expect(await values()).toEqual(VALUES.slice(0, 5));
});

test("a sole replica keeps a batch with a suspect leader epoch, even while it cannot rewrite the segment", async () => {
  const splice = vi.spyOn(LogRepair.prototype, "splice").mockRejectedValue(new DiskFault("full", SEGMENT, "no space"));
  await afterPowerLoss(AMBIGUOUS);
  await stage.sim.sleep(20_000);
  splice.mockRestore();
  await stage.sim.sleep(40_000);
  expect(await values()).toEqual(VALUES);
});
