import { describe, expect, test } from "vitest";
import { epoch, offset } from "../../../src/platform/base/branded-id-types.js";
import type { LogDirectory } from "../../../src/broker/log/directory/log-directory.js";
import type { LogSettings, PartitionLog } from "../../../src/broker/log/partition-log.js";
import { splitBatches } from "../../../src/protocol/records/batch.js";
import { MemoryDisk } from "./memory-disk.js";
import {
  Incarnation,
  NOW,
  append,
  batch,
  drawsFrom,
  headersOf,
  openLog,
  readAll,
  synced,
  turns,
  until,
  written,
} from "./world.js";

const LOG = "data/t-0/00000000000000000000.log";

async function prepared(count: number, settings: Partial<LogSettings> = {}) {
  const disk = new MemoryDisk();
  const life = new Incarnation(disk);
  const directory = await life.open();
  const log = await openLog(directory, settings);
  for (let i = 0; i < count; i++) append(log, { count: 2, fill: String.fromCharCode(97 + (i % 26)) });
  await synced(log);
  return { disk, life, directory, log, bytes: readAll(log) };
}

async function reopened(
  disk: MemoryDisk,
  settings: Partial<LogSettings> = {},
  durable = true,
): Promise<{ readonly log: PartitionLog; readonly life: Incarnation; readonly directory: LogDirectory }> {
  const life = new Incarnation(disk);
  const directory = await life.open();
  return { log: await openLog(directory, settings, { durable }), life, directory };
}

