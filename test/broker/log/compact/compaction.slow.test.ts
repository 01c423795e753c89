/** Compaction of a log on disk: the result, crash recovery, and concurrent reads and truncations. */
import { beforeAll, describe, expect, test } from "vitest";
import { epoch, offset } from "../../../../src/platform/base/branded-id-types.js";
import type { CompactionLimits, CompactionTools, PassReport } from "../../../../src/broker/log/compact/types.js";
import type { LogSettings, PartitionLog } from "../../../../src/broker/log/partition-log.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { initCodecs } from "../../../../src/protocol/records/compression-codecs.js";
import { MemoryDisk } from "../memory-disk.js";
import { Incarnation, NOW, SETTINGS, drawsFrom, openLog, readAll, synced, turns } from "../world.js";
import { contentsOf, History, type Written } from "./history.js";

beforeAll(() => initCodecs());

const DAY = 86_400_000;
const SMALL: Partial<LogSettings> = {
  segmentBytes: 4096,
  indexIntervalBytes: 256,
  cleanupCompact: true,
  cleanupDelete: false,
  producerExpirationMs: 30 * DAY,
};
const SETTINGS_SMALL: LogSettings = { ...SETTINGS, ...SMALL };
const TOOLS: CompactionTools = { keysMaxBytes: 1 << 22, pace: () => Promise.resolve(true) };

function write(log: PartitionLog, history: History, from = log.end): void {
  for (const batch of history.batches) {
    if (contentsOf(batch).headers[0]!.baseOffset < from) continue;
    log.appendAsFollower(batch, { fetchEpoch: epoch(1_000_000), nowMs: NOW });
  }
}

function historyOf(seed: number, steps = 300): History {
  const history = new History(drawsFrom(seed), 15);
  for (let i = 0; i < steps; i++) history.step();
  history.settle();
  return history;
}

async function compact(
  log: PartitionLog,
  limits: Partial<CompactionLimits> = {},
  tools = TOOLS,
): Promise<PassReport | null> {
  await synced(log);
  await turns(200); // lets the indexes of closed segments be written
  return log.compaction.run({ nowMs: NOW, upTo: log.end, forgetBelow: log.end, ...limits }, tools);
}

const activeFrom = (disk: MemoryDisk): number =>
  Math.max(
    ...disk
      .names("data/t-0")
      .filter((name) => name.endsWith(".log"))
      .map((name) => Number.parseInt(name, 10)),
  );

/**
 * Checks that the log matches the model: the last value of each key below `to`, and every committed record from `to`
 * on.
 */
function checkContents(log: PartitionLog, history: History, to: number): void {
  const { records } = contentsOf(readAll(log));
  const closed = records.filter((one) => one.offset < to);
  const wanted = [...history.last(to).values()].sort((a, b) => a.offset - b.offset);
  expect(closed).toEqual(wanted);
  const rest = records.filter((one) => one.offset >= to && !history.aborted.has(one.offset));
  expect(rest).toEqual(history.committed.filter((one) => one.offset >= to));
}

test("a log that copies a compacted log recognizes the retry of each of a producer's last five batches", async () => {
  const batchOf = (sequence: number) =>
    buildBatch([{ key: Buffer.from("k"), value: Buffer.alloc(3000), timestamp: NOW }], {
      producer: { id: 7n, epoch: 0, sequence },
    });
  const at = { epoch: epoch(0), nowMs: NOW, origin: "client" } as const;
  const log = await openLog(await new Incarnation(new MemoryDisk()).open(), SMALL);
  for (let sequence = 0; sequence < 10; sequence++) log.appendAsLeader(batchOf(sequence), at);
  await compact(log);
  expect(contentsOf(readAll(log)).records.map((one) => one.offset)).toEqual([8, 9]);
  const copy = await openLog(await new Incarnation(new MemoryDisk()).open(), SMALL);
  copy.appendAsFollower(readAll(log), { fetchEpoch: epoch(0), nowMs: NOW });
  for (const sequence of [5, 6, 7, 8, 9])
    expect(copy.appendAsLeader(batchOf(sequence), at)).toMatchObject({ duplicate: true, base: sequence });
});

