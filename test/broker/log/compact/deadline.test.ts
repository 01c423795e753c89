/** Scheduling of the next compaction pass of an idle log after a restart. */
import { expect, test } from "vitest";
import { CLEANED } from "../../../../src/broker/log/directory/checkpoint-file.js";
import { epoch } from "../../../../src/platform/base/branded-id-types.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { MemoryDisk } from "../memory-disk.js";
import { Incarnation, NOW, openLog, readAll, synced, turns } from "../world.js";

const DAY_MS = 86_400_000;

async function open(disk: MemoryDisk, deleteRetentionMs = DAY_MS) {
  const life = new Incarnation(disk);
  const directory = await life.open();
  const log = await openLog(directory, {
    segmentBytes: 100,
    cleanupCompact: true,
    cleanupDelete: false,
    deleteRetentionMs,
  });
  await log.compaction.loadTimes();
  const limits = (afterMs: number) => ({ nowMs: NOW + afterMs, upTo: log.end, forgetBelow: log.end });
  const tools = (continues: boolean) => ({ keysMaxBytes: 1 << 20, pace: () => Promise.resolve(continues) });
  return {
    life,
    directory,
    log,
    isDue: (afterMs: number) => log.compaction.backlog(limits(afterMs))?.forgets,
    compact: (afterMs: number, { upTo = Number(log.end), continues = true } = {}) =>
      log.compaction.run({ ...limits(afterMs), upTo }, tools(continues)),
  };
}

/** The disk of a killed broker that has compacted a tombstone once. */
async function compactedOnce(): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const { life, log, compact } = await open(disk);
  for (const key of ["a", "deleted", "b"]) {
    const record = { key: Buffer.from(key), value: key === "deleted" ? null : Buffer.from("v"), timestamp: NOW };
    log.appendAsLeader(buildBatch([record]), { epoch: epoch(0), nowMs: NOW, origin: "coordinator" });
  }
  await synced(log);
  await turns(200);
  expect(await compact(0)).toMatchObject({ ended: null, indexedTo: 2 });
  life.kill();
  return disk;
}

test("a tombstone keeps its deadline across a restart, and the log is read only once, at the deadline", async () => {
  const disk = await compactedOnce();
  const { life, log, isDue, compact } = await open(disk);
  expect([DAY_MS - 1, DAY_MS, DAY_MS + 1].map(isDue)).toEqual([false, true, true]);
  await compact(DAY_MS);
  expect(readAll(log).includes("deleted")).toBe(false);
  life.kill();
  expect((await open(disk)).isDue(1_000 * DAY_MS)).toBe(false);
});

test("neither a stale high watermark nor an interrupted pass discards the deadline", async () => {
  const disk = await compactedOnce();
  const { life, directory, isDue, compact } = await open(disk);
  await compact(DAY_MS, { upTo: 1 });
  expect(isDue(DAY_MS)).toBe(true);
  await compact(DAY_MS, { continues: false });
  await directory.checkpoint();
  life.kill();
  expect((await open(disk)).isDue(DAY_MS + 600_000)).toBe(true);
});

test.each([
  ["an upgrade", "0\n1\nt 0 2\n"],
  ["a rollback that compacted further", `0\n2\nt 0 2\n~due@1:t 0 ${Number.MAX_SAFE_INTEGER}\n`],
])("after %s, a compaction pass is scheduled for delete.retention.ms later", async (_, checkpoint) => {
  const disk = await compactedOnce();
  disk.damage(`data/${CLEANED}`, () => Buffer.from(checkpoint));
  const { life, directory } = await open(disk);
  await directory.checkpoint();
  life.kill();
  expect([DAY_MS - 1, 2 * DAY_MS].map((await open(disk, 9 * DAY_MS)).isDue)).toEqual([false, true]);
});