describe("a torn tail and corruption", () => {
  test("a last batch that is torn at any byte is truncated", async () => {
    const { disk, life, bytes } = await prepared(4);
    life.kill();
    const last = bytes.length - bytes.length / 4;
    for (let length = last; length < bytes.length; length++) {
      disk.damage(LOG, () => Buffer.from(bytes.subarray(0, length)));
      const { log, life: next } = await reopened(disk);
      expect(log.end).toBe(6);
      expect(log.recovery).toEqual({ clean: false, cutBytes: length - last, lostBelowDurable: false, damagedAt: null });
      expect(disk.file(LOG).length).toBe(last);
      next.kill();
    }
  });

  test("a last batch with any byte wrong is reported, and truncated unless its checksum is right", async () => {
    const { disk, life, bytes } = await prepared(3);
    life.kill();
    const last = (bytes.length / 3) * 2;
    for (let at = last; at < bytes.length; at++) {
      const changed = Buffer.from(bytes);
      changed[at] = (changed[at] ?? 0) ^ 0x40;
      disk.damage(LOG, () => changed);
      const { log, life: next } = await reopened(disk);
      const isWhole = at < last + 17;
      const inEpoch = at >= last + 12 && at < last + 16;
      if (inEpoch) expect(log.end).toBe(6);
      else expect([Number(log.end), log.recovery.damagedAt], `byte ${at - last}`).toEqual(isWhole ? [6, 4] : [4, 4]);
      next.kill();
    }
  });

  test("a bad batch before a valid batch is corruption: it is kept, and reported at each start until it is removed", async () => {
    const { disk, life, bytes } = await prepared(4);
    life.kill();
    const size = bytes.length / 4;
    const changed = Buffer.from(bytes);
    changed[size + 70] = (changed[size + 70] ?? 0) ^ 1;
    disk.damage(LOG, () => changed);
    const { log, life: second } = await reopened(disk);
    expect([log.end, log.intact.end]).toEqual([8, 2]);
    expect(log.recovery).toMatchObject({ damagedAt: 2, lostBelowDurable: true, cutBytes: 0 });
    expect(disk.file(LOG).equals(changed)).toBe(true);
    second.kill();
    const { log: third, life: last } = await reopened(disk);
    expect(third.recovery).toMatchObject({ damagedAt: 2, lostBelowDurable: true });

    await third.truncateTo(third.intact.end); // as a follower does if its leader has the batch
    expect(disk.file(LOG).equals(changed.subarray(0, size))).toBe(true);
    expect(disk.names("data/t-0").filter((name) => name.includes("damaged"))).toEqual([]);
    third.forgetLoss();
    await third.saveForCheckpoint(); // queued after it
    last.kill();
    expect((await reopened(disk)).log.recovery).toMatchObject({ damagedAt: null, lostBelowDurable: false });
  });

  test("after a power loss, a bad batch before a valid batch counts as a torn group commit: truncated, with a copy kept", async () => {
    const { disk, life, bytes } = await prepared(4);
    life.kill();
    disk.powerLoss(drawsFrom(1));
    const size = bytes.length / 4;
    const torn = Buffer.from(bytes).fill(0, size * 2, size * 3);
    disk.damage(LOG, () => torn);
    const { log } = await reopened(disk);
    expect([log.end, log.intact.end]).toEqual([4, 4]);
    expect(log.recovery).toMatchObject({ damagedAt: 4, lostBelowDurable: true, cutBytes: size * 2 });
    expect(disk.file("data/t-0/00000000000000000004.damaged").equals(torn.subarray(size * 2))).toBe(true);
  });

  test("corruption in an older segment keeps the later segments, until a truncation deletes them", async () => {
    const { disk, life } = await prepared(20, { segmentBytes: 500 });
    life.kill();
    const [first, ...later] = disk.names("data/t-0").filter((name) => name.endsWith(".log"));
    disk.damage(`data/t-0/${first}`, (content) => content.subarray(0, content.length - 3));
    const { log } = await reopened(disk, { segmentBytes: 500 });
    expect([log.end, log.inspect().segments]).toEqual([40, later.length + 1]);
    expect(log.recovery.damagedAt).toBe(Number(log.intact.end));
    expect(disk.names("data/t-0").filter((name) => name.includes("damaged"))).toEqual([]);
    await log.truncateTo(log.intact.end);
    expect([log.end, log.inspect().segments]).toEqual([log.recovery.damagedAt, 1]);
    expect(disk.names("data/t-0").filter((name) => /\.log|damaged/.test(name))).toEqual([first]);
  });

  test.each(["all of it", "its last batch"])(
    "an older segment that has lost %s is corrupt there, and no read skips the hole",
    async (lost) => {
      const { disk, life, directory } = await prepared(20, { segmentBytes: 500 });
      // after a checkpoint, recovery would not scan this segment
      if (lost === "all of it") await directory.checkpoint();
      life.kill();
      const [, second = "", third = ""] = disk.names("data/t-0").filter((name) => name.endsWith(".log"));
      const whole = disk.file(`data/t-0/${second}`);
      const last = splitBatches(whole).spans.at(-1)?.position ?? 0;
      disk.damage(`data/t-0/${second}`, (content) => content.subarray(0, lost === "all of it" ? 0 : last));
      for (let starts = 0; starts < 2; starts++) {
        const { log, life: next } = await reopened(disk, { segmentBytes: 500 });
        const from = lost === "all of it" ? Number.parseInt(second, 10) : (headersOf(whole).at(-1)?.base ?? -1);
        expect([log.end, log.recovery.damagedAt, log.inspect().corruptRanges]).toEqual([
          40,
          from,
          [{ base: from, next: Number.parseInt(third, 10) }],
        ]);
        expect(() => log.plan(offset(from), { maxBytes: 1, upTo: log.end, wholeFirstBatch: true })).toThrow(
          "is corrupt from offset",
        );
        next.kill();
      }
    },
  );

  test("a bad last batch below the recovery point is corruption, although no batch follows", async () => {
    const { disk, life, directory, bytes } = await prepared(3);
    await directory.checkpoint();
    life.kill();
    disk.damage(LOG, () => Buffer.from(bytes.subarray(0, bytes.length - 10)));
    const { log } = await reopened(disk);
    expect(log.recovery).toMatchObject({ damagedAt: 4, lostBelowDurable: true, cutBytes: 0 });
    expect([log.intact.end, append(log)]).toEqual([4, 6]); // the corrupt batch's offsets are not reused
  });

  test("recovery reads only from the checkpoint, and does not detect corruption far below it", async () => {
    const { disk, life, directory, log } = await prepared(0, { segmentBytes: 8 << 20 });
    for (let i = 0; i < 300; i++) append(log, { valueBytes: 500, count: 10 });
    await synced(log);
    await directory.checkpoint(); // saves a snapshot
    append(log);
    await synced(log);
    await directory.checkpoint();
    life.kill();
    disk.damage(LOG, (content) => {
      content[10_000] = (content[10_000] ?? 0) ^ 1;
      return content;
    });
    const { log: next, life: second } = await reopened(disk, { segmentBytes: 8 << 20 });
    expect([next.end, next.recovery.damagedAt]).toEqual([3001, null]);

    // The corrupt batch is never served, and a later startup reports it once it has been detected.
    const plan = (from: number, maxBytes: number) =>
      next.plan(offset(from), { maxBytes, upTo: next.writtenEnd, wholeFirstBatch: true });
    for (const [from, maxBytes, says] of [
      [0, 1 << 20, "a corrupt batch at 10"],
      [15, 1, "a corrupt batch"],
    ] as const) {
      expect(() => next.readNow(plan(from, maxBytes))).toThrow(says);
      await expect(next.read(plan(from, maxBytes))).rejects.toThrow(says);
    }
    for (const [from, maxBytes] of [
      [0, 1],
      [20, 8 << 20],
    ] as const)
      next.readNow(plan(from, maxBytes)).release();
    await next.markCorrupt(offset(10));
    second.kill();
    const { log: repaired, life: third } = await reopened(disk, { segmentBytes: 8 << 20 });
    expect([repaired.end, repaired.intact.end, repaired.recovery]).toMatchObject([
      3001,
      10,
      { damagedAt: 10, lostBelowDurable: true },
    ]);
    third.kill();
  });
});

