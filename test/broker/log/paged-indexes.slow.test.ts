/**
 * Indexes stay on disk: how much is read, on which thread, how much is cached, and the effect of a corrupt index file.
 */
import { describe, expect, test } from "vitest";
import { nodeCaches } from "../../../src/broker/log/directory/directory-services.js";
import type { LogSettings, PartitionLog, ReadPlan } from "../../../src/broker/log/partition-log.js";
import { readIntact } from "../../../src/broker/replication/leader/corrupt-batch-read-handling.js";
import type { Replica } from "../../../src/broker/replication/replica.js";
import { epoch, offset } from "../../../src/platform/base/branded-id-types.js";
import { override } from "../../../src/platform/base/method-override-proxy.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { MemoryDisk } from "./memory-disk.js";
import { append, headersOf, Incarnation, NOW, openLog, readAll, recordsOf, synced, turns } from "./world.js";

const KIB = 1024;
const DAY_MS = 86_400_000;
const FIRST = "data/t-0/00000000000000000000";
/** A segment has 1,000 batches of 88 bytes, and an index entry for each. */
const DENSE = { segmentBytes: 88_000, indexIntervalBytes: 0 };
const AS_LEADER = { epoch: epoch(1), nowMs: NOW, origin: "client" } as const;
const TOOLS = { keysMaxBytes: 1 << 27, pace: () => Promise.resolve(true) };

async function start(disk: MemoryDisk, settings: Partial<LogSettings> = {}, cacheBytes = 64 * KIB) {
  const life = new Incarnation(disk);
  const share = life.world.memoryBudget.shares["index-cache"];
  share.limitBytes = cacheBytes;
  const read = { indexBytes: 0, logBytes: 0, blocking: 0 };
  const open = life.view.open.bind(life.view);
  life.view.open = (path, options) => {
    const file = open(path, options);
    const count = (into: Uint8Array) => {
      if (path.endsWith("index")) read.indexBytes += into.length;
      if (path.endsWith(".log")) read.logBytes += into.length;
    };
    return override(file, {
      read: (at, into) => (count(into), file.read(at, into)),
      readAt: (at, into) => (count(into), (read.blocking += Number(/(index|log)$/.test(path))), file.readAt(at, into)),
    });
  };
  const caches = nodeCaches(life.world);
  const directory = await life.open({ caches });
  const log = await openLog(directory, { ...DENSE, ...settings });
  const stop = async () => {
    await log.close();
    await directory.close(-1n);
    life.kill();
  };
  return { life, log, share, read, caches, stop };
}

async function fill(log: PartitionLog, count: number, timeOf = (i: number) => NOW + i) {
  for (let i = 0; i < count; i++) {
    append(log, { timestamp: timeOf(i) });
    if (i % 50 === 49 || i === count - 1) await synced(log);
  }
}

async function stored(count: number, timeOf?: (i: number) => number) {
  const disk = new MemoryDisk();
  const { log, stop } = await start(disk);
  await fill(log, count, timeOf);
  await stop();
  return disk;
}

const planOf = (log: PartitionLog, from: number) =>
  log.plan(offset(from), { maxBytes: 880, upTo: log.end, wholeFirstBatch: true, defersCold: true });

async function fetch(log: PartitionLog, from: number, plan = planOf(log, from)) {
  const read = (exact: ReadPlan) => log.read(exact);
  const lent = await (plan.deferred?.(read) ?? read(plan));
  return lent && headersOf(Buffer.concat(lent.parts)).map(({ base }) => base);
}

const tenFrom = (from: number) => Array.from({ length: 10 }, (_, i) => from + i);

test("a start, a retention check and a search by time read a fraction of the indexes, off the event loop", async () => {
  const { log, read } = await start(await stored(5_500), { retentionMs: DAY_MS });
  await log.maintain({ nowMs: NOW, upTo: log.end });
  expect(read.indexBytes).toBeLessThan(KIB);
  expect((await log.timestamps.find(NOW + 4_500, log.end))?.offset).toBe(4_500);
  expect(read.indexBytes).toBeLessThan(5 * KIB); // of 110 KiB in total
  expect(read.blocking).toBe(0);
});

test.each([1, 4 * KIB, 64 * KIB])(
  "lagging consumers of five segments stay within a cache of %i bytes",
  async (bytes) => {
    const { log, read, share, stop } = await start(await stored(5_500), {}, bytes);
    for (let at = 0; at < 1_000; at += 10)
      for (let from = at; from < 5_000; from += 1_000) expect(await fetch(log, from)).toEqual(tenFrom(from));
    expect(read.blocking).toBe(0);
    expect(read.indexBytes / 500).toBeLessThan(200); // per fetch
    expect(share.peakBytes).toBeLessThanOrEqual(bytes);
    await stop();
    expect(share.usedBytes).toBe(0);
  },
);

