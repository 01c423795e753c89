/** Recovery from a crash during a compaction swap, when the swap file is also corrupt. */
import { expect, test } from "vitest";
import { encodeMark } from "../../../../src/broker/log/compact/compaction-checkpoint.js";
import { COMPACTED, segmentName } from "../../../../src/broker/log/files/file-names.js";
import { writeSmallFile } from "../../../../src/broker/log/files/small-files.js";
import { MemoryDisk } from "../memory-disk.js";
import { append, Incarnation, openLog, synced, turns } from "../world.js";

const SETTINGS = { segmentBytes: 1500, cleanupCompact: true, cleanupDelete: false };
const path = (base: number, suffix = "log") => `data/t-0/${segmentName(base, suffix)}`;

async function written(records: number, valueBytes: number) {
  const disk = new MemoryDisk();
  const life = new Incarnation(disk);
  const directory = await life.open();
  const log = await openLog(directory, SETTINGS);
  for (let i = 0; i < records; i++) {
    append(log, { valueBytes });
    await synced(log);
  }
  await turns(200);
  await directory.checkpoint();
  return { disk, life };
}

/** Five segments of one record each. The swap file replaces the first three. */
async function crashedDuringSwap(removed: readonly number[]): Promise<MemoryDisk> {
  const { disk, life } = await written(5, 1000);
  const swap = Buffer.concat([0, 1, 2].map((base) => disk.file(path(base))));
  writeSmallFile(life.view, path(0, "log.swap"), swap.fill(0xff, 100, 104));
  writeSmallFile(life.view, `data/t-0/${COMPACTED}`, encodeMark(3));
  for (const base of removed) await life.view.rename(path(base), path(base, "log.1.deleted"));
  life.kill();
  return disk;
}

test.each([
  { removed: [], damagedAt: null },
  { removed: [2], damagedAt: 2 },
  { removed: [2, 1], damagedAt: 1 },
  { removed: [2, 1, 0], damagedAt: 0 },
  { removed: [1], damagedAt: 1 }, // a power loss can persist the removals out of order
])("every startup reports the removed segments $removed as corrupt", async ({ removed, damagedAt }) => {
  const disk = await crashedDuringSwap(removed);
  for (let startup = 0; startup < 2; startup++) {
    const life = new Incarnation(disk);
    const log = await openLog(await life.open(), SETTINGS);
    expect(log.recovery).toMatchObject({ lostBelowDurable: removed.length > 0, damagedAt });
    expect([log.start, log.end]).toEqual([0, 5]);
    life.kill();
    disk.powerLoss(() => 0);
  }
});

/** Three segments of two records each, and the active one with offset 6. The swap file replaces the first segment. */
test.each<[string, (swap: Buffer) => Buffer]>([
  ["is empty", (swap) => swap.subarray(0, 0)],
  ["lacks its last batch", (swap) => swap.subarray(0, swap.length / 2)],
  ["ends within a later segment", withLastOffset(4)],
  ["ends with the active segment", withLastOffset(6)],
  ["ends beyond the log", withLastOffset(129)],
])("a swap file that has valid checksums but %s replaces no segment", async (_, corrupt) => {
  const { disk, life } = await written(7, 600);
  const segments = () => [0, 2, 4, 6].map((base) => Buffer.from(disk.file(path(base))));
  const before = segments();
  writeSmallFile(life.view, path(0, "log.swap"), corrupt(Buffer.from(disk.file(path(0)))));
  writeSmallFile(life.view, `data/t-0/${COMPACTED}`, encodeMark(6));
  life.kill();
  const log = await openLog(await new Incarnation(disk).open(), SETTINGS);
  expect(log.recovery).toMatchObject({ lostBelowDurable: false, damagedAt: null });
  expect(segments()).toEqual(before);
});

test.each<[string, (swap: Buffer) => Buffer]>([
  ["ends exactly with a later segment", withLastOffset(3)],
  ["lacks its last batch", (swap) => swap.subarray(0, swap.length / 2)],
])("recovery reports corruption if a swap file %s and the segment that it replaces is gone", async (_, corrupt) => {
  const { disk, life } = await written(7, 600);
  const later = Buffer.from(disk.file(path(2)));
  writeSmallFile(life.view, path(0, "log.swap"), corrupt(Buffer.from(disk.file(path(0)))));
  writeSmallFile(life.view, path(0, "end.cleaned"), Buffer.from("2"));
  writeSmallFile(life.view, `data/t-0/${COMPACTED}`, encodeMark(6));
  await life.view.unlink(path(0));
  life.kill();
  const log = await openLog(await new Incarnation(disk).open(), SETTINGS);
  expect(log.recovery).toMatchObject({ lostBelowDurable: true, damagedAt: 0 });
  expect(disk.file(path(2))).toEqual(later);
});

test.each([[[2]], [[2, 1]], [[2, 1, 0]]])(
  "recovery installs an intact swap file that ends before an offset gap, with segments %j removed",
  async (removed) => {
    const { disk, life } = await written(5, 1000);
    const swap = Buffer.from(disk.file(path(1)));
    writeSmallFile(life.view, path(0, "log.swap"), swap);
    writeSmallFile(life.view, `data/t-0/${COMPACTED}`, encodeMark(3));
    for (const base of removed) await life.view.unlink(path(base));
    life.kill();
    const log = await openLog(await new Incarnation(disk).open(), SETTINGS);
    expect(log.recovery).toMatchObject({ lostBelowDurable: false, damagedAt: null });
    expect(disk.file(path(0))).toEqual(swap);
  },
);

function withLastOffset(offset: number) {
  return (swap: Buffer) => {
    swap.writeBigInt64BE(BigInt(offset), swap.length / 2);
    return swap;
  };
}