describe("restarts", () => {
  test("a clean shutdown marker is used once, has the broker epoch, and avoids a scan", async () => {
    const { disk, life, directory, log } = await prepared(10, { segmentBytes: 500 });
    log.beginEpoch(epoch(4));
    append(log, {}, 4);
    await log.close();
    await directory.close(42n);
    life.kill();
    const second = await reopened(disk, { segmentBytes: 500 });
    expect([second.directory.cleanShutdown, second.directory.previousBrokerEpoch, second.log.recovery.clean]).toEqual([
      true,
      42n,
      true,
    ]);
    expect([second.log.end, second.log.durableEnd, second.log.lastEpoch]).toEqual([21, 21, 4]);
    expect(disk.names("data")).not.toContain(".kafka_cleanshutdown");
    second.life.kill();
    const third = await reopened(disk, { segmentBytes: 500 });
    expect([third.directory.cleanShutdown, third.log.recovery.clean, third.log.end]).toEqual([false, false, 21]);
  });

  test("a clean shutdown marker that contradicts the log is detected", async () => {
    const { disk, life, directory, log } = await prepared(5);
    await log.close();
    await directory.close(1n);
    life.kill();
    disk.damage(LOG, (content) => content.subarray(0, content.length - 1));
    const { log: next } = await reopened(disk);
    expect(next.recovery).toMatchObject({ clean: false, lostBelowDurable: true, damagedAt: 8 });
  });

  test("a non-durable topic reports a loss after a host crash, but not after a process kill", async () => {
    const { disk, life } = await prepared(2);
    life.kill();
    const second = await reopened(disk, {}, false);
    expect(second.log.recovery.lostBelowDurable).toBe(false);
    second.life.kill();
    disk.powerLoss(drawsFrom(1));
    expect((await reopened(disk, {}, false)).log.recovery.lostBelowDurable).toBe(true);
  });

  test("a start that is interrupted before it opens a log does not hide a power loss from the next start", async () => {
    for (const stops of [false, true]) {
      const { disk, life } = await prepared(2);
      life.kill();
      disk.powerLoss(drawsFrom(1));
      const short = new Incarnation(disk);
      const directory = await short.open();
      if (stops) await directory.close(7n);
      short.kill();
      const next = await reopened(disk, {}, false);
      expect([next.directory.cleanShutdown, next.log.recovery.lostBelowDurable]).toEqual([false, true]);
      next.life.kill();
      // the loss has not been reported to the replica yet
      expect((await reopened(disk, {}, false)).log.recovery.lostBelowDurable).toBe(true);
    }
  });

  test("a shutdown before a log was opened does not count as a sync of that log", async () => {
    const { disk, life, log } = await prepared(2);
    append(log);
    await written(log);
    life.kill();
    const short = new Incarnation(disk);
    await (await short.open()).close(7n);
    short.kill();
    const next = await reopened(disk);
    expect([next.log.end, next.log.durableEnd]).toEqual([5, 5]);
    next.life.kill();
    disk.powerLoss(() => 0);
    expect((await reopened(disk)).log.end).toBe(5);
  });

  test("a missing partition directory is reported as a loss", async () => {
    const { disk, life, directory } = await prepared(2);
    await directory.checkpoint();
    life.kill();
    disk.folder("data").entries.delete("t-0");
    expect((await reopened(disk)).log.recovery.lostBelowDurable).toBe(true);
  });

  /** Seven records are on disk, and a checkpoint covers six of them. The eighth record is lost in a failed sync. */
  async function syncFailed(): Promise<MemoryDisk> {
    const { disk, life, directory, log } = await prepared(3);
    await directory.checkpoint();
    append(log);
    await synced(log);
    append(log);
    disk.failSyncs = true;
    log.requestSync();
    await until(() => life.halted !== null);
    expect(life.halted).toMatch(/fdatasync failed/);
    expect(log.durableEnd).toBe(7);
    disk.failSyncs = false;
    return disk;
  }

  test("a failed sync halts the node, and the next start discards the unsynced, unacknowledged data", async () => {
    const disk = await syncFailed();
    const second = await reopened(disk);
    expect([second.log.end, second.log.recovery.lostBelowDurable]).toEqual([7, false]);
    second.life.kill();
    expect((await reopened(disk)).log.end).toBe(7);
  });

  test("if the synced offset is unknown after a failed sync, all readable data is rewritten and kept", async () => {
    const disk = await syncFailed();
    disk.damage("data/sync-failed", () => Buffer.alloc(0));
    const second = await reopened(disk);
    expect([second.log.end, second.log.recovery.lostBelowDurable]).toEqual([8, false]);
    second.life.kill();
    disk.powerLoss(() => 0);
    expect((await reopened(disk)).log.end).toBe(8);
  });

  test("a non-durable topic keeps its unsynced records after a failed sync", async () => {
    const disk = await syncFailed();
    const { log } = await reopened(disk, {}, false);
    // Recovery cannot tell this log from the one in the next test.
    expect([log.end, log.recovery.lostBelowDurable]).toEqual([8, true]);
  });

  test("a non-durable topic reports a loss if its failed disk was remounted without a reboot", async () => {
    const disk = await syncFailed();
    disk.damage(LOG, () => disk.afterPowerLoss("nothing").file(LOG));
    const { log } = await reopened(disk, {}, false);
    expect(log.end).toBeLessThan(8);
    expect(log.recovery.lostBelowDurable).toBe(true);
  });

  test("unreadable data after a failed sync is reported as a loss until the replica has a role", async () => {
    const disk = await syncFailed();
    disk.damage("data/sync-failed", () => Buffer.alloc(0));
    disk.damage(LOG, (content) => content.subarray(0, content.length - 1));
    const second = await reopened(disk);
    expect([second.log.end, second.log.recovery.lostBelowDurable]).toEqual([7, true]);
    second.life.kill();
    const third = await reopened(disk);
    expect([third.log.end, third.log.recovery.lostBelowDurable]).toEqual([7, true]);
    third.log.forgetLoss();
    await third.log.saveForCheckpoint(); // queued after it
    third.life.kill();
    const fourth = await reopened(disk);
    expect([fourth.log.end, fourth.log.recovery.lostBelowDurable]).toEqual([7, false]);
  });

  test("a sync that fails before a log was opened loses no data of that log", async () => {
    const { disk, life, directory } = await prepared(3);
    const other = await openLog(directory, {}, { partition: 1 });
    append(other);
    await synced(other); // acknowledged, and above any checkpoint
    life.kill();
    const second = new Incarnation(disk);
    const log = await openLog(await second.open());
    append(log);
    disk.failSyncs = true;
    log.requestSync();
    await until(() => second.halted !== null);
    disk.failSyncs = false;
    const third = new Incarnation(disk);
    const unopened = await openLog(await third.open(), {}, { partition: 1 });
    expect([unopened.end, unopened.recovery.lostBelowDurable]).toEqual([1, false]);
  });

  test("a failed sync at startup marks all logs, so the next start rewrites their unsynced data", async () => {
    const { disk, life, directory, log } = await prepared(3);
    const other = await openLog(directory, {}, { partition: 1 });
    for (const one of [log, other]) append(one);
    await until(() => log.writtenEnd === 7 && other.writtenEnd === 1);
    life.kill();
    const second = new Incarnation(disk);
    const failing = await second.open();
    disk.failSyncs = true;
    await expect(openLog(failing)).rejects.toThrow("EIO");
    second.kill();
    disk.failSyncs = false;
    disk.forgetUnsynced(LOG.replace("t-0", "t-1")); // this file's sync was in flight, and failed unnoticed
    const third = await reopened(disk);
    expect([third.log.end, (await openLog(third.directory, {}, { partition: 1 })).end]).toEqual([7, 1]);
    third.life.kill();
    disk.powerLoss(() => 0);
    const fourth = await reopened(disk);
    expect([fourth.log.end, (await openLog(fourth.directory, {}, { partition: 1 })).end]).toEqual([7, 1]);
  });

  test.each(["sync", "write"])(
    "a failed %s of any other file of a running node marks all logs for rewriting",
    async (call) => {
      const { disk, life, directory, log } = await prepared(3);
      append(log);
      await until(() => log.writtenEnd === 7);
      const index = directory.disk.open(LOG.replace(".log", ".index"), { create: true });
      [disk.failSyncs, disk.failWrites] = [call === "sync", call === "write"];
      const failing = async () => (call === "sync" ? index.sync() : index.writeAt(0, [Buffer.alloc(8)]));
      await expect(failing()).rejects.toThrow("EIO");
      life.kill();
      disk.failSyncs = disk.failWrites = false;
      disk.forgetUnsynced(LOG); // this file's sync was in flight, and failed unnoticed
      const second = await reopened(disk);
      expect(second.log.durableEnd).toBe(7);
      second.life.kill();
      disk.powerLoss(() => 0);
      expect((await reopened(disk)).log.end).toBe(7);
    },
  );

  test("a producer whose batches were all deleted is known after a crash, whatever the recovery point", async () => {
    const { disk, life, directory, log } = await prepared(1);
    await directory.checkpoint();
    append(log, { producer: { id: 7n, epoch: 0, sequence: 0 } });
    await synced(log);
    const point = Buffer.from(disk.file("data/recovery-point-offset-checkpoint"));
    await log.closeSegment();
    await log.deleteBelow(log.end);
    life.kill();
    disk.damage("data/recovery-point-offset-checkpoint", () => point);
    const { log: again } = await reopened(disk);
    expect([again.start, again.end, again.parts.state.producers.size]).toEqual([3, 3, 1]);
  });

  test("a failed sync loses no synced data of the other logs on the disk", async () => {
    const { disk, life, directory, log } = await prepared(3);
    const other = await openLog(directory, {}, { partition: 1 });
    append(other);
    await synced(other);
    append(log);
    disk.failSyncs = true;
    log.requestSync();
    await until(() => life.halted !== null);
    disk.failSyncs = false;
    const next = new Incarnation(disk);
    const reopenedOther = await openLog(await next.open(), {}, { partition: 1 });
    expect([reopenedOther.end, reopenedOther.recovery]).toEqual([
      1,
      { clean: false, cutBytes: 0, lostBelowDurable: false, damagedAt: null },
    ]);
  });
});