test("the unsaved entries of two log directories share one limit without any checkpoint", async () => {
  const large = { ...DENSE, segmentBytes: 1 << 30 };
  const { log, life, caches, share } = await start(new MemoryDisk(), large, 16 * KIB);
  const other = await openLog(await life.open({ path: "other", caches }), large);
  await Promise.all([fill(log, 3_000), fill(other, 3_000)]);
  expect(share.peakBytes).toBeGreaterThan(0);
  expect(share.peakBytes).toBeLessThanOrEqual(16 * KIB);
  expect(await fetch(other, 1_234)).toEqual(tenFrom(1_234));
});

test("records become cold once the node's traffic has displaced them", async () => {
  const { log, caches } = await start(new MemoryDisk());
  await fill(log, 200);
  const isHot = (from: number) => planOf(log, from).ranges[0]?.hot === true;
  expect([0, 199].map(isHot)).toEqual([true, true]);
  caches.cacheTraffic.bytes += 2 ** 30;
  await fill(log, 1);
  expect([0, 199, 200].map(isHot)).toEqual([false, false, true]);
});

test("a deferred read survives retention of other segments, and ends with a truncation", async () => {
  const { log } = await start(await stored(2_500));
  const [read] = await Promise.all([fetch(log, 1_500), log.deleteBelow(offset(1_000))]);
  expect(read).toEqual(tenFrom(1_500));
  const plan = planOf(log, 1_500);
  await log.truncateTo(offset(1_505));
  for (let i = 0; i < 200; i++) append(log, { valueBytes: 33 });
  await synced(log);
  expect(await fetch(log, 1_500, plan)).toBeNull();
  expect((await fetch(log, 1_510))?.[0]).toBe(1_510);
});

test("a cold read that a truncation interrupts is an error, since an empty result would look like an offset gap", async () => {
  const { log, life } = await start(await stored(500));
  const plan = planOf(log, 100);
  await log.truncateTo(offset(400));
  const read = readIntact(life.world, { log } as Replica, plan, { from: offset(100) });
  expect(await read).toBe("NOT_LEADER_OR_FOLLOWER");
});

test("a read of tiny segments opens a limited number of them", async () => {
  const { log } = await start(new MemoryDisk(), { segmentBytes: 100 });
  await fill(log, 150);
  const plan = log.plan(offset(0), { maxBytes: 1 << 20, upTo: log.end, wholeFirstBatch: true });
  expect([plan.ranges.length, plan.next, plan.full]).toEqual([64, 64, true]);
});

test("a sequential reader needs no header scan, until the log is truncated", async () => {
  const { log } = await start(await stored(500), {}, 1 << 23);
  const roughPlan = (from: number) =>
    log.plan(offset(from), { maxBytes: 880, upTo: log.end, wholeFirstBatch: true, roughNext: true, defersCold: true });
  await fetch(log, 100, roughPlan(100));
  expect(roughPlan(110).ranges).toMatchObject([{ position: 110 * 88, hot: false }]);
  expect(await fetch(log, 110, roughPlan(110))).toEqual(tenFrom(110));
  await log.truncateTo(offset(115));
  for (let i = 0; i < 200; i++) append(log, { valueBytes: 33 });
  await synced(log);
  expect((await fetch(log, 120, roughPlan(120)))?.[0]).toBe(120);
});

test("one retention check deletes all expired segments, a limited number at a time", async () => {
  const disk = await stored(1_050, () => -1); // without timestamps, empty indexes are valid
  const batches = disk.file(`${FIRST}.log`);
  for (let base = 0; base < 1_000; base++) {
    const path = `data/t-0/${String(base).padStart(20, "0")}`;
    disk.put(`${path}.log`, batches.subarray(base * 88, (base + 1) * 88));
    for (const suffix of ["index", "timeindex"]) disk.put(`${path}.${suffix}`, Buffer.alloc(0));
  }
  const { log, life } = await start(disk, { retentionMs: DAY_MS });
  await log.maintain({ nowMs: NOW + 2 * DAY_MS, upTo: log.end });
  expect(life.lines.filter((line) => "limit" in line).map((line) => line["segments"])).toEqual([1_000, 1]);
});

