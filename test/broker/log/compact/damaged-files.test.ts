/** A missing or corrupt file must not make compaction restore a deleted key or remove a latest value. */
import { expect, test } from "vitest";
import { encodeMark } from "../../../../src/broker/log/compact/compaction-checkpoint.js";
import { CLEANED, decodeCheckpoint } from "../../../../src/broker/log/directory/checkpoint-file.js";
import { COMPACTED, GAPLESS, SEGMENT_GAPS, segmentName } from "../../../../src/broker/log/files/file-names.js";
import { epoch } from "../../../../src/platform/base/branded-id-types.js";
import { stampBase } from "../../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { buildMarker } from "../../../../src/protocol/records/control-records.js";
import { MemoryDisk } from "../memory-disk.js";
import { Incarnation, NOW, openLog, readAll, recordsOf, synced, turns } from "../world.js";

const CHECKPOINT = `data/${CLEANED}`;
const PRODUCER = { id: 7n, epoch: 0, sequence: 0 };
const ABORT = buildMarker({ producerId: 7n, producerEpoch: 0, commit: false, coordinatorEpoch: 0 }, NOW);

/** Each batch has its own segment. */
async function open(disk: MemoryDisk) {
  const life = new Incarnation(disk);
  const directory = await life.open();
  const settings = { segmentBytes: 100, cleanupCompact: true, cleanupDelete: false, deleteRetentionMs: 1 };
  const log = await openLog(directory, settings);
  const append = async (batch: Uint8Array) => {
    stampBase(batch, 0, { offset: log.end, epoch: 0 });
    log.appendAsFollower(batch, { fetchEpoch: epoch(0), nowMs: NOW });
    await synced(log);
    await turns(50);
  };
  const compact = (afterMs = 0, upTo = Number(log.end)) =>
    log.compaction.run(
      { nowMs: NOW + afterMs, upTo, forgetBelow: log.end },
      { keysMaxBytes: 1 << 20, pace: () => Promise.resolve(true) },
    );
  return {
    log,
    append,
    compact,
    /** Takes `key=value`, or only the key for a tombstone. */
    async write(...records: readonly string[]) {
      for (const text of records) await append(buildBatch([record(text)]));
    },
    async expireTombstones() {
      await compact();
      await compact(10);
    },
    async stop() {
      await log.close();
      await directory.close(1n);
      life.kill();
    },
  };
}

function record(text: string) {
  const [key = "", value] = text.split("=");
  return { key: Buffer.from(key), value: value === undefined ? null : Buffer.from(value), timestamp: NOW };
}

/** The log is compacted up to offset 1, and has a tombstone at offset 2. */
async function withDirtyTombstone(): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const first = await open(disk);
  await first.write("k=deleted", "a=1");
  await first.compact();
  await first.write("k", "b=1", "c=1", "d=1");
  await first.stop();
  return disk;
}

test("no flipped bit in the checkpoint changes a compacted offset", async () => {
  const bytes = (await withDirtyTombstone()).file(CHECKPOINT);
  const offsets = Array.from({ length: 8 * bytes.length }, (_, bit) => {
    const flipped = bytes.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte));
    return decodeCheckpoint(flipped)?.get("t-0");
  });
  expect(new Set(offsets)).toEqual(new Set([1, undefined]));
});

test("a raised offset in the checkpoint of an older build does not restore a deleted key", async () => {
  const disk = await withDirtyTombstone();
  disk.damage(CHECKPOINT, () => Buffer.from("0\n1\nt 0 3\n"));
  const { log, expireTombstones } = await open(disk);
  await expireTombstones();
  expect(readAll(log).includes("deleted")).toBe(false);
});

test("the checkpoint of an older build gets a checksum without a compaction pass", async () => {
  const disk = await withDirtyTombstone();
  disk.damage(CHECKPOINT, () => Buffer.from("0\n1\nt 0 1\n"));
  await (await open(disk)).stop();
  expect(disk.file(CHECKPOINT).includes("~crc32c")).toBe(true);
});

test("records that replace lost compacted segments are indexed, even after another restart", async () => {
  const disk = new MemoryDisk();
  const first = await open(disk);
  await first.write("a=1", "b=1", "c=1", "d=1", "e=1", "f=1");
  await first.compact();
  await first.stop();
  for (const name of disk.names("data/t-0")) if (parseInt(name) >= 2) disk.remove(`data/t-0/${name}`);
  const second = await open(disk);
  await second.write("k=deleted", "k", "g=1", "h=1", "i=1");
  await second.stop();
  const { log, expireTombstones } = await open(disk);
  await expireTombstones();
  expect(readAll(log).includes("deleted")).toBe(false);
});

test.each([
  ["within the pass", 4],
  ["after the last segment of the pass", 2],
])("an aborted value replaces nothing if the index of its marker is missing %s", async (_, upTo) => {
  const disk = new MemoryDisk();
  const first = await open(disk);
  await first.write("k=committed");
  await first.append(buildBatch([record("k=aborted")], { producer: PRODUCER, transactional: true }));
  await first.append(ABORT);
  await first.write("a=1", "b=1");
  await first.stop();
  for (const kind of ["txnindex", "txnsum"] as const) disk.remove(`data/t-0/${segmentName(2, kind)}`);
  const { log, compact } = await open(disk);
  const report = await compact(0, upTo);
  expect(readAll(log).includes("committed")).toBe(true);
  expect(report?.ended).toMatchObject({ reason: "unindexed abort", at: 2 });
  log.repair.markUnindexed(2);
  await log.repair.replay(log.start);
  expect((await compact(0, upTo))?.ended).toBeNull();
  expect(["committed", "aborted"].map((value) => readAll(log).includes(value))).toEqual([true, false]);
});