/** The accepted batches, and the offset up to which they must survive. */
class Model {
  batches: { readonly base: number; readonly last: number; readonly bytes: Buffer }[] = [];
  start = 0;
  /** The next sequence of each producer. A producer without an entry starts a new epoch. */
  sequences = new Map<bigint, number>();
  producerEpoch = 0;
  mayBeLost = false;

  bytesBetween(from: number, end: number): Buffer {
    return Buffer.concat(this.batches.filter((one) => one.last >= from && one.last < end).map((one) => one.bytes));
  }

  cut(end: number): void {
    this.batches = this.batches.filter((one) => one.last < end);
    this.sequences.clear();
    this.producerEpoch++;
  }
}

const CRASHY: Partial<LogSettings> = { segmentBytes: 900, indexIntervalBytes: 150, fileDeleteDelayMs: 10 };

describe("crashes", () => {
  test.each(Array.from({ length: Number(process.env["KONTIKI_LOG_SEEDS"] ?? 60) }, (_, i) => i + 1))(
    "durable records survive, the log is a prefix of the accepted batches, and derived files match it, seed %i",
    async (seed) => {
      const draw = drawsFrom(seed);
      const disk = new MemoryDisk();
      disk.syncTurns = draw;
      const model = new Model();
      let durable = 0;
      let kept = 0; // the offset that must survive unless the power fails
      for (let life = 0; life < 4; life++) {
        const incarnation = new Incarnation(disk);
        if (life > 0 && draw(3) === 0) {
          await crashWhileOpening(disk, draw);
          kept = durable;
          model.mayBeLost = true; // the process may have found corruption and crashed before reporting it
        }
        const directory = await incarnation.open();
        const log = await openLog(directory, CRASHY);
        checkRecovered(log, model, kept);
        model.cut(Number(log.end));
        const reached = await live(incarnation, directory, log, model, draw);
        expect(incarnation.failures).toEqual([]);
        expect(disk.violations).toEqual([]);
        const end = draw(4);
        if (end === 0) {
          await log.close();
          await directory.close(1n);
          durable = kept = Number(log.end);
          incarnation.kill();
          await compareRebuilt(disk, model);
          continue;
        }
        durable = reached();
        const writtenEnd = Number(log.writtenEnd);
        incarnation.kill();
        kept = end === 1 ? writtenEnd : durable;
        if (end !== 1) disk.powerLoss(draw);
      }
    },
  );
});