describe.each([1, 2, 3, 4, 5, 6])("a log that was compacted, seed %i", (seed) => {
  test("keeps the latest values, and is the same after a restart with or without its derived files", async () => {
    const history = historyOf(seed);
    const disk = new MemoryDisk();
    const life = new Incarnation(disk);
    const directory = await life.open();
    const log = await openLog(directory, SMALL);
    write(log, history);
    const before = { epochs: log.inspect().epochs, producers: [...log.producers.describe()] };
    // a replica may need to look up an epoch's end offset
    const report = await compact(log, { forgetBelow: log.end / 2 });
    expect(report?.ended).toBeNull();
    expect(report?.bytesAfter).toBeLessThan((report?.bytesBefore ?? 0) / 2);
    const to = report?.indexedTo ?? 0;
    expect(to).toBe(activeFrom(disk));
    checkContents(log, history, to);
    const aborted = log.producers.abortedIn(offset(0), log.end);
    const bytes = readAll(log);
    await log.close();
    await directory.close(1n);

    const again = new Incarnation(disk);
    const second = await again.open();
    const reopened = await openLog(second, SMALL);
    expect(reopened.recovery.clean).toBe(true);
    expect(readAll(reopened).equals(bytes)).toBe(true);
    expect(reopened.producers.abortedIn(offset(0), reopened.end)).toEqual(aborted);
    expect(reopened.inspect().epochs).toEqual(before.epochs);
    again.kill();

    for (const name of disk.names("data/t-0"))
      if (!/\.log$|metadata|compacted/.test(name)) disk.damage(`data/t-0/${name}`, () => Buffer.alloc(3));
    disk.damage("data/recovery-point-offset-checkpoint", () => Buffer.from("no"));
    const third = new Incarnation(disk);
    const rebuilt = await openLog(await third.open(), SMALL);
    expect(rebuilt.recovery).toMatchObject({ cutBytes: 0, damagedAt: null });
    expect(readAll(rebuilt).equals(bytes)).toBe(true);
    expect(rebuilt.inspect().epochs).toEqual(before.epochs);
    const told = (one: (typeof before.producers)[number]) => [
      one.producerId,
      one.producerEpoch,
      one.lastSequence,
      one.openSince,
    ];
    expect([...rebuilt.producers.describe()].map(told).sort()).toEqual(before.producers.map(told).sort());
    expect(disk.violations).toEqual([]);
    expect([...life.failures, ...again.failures, ...third.failures]).toEqual([]);
  });

  test("is intact after a crash or power loss at any point", async () => {
    const history = historyOf(seed, 120);
    const draw = drawsFrom(seed);
    for (let crashAt = 1, done = false; !done; crashAt += 1 + draw(12)) {
      const disk = new MemoryDisk();
      const life = new Incarnation(disk);
      const log = await openLog(await life.open(), SMALL);
      write(log, history);
      await synced(log);
      await turns(200);
      let report: PassReport | null | undefined;
      const limits = { nowMs: NOW, upTo: log.end, forgetBelow: log.end };
      log.compaction.run(limits, TOOLS).then(
        (found) => (report = found),
        () => undefined, // ignores errors of the killed process
      );
      for (let turn = 0; turn < crashAt && report === undefined; turn++) await turns(1);
      done = report !== undefined;
      life.kill();
      if (draw(2) === 0) disk.powerLoss(draw);
      const next = new Incarnation(disk);
      const directory = await next.open();
      const found = await openLog(directory, SMALL);
      expect(found.recovery).toMatchObject({ cutBytes: 0, lostBelowDurable: false, damagedAt: null });
      expect(found.end).toBe(history.end);
      const last = new Map<string, Written>();
      const { records } = contentsOf(readAll(found));
      for (const one of records) if (!history.aborted.has(one.offset)) last.set(one.key, one);
      expect(last).toEqual(history.last());
      expect(disk.names("data/t-0").filter((name) => /cleaned|swap|deleted/.test(name))).toEqual([]);
      expect((await compact(found))?.ended ?? null).toBeNull();
      checkContents(found, history, activeFrom(disk));
      expect(next.failures).toEqual([]);
      next.kill();
    }
  });
});

test("a reader can continue in a replaced segment until its files are deleted", async () => {
  const history = historyOf(7);
  const disk = new MemoryDisk();
  const life = new Incarnation(disk);
  const directory = await life.open();
  const log = await openLog(directory, SMALL);
  write(log, history);
  await synced(log);
  const plan = log.plan(offset(0), { maxBytes: 8000, upTo: log.end, wholeFirstBatch: true });
  const before = log.readNow(plan);
  const searched = log.timestamps.find(NOW + history.end * 5, log.end);
  await compact(log);
  expect(Buffer.concat((await log.read(plan)).parts).equals(Buffer.concat(before.parts))).toBe(true);
  expect((await searched)?.timestampMs).toBeGreaterThanOrEqual(NOW + history.end * 5);
  expect(disk.names("data/t-0").some((name) => name.endsWith(".deleted"))).toBe(true);
  await life.pass(60_001);
  expect(disk.names("data/t-0").some((name) => name.endsWith(".deleted"))).toBe(false);
  expect(life.failures).toEqual([]);
});