const FAULTS: Record<string, ((bytes: Buffer) => Buffer) | null> = {
  missing: null,
  empty: () => Buffer.alloc(0),
  "torn within an entry": (bytes) => bytes.subarray(0, 2_405),
  "torn between entries": (bytes) => bytes.subarray(0, 2_400),
  preallocated: (bytes) => Buffer.concat([bytes, Buffer.alloc(24_000)]),
  "zeroed in the middle": (bytes) => bytes.fill(0, 1_200, 3_600),
  overwritten: (bytes) => bytes.fill("garbage"),
};

describe.each(["index", "timeindex"])("a .%s file", (suffix) => {
  test.each(Object.entries(FAULTS))("that is %s causes no wrong read, search or deletion", async (_, fault) => {
    const disk = await stored(1_500);
    for (const name of disk.names("data/t-0").filter((one) => one.endsWith(`.${suffix}`)))
      if (fault === null) disk.remove(`data/t-0/${name}`);
      else disk.damage(`data/t-0/${name}`, fault);
    const { log, read, share, stop } = await start(disk, { retentionMs: DAY_MS });
    await log.maintain({ nowMs: NOW + DAY_MS + 999, upTo: log.end });
    expect(log.start).toBe(0);
    for (let at = 1; at < 1_490; at += 71) {
      expect(await fetch(log, at)).toEqual(tenFrom(at));
      expect((await log.timestamps.find(NOW + at, log.end))?.offset).toBe(at);
    }
    await log.maintain({ nowMs: NOW + DAY_MS + 1_000, upTo: log.end });
    await stop();
    expect([log.start, read.blocking, share.usedBytes]).toEqual([1_000, 0, 0]);
  });

  test("that is missing is written again by the first read", async () => {
    const disk = await stored(1_500);
    const original = Buffer.from(disk.file(`${FIRST}.${suffix}`));
    disk.remove(`${FIRST}.${suffix}`);
    await fetch((await start(disk)).log, 500);
    expect(disk.file(`${FIRST}.${suffix}`).equals(original)).toBe(true);
  });
});

test("retention keeps a young record among old ones whose time index entry is lost", async () => {
  const disk = await stored(1_500, (i) => (i === 900 ? NOW : NOW - 2 * DAY_MS));
  disk.damage(`${FIRST}.timeindex`, (bytes) => bytes.subarray(0, 12));
  const { log } = await start(disk, { retentionMs: DAY_MS });
  await log.maintain({ nowMs: NOW, upTo: log.end });
  expect(log.start).toBe(0);
});

test.each(["nothing", "a restart", "a roll and a restart", "a truncation"])(
  "retention keeps a young record whose lost time index entry is followed by new entries and %s",
  async (then) => {
    const settings = { retentionMs: DAY_MS };
    const disk = await stored(900, (i) => (i === 850 ? NOW + DAY_MS : NOW + Math.min(i, 9)));
    disk.damage(`${FIRST}.timeindex`, (bytes) => bytes.subarray(0, -12));
    const first = await start(disk, settings);
    await fill(first.log, 20, (i) => NOW + 100 + i);
    if (then.includes("truncation")) await first.log.truncateTo(offset(910));
    if (then.includes("roll")) await first.log.closeSegment();
    if (then.includes("restart")) await first.stop();
    const { log } = then.includes("restart") ? await start(disk, settings) : first;
    await log.maintain({ nowMs: NOW + 2 * DAY_MS, upTo: log.end });
    expect(log.start).toBe(0);
    expect((await log.timestamps.find(NOW + 50, log.end))?.offset).toBe(850);
    await log.maintain({ nowMs: NOW + 2 * DAY_MS + 1, upTo: log.end });
    expect(log.start).toBe(log.end);
  },
);

test("retention keeps a young record that the time index omits, in a file younger than retention.ms", async () => {
  const disk = await stored(1_500, (i) => NOW - 2 * DAY_MS + i);
  const young = await stored(1_500, (i) => (i === 500 ? NOW : NOW - 2 * DAY_MS + i));
  young.damage(`${FIRST}.timeindex`, () => Buffer.from(disk.file(`${FIRST}.timeindex`)));
  const { log } = await start(young, { retentionMs: DAY_MS });
  await log.maintain({ nowMs: NOW, upTo: log.end });
  expect(log.start).toBe(0);
});

test("retention reads few batches of a segment whose timestamps rise", async () => {
  const { log, read } = await start(await stored(3_000), { retentionMs: DAY_MS });
  read.logBytes = 0;
  await log.maintain({ nowMs: NOW + 2 * DAY_MS, upTo: log.end });
  expect(log.start).toBe(3_000);
  expect(read.logBytes).toBeLessThan(KIB); // of 258 KiB in total
});