function checkRecovered(log: PartitionLog, model: Model, durable: number): void {
  expect(Number(log.end)).toBeGreaterThanOrEqual(durable);
  expect(log.durableEnd).toBe(log.end);
  expect(log.recovery.damagedAt ?? durable).toBeGreaterThanOrEqual(durable);
  if (log.recovery.damagedAt === null && !model.mayBeLost) expect(log.recovery.lostBelowDurable).toBe(false);
  model.mayBeLost ||= log.recovery.damagedAt !== null; // the loss is reported until `forgetLoss`
  expect(Number(log.start)).toBe(model.start);
  expect(headersOf(readAll(log))).toEqual(headersOf(model.bytesBetween(model.start, Number(log.end))));
  expect(readAll(log).equals(model.bytesBetween(model.start, Number(log.end)))).toBe(true);
}

async function crashWhileOpening(disk: MemoryDisk, draw: (end: number) => number): Promise<void> {
  const victim = new Incarnation(disk);
  void victim
    .open()
    .then((directory) => openLog(directory, CRASHY))
    .catch(() => undefined);
  await turns(draw(60));
  victim.kill();
  disk.powerLoss(draw);
}

/**
 * Runs random operations.
 * @returns a function that gives the offset that the log has guaranteed at the time of the crash
 */