test("truncation below the compacted offset empties the log, and truncation above it does not", async () => {
  const history = historyOf(8);
  const disk = new MemoryDisk();
  const life = new Incarnation(disk);
  const log = await openLog(await life.open(), SMALL);
  write(log, history);
  const to = (await compact(log))?.indexedTo ?? 0;
  await log.truncateTo(offset(to + 3));
  expect(log.end).toBeGreaterThanOrEqual(to);
  expect(contentsOf(readAll(log)).records.length).toBeGreaterThan(0);
  await log.truncateTo(offset(to - 1));
  expect([log.start, log.end]).toEqual([0, 0]);
  expect(log.lastEpoch).toBe(-1);
  write(log, history);
  expect((await compact(log))?.ended).toBeNull();
  checkContents(log, history, activeFrom(disk));
  expect(life.failures).toEqual([]);
});

test("truncation aborts a compaction pass, and no stale output replaces a segment", async () => {
  const history = historyOf(9);
  for (let after = 5; after < 120; after += 23) {
    const life = new Incarnation(new MemoryDisk());
    const log = await openLog(await life.open(), SMALL);
    write(log, history);
    await synced(log);
    const half = offset(Math.floor(history.end / 2));
    const pass = compact(log);
    await turns(220 + after);
    await log.truncateTo(half);
    expect((await pass)?.ended?.reason ?? "none").toMatch(/changed|none/);
    if (log.end > 0) {
      const last = new Map<string, Written>();
      for (const one of contentsOf(readAll(log)).records) if (!history.aborted.has(one.offset)) last.set(one.key, one);
      for (const [key, one] of history.last(log.end)) expect(last.get(key)).toEqual(one);
    }
    expect(life.failures).toEqual([]);
  }
});

test("a corrupt batch aborts the pass, is reported with its location, and is kept", async () => {
  const history = historyOf(10);
  const disk = new MemoryDisk();
  const life = new Incarnation(disk);
  const log = await openLog(await life.open(), SMALL);
  write(log, history);
  await synced(log);
  const [, second] = disk.names("data/t-0").filter((name) => name.endsWith(".log"));
  disk.damage(`data/t-0/${second}`, (bytes) => {
    bytes[100] = (bytes[100] ?? 0) ^ 1;
    return bytes;
  });
  const before = disk.file(`data/t-0/${second}`);
  const report = await compact(log);
  expect(report?.ended).toMatchObject({ reason: "damage", at: Number.parseInt(second ?? "", 10) });
  expect(disk.file(`data/t-0/${second}`).equals(before)).toBe(true);
  expect(life.failures).toEqual([]);
});

test("a full disk ends the pass, and the log continues", async () => {
  const history = historyOf(11);
  const disk = new MemoryDisk();
  const life = new Incarnation(disk);
  const log = await openLog(await life.open(), SMALL);
  write(log, history);
  await synced(log);
  await turns(200);
  disk.full = true;
  expect((await compact(log))?.ended?.reason).toBe("full");
  disk.full = false;
  expect(disk.names("data/t-0").filter((name) => /cleaned|swap/.test(name))).toEqual([]);
  expect((await compact(log))?.ended).toBeNull();
  checkContents(log, history, activeFrom(disk));
  expect([life.failures, life.halted]).toEqual([[], null]);
});

test("the active segment, recent records and unstable records are not compacted", async () => {
  const history = historyOf(12);
  const life = new Incarnation(new MemoryDisk());
  const log = await openLog(await life.open(), SMALL);
  write(log, history);
  await synced(log);
  await turns(200);
  const limits = { nowMs: NOW + history.end * 10, upTo: log.end, forgetBelow: log.end };
  const all = log.compaction.backlog(limits);
  expect(all).toMatchObject({ cleanBytes: 0, heldBy: "active", overdueMs: 0 });
  const half = Math.floor(history.end / 2);
  expect(log.compaction.backlog({ ...limits, upTo: half })).toMatchObject({ heldBy: "transaction or replica" });
  log.configure({ ...SETTINGS_SMALL, minCompactionLagMs: 5 * history.end });
  const young = log.compaction.backlog(limits);
  expect(young?.heldBy).toBe("min.compaction.lag.ms");
  expect(young?.dirtyBytes).toBeLessThan(all?.dirtyBytes ?? 0);
  const report = await compact(log, limits);
  expect(report?.indexedTo).toBeLessThan(history.end * 0.7);
  log.configure({ ...SETTINGS_SMALL, maxCompactionLagMs: 1000 });
  expect(log.compaction.backlog({ ...limits, nowMs: NOW + DAY })?.overdueMs).toBeGreaterThan(DAY / 2);
  log.configure({ ...SETTINGS_SMALL, cleanupCompact: false });
  expect(log.compaction.backlog(limits)).toBeNull();
});