test("a missing segment of a log that an older build wrote is not a compaction gap", async () => {
  const disk = new MemoryDisk();
  const first = await open(disk);
  await first.write("a=1", "b=1", "c=1", "d=1");
  await first.stop();
  for (const name of disk.names("data/t-0"))
    if (parseInt(name) === 1 || name === GAPLESS) disk.remove(`data/t-0/${name}`);
  const { compact } = await open(disk);
  expect((await compact())?.ended).toMatchObject({ reason: "damage", at: 1 });
});

/** A log with one segment per offset, and a compaction mark at 4. */
async function withMark(isRemoved: (name: string) => boolean): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const first = await open(disk);
  await first.write("a=1", "b=1", "c=1", "d=1", "e=1", "f=1", "g=1");
  await first.stop();
  disk.put(`data/t-0/${COMPACTED}`, encodeMark(4));
  for (const name of disk.names("data/t-0").filter(isRemoved)) disk.remove(`data/t-0/${name}`);
  return disk;
}

test("a log that Kafka compacted opens whole on a node without a takeover", async () => {
  const disk = await withMark((name) => [1, 3].includes(parseInt(name)) || name === GAPLESS);
  await (await open(disk)).stop();
  const { log, compact } = await open(disk);
  expect(recordsOf(readAll(log)).map(({ offset }) => offset)).toEqual([0, 2, 4, 5, 6]);
  expect((await compact())?.ended).toBeNull();
});

test.each([
  ["the log is marked as gapless", 1, (name: string) => parseInt(name) === 1],
  ["its index remains", 1, (name: string) => name === segmentName(1, "log") || name === GAPLESS],
  ["it follows the mark", 4, (name: string) => parseInt(name) === 4 || name === GAPLESS],
])("a missing segment is not a compaction gap if %s, even after a restart", async (_, at, isRemoved) => {
  const disk = await withMark(isRemoved);
  await (await open(disk)).stop();
  const { compact } = await open(disk);
  expect((await compact())?.ended).toMatchObject({ reason: "damage", at });
});

const removeSegment = (disk: MemoryDisk, base: number) => {
  for (const name of disk.names("data/t-0")) if (parseInt(name) === base) disk.remove(`data/t-0/${name}`);
};

test.each<[string, readonly number[], number]>([
  ["an older build", [], 1],
  ["Kafka, next to no gap", [1], 3],
  ["Kafka, after a gap", [1], 2],
  ["Kafka, before a gap", [2], 1],
])("a segment that vanishes after the first startup is detected in a log compacted by %s", async (_, gaps, base) => {
  const disk = await withMark((name) => gaps.includes(parseInt(name)) || name === GAPLESS);
  await (await open(disk)).stop();
  removeSegment(disk, base);
  await (await open(disk)).stop();
  expect((await (await open(disk)).compact())?.ended).toMatchObject({ reason: "damage" });
});

test("a known gap stays valid when compaction merges the segments before it", async () => {
  const disk = await withMark((name) => [1, 3].includes(parseInt(name)) || name === GAPLESS);
  await (await open(disk)).stop();
  const [first, second] = [0, 2].map((base) => `data/t-0/${segmentName(base, "log")}`) as [string, string];
  const merged = Buffer.concat([disk.file(first), disk.file(second)]);
  for (const base of [0, 2]) removeSegment(disk, base);
  disk.put(first, merged);
  const { log, compact } = await open(disk);
  expect(recordsOf(readAll(log)).map(({ offset }) => offset)).toEqual([0, 2, 4, 5, 6]);
  expect((await compact())?.ended).toBeNull();
});

test("a corrupt list of gaps is written again", async () => {
  const disk = await withMark((name) => parseInt(name) === 1 || name === GAPLESS);
  await (await open(disk)).stop();
  disk.damage(`data/t-0/${SEGMENT_GAPS}`, (bytes) =>
    Buffer.from(Buffer.from(bytes).toString().replace("gap 2", "gap 3")),
  );
  const { log, stop } = await open(disk);
  expect(recordsOf(readAll(log))).toHaveLength(6);
  await stop();
  removeSegment(disk, 3);
  expect((await (await open(disk)).compact())?.ended).toMatchObject({ reason: "damage", at: 3 });
});

test("a log opens on a full disk, and its entry above the log end does not survive a power loss", async () => {
  const disk = await withMark(() => false);
  disk.put(`data/t-0/${COMPACTED}`, encodeMark(9));
  disk.put(CHECKPOINT, Buffer.from("0\n1\nt 0 9\n"));
  const directory = await new Incarnation(disk).open();
  disk.full = true;
  expect((await openLog(directory)).end).toBe(7);
  expect(directory.services.checkpoints.cleanedTo("t-0")).toBe(7);
  disk.powerLoss(() => 0);
  expect(disk.names("data")).not.toContain(CLEANED);
});

test("a lowered mark is restored from the checkpoint, even if no pass runs before the next restart", async () => {
  const disk = await withMark(() => false);
  const first = await open(disk);
  await first.compact();
  await first.stop();
  disk.damage(`data/t-0/${COMPACTED}`, () => encodeMark(2));
  await (await open(disk)).stop();
  expect((await open(disk)).log.parts.state.compactedTo).toBe(6);
});