async function live(
  life: Incarnation,
  directory: LogDirectory,
  log: PartitionLog,
  model: Model,
  draw: (end: number) => number,
): Promise<() => number> {
  let leaderEpoch = Math.max(1, Number(log.lastEpoch)) + draw(2);
  for (let step = 0; step < 60; step++) {
    const what = draw(20);
    if (what < 11) {
      const id = BigInt(draw(3));
      const count = 1 + draw(3);
      const sequence = model.sequences.get(id) ?? 0;
      const producer = id === 0n ? {} : { producer: { id, epoch: model.producerEpoch, sequence } };
      const bytes = batch({
        count,
        valueBytes: draw(120),
        fill: String.fromCharCode(97 + draw(26)),
        timestamp: NOW + draw(1000),
        ...producer,
      });
      const result = log.appendAsLeader(bytes, { epoch: epoch(leaderEpoch), nowMs: NOW, origin: "client" });
      if (!result.ok) throw new Error(result.message);
      expect(result.duplicate).toBe(false);
      model.batches.push({ base: result.base, last: result.last, bytes: Buffer.from(bytes) });
      model.sequences.set(id, sequence + count);
    } else if (what < 14) log.requestSync();
    else if (what < 17) await turns(draw(6));
    else if (what === 17) await directory.checkpoint();
    else if (what === 18 && draw(4) === 0) {
      const to = model.start + draw(Number(log.end) - model.start + 1);
      await log.truncateTo(offset(to));
      model.cut(Number(log.end));
      leaderEpoch++;
    } else if (what === 19 && draw(4) === 0) {
      const to = model.start + draw(Number(log.end) - model.start + 1);
      await log.raiseStart(offset(to));
      model.start = to;
    } else if (draw(3) === 0) {
      leaderEpoch++;
      log.beginEpoch(epoch(leaderEpoch));
    }
    if (draw(10) === 0) await life.pass(20);
  }
  return () => Number(log.durableEnd);
}