test.each([0, 365])("segment.ms of 30 days counts across a restart, with timestamps %i days ahead", async (days) => {
  const { log } = await start(await stored(3, () => NOW + days * DAY_MS), { segmentMs: 30 * DAY_MS });
  await log.maintain({ nowMs: NOW + 30 * DAY_MS, upTo: log.end });
  expect(log.segments).toHaveLength(1);
  await log.maintain({ nowMs: NOW + 30 * DAY_MS + 1, upTo: log.end });
  expect(log.segments).toHaveLength(2);
});

describe("aborted transactions", () => {
  async function abortMany(log: PartitionLog) {
    for (let sequence = 0; sequence < 1_500; sequence++) {
      const who = { producerId: 1n, producerEpoch: 0, epochRises: false };
      const records = [{ key: Buffer.from("k"), value: Buffer.from("aborted"), timestamp: NOW }];
      const batch = buildBatch(records, { producer: { id: 1n, epoch: 0, sequence }, transactional: true });
      log.appendAsLeader(batch, { ...AS_LEADER, guard: log.producers.beginVerification(who) });
      log.appendEnd({ ...who, commit: false, coordinatorEpoch: 0 }, AS_LEADER);
      if (sequence % 50 === 49) await synced(log);
    }
  }
  const abortedIn = (log: PartitionLog, from: number, upTo: number) =>
    log.producers.abortedIn(offset(from), offset(upTo)).map(({ firstOffset }) => firstOffset);

  test.each(["clean stop", "crash"])("are read from their files, before and after a %s", async (end) => {
    const disk = new MemoryDisk();
    const first = await start(disk);
    await abortMany(first.log);
    expect(abortedIn(first.log, 0, 3_000)).toHaveLength(1_500);
    if (end === "crash") first.life.kill();
    else await first.stop();
    const { log, read, share, stop } = await start(disk);
    read.indexBytes = 0;
    expect(abortedIn(log, 701, 705)).toEqual([700, 702, 704]);
    expect(read.indexBytes).toBe(2 * 16 * 34); // two blocks
    await log.truncateTo(offset(703));
    expect(abortedIn(log, 0, 703)).toHaveLength(351);
    await stop();
    expect(Math.max(first.share.peakBytes, share.peakBytes)).toBeLessThanOrEqual(64 * KIB);
    expect(share.usedBytes).toBe(0);
  });

  test("are all found at every moment of a compaction", async () => {
    const { log } = await start(new MemoryDisk(), { cleanupCompact: true });
    await abortMany(log);
    const pass = log.compaction.run({ nowMs: NOW, upTo: log.end, forgetBelow: log.end }, TOOLS);
    while ((await Promise.race([pass, turns(1)])) === undefined) expect(abortedIn(log, 0, 3_000)).toHaveLength(1_500);
    expect(await pass).toMatchObject({ ended: null, segmentsAfter: 2 });
  });

  test("are rebuilt if their file has changed since the start", async () => {
    const disk = new MemoryDisk();
    const { log, life } = await start(disk);
    await abortMany(log);
    disk.damage(`${FIRST}.txnindex`, (bytes) => bytes.fill(2, 9, 10));
    expect(() => abortedIn(log, 0, 2)).toThrow("txnindex is corrupt");
    await log.repair.replay();
    expect(abortedIn(log, 0, 2)).toEqual([0]);
    disk.damage(`${FIRST}.txnindex`, (bytes) => bytes.fill(2, 9, 10));
    life.kill();
    expect((await start(disk)).log.producers.abortedIn(offset(0), offset(2))).toMatchObject([{ producerId: 1n }]);
  });
});

test("compaction takes several passes for more keys than fit its memory budget", async () => {
  const { log, life } = await start(new MemoryDisk(), { cleanupCompact: true });
  const share = life.world.memoryBudget.shares.compaction;
  share.limitBytes = 64 * KIB;
  for (let i = 0; i < 10; i++) {
    const keys = Array.from({ length: 1_000 }, (_, j) => Buffer.from(`${i % 5}-${j}`));
    log.appendAsLeader(buildBatch(keys.map((key) => ({ key, value: key, timestamp: NOW }))), AS_LEADER);
  }
  await log.closeSegment();
  let passes = 0;
  while ((await log.compaction.run({ nowMs: NOW, upTo: log.end, forgetBelow: log.end }, TOOLS)) !== null) passes++;
  expect(passes).toBeGreaterThan(3);
  expect(share.peakBytes).toBeLessThanOrEqual(64 * KIB);
  expect([recordsOf(readAll(log)).length, share.usedBytes]).toEqual([5_000, 0]);
});