/** Opens the same log without its derived files and shuts it down cleanly. The rebuilt files must be identical. */
async function compareRebuilt(disk: MemoryDisk, model: Model): Promise<void> {
  const bare = new MemoryDisk();
  const wanted = new Map<string, Buffer>();
  for (const name of disk.names("data/t-0")) {
    const content = disk.file(`data/t-0/${name}`);
    if (/\.log$|metadata$/.test(name)) bare.put(`data/t-0/${name}`, content);
    else if (/index$|leader-epoch/.test(name)) wanted.set(name, content);
  }
  bare.put(
    "data/log-start-offset-checkpoint",
    disk.names("data").includes("log-start-offset-checkpoint")
      ? disk.file("data/log-start-offset-checkpoint")
      : Buffer.from("0\n0\n"),
  );
  const life = new Incarnation(bare);
  const directory = await life.open();
  const log = await openLog(directory, CRASHY);
  await log.close();
  await directory.close(1n);
  expect(Number(log.start)).toBe(model.start);
  for (const [name, content] of wanted) {
    // below the log start offset, awaiting deletion
    if (/index$/.test(name) && !bare.names("data/t-0").includes(name.replace(/\..*$/, ".log"))) continue;
    // the first epoch's batches were deleted when the log start offset rose
    if (name.startsWith("leader-epoch") && model.start > 0) continue;
    if (name.startsWith("leader-epoch")) {
      // An epoch without batches exists only in the checkpoint file, and cannot be rebuilt.
      const rebuilt = bare.file(`data/t-0/${name}`).toString().split("\n").slice(2, -2); // without the checksum
      for (const line of rebuilt) expect(content.toString().split("\n")).toContain(line);
    } else {
      expect(content.toString("hex"), name).toBe(bare.file(`data/t-0/${name}`).toString("hex"));
    }
  }
}

test("a follower's log is recovered like a leader's", async () => {
  const leader = (await prepared(12, { segmentBytes: 600 })).log;
  const disk = new MemoryDisk();
  const life = new Incarnation(disk);
  const log = await openLog(await life.open(), { segmentBytes: 600 });
  log.appendAsFollower(readAll(leader), { fetchEpoch: epoch(1), nowMs: NOW });
  await written(log);
  await synced(log);
  life.kill();
  disk.powerLoss(drawsFrom(3));
  const { log: next } = await reopened(disk, { segmentBytes: 600 });
  expect(headersOf(readAll(next)).length).toBe(12);
});
