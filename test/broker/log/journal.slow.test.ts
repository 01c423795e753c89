/** The journal of a log directory, on a simulated disk that loses or tears unsynced writes. */
import { afterEach, describe, expect, test } from "vitest";
import { epoch, nodeId, offset } from "../../../src/platform/base/branded-id-types.js";
import { override } from "../../../src/platform/base/method-override-proxy.js";
import { openLogDirectory } from "../../../src/broker/log/directory/log-directory.js";
import type { LogDirectoryOptions } from "../../../src/broker/log/directory/directory-services.js";
import { decodeJournal, HEAD_BYTES, type FoundJournal } from "../../../src/broker/log/journal/journal-format.js";
import { SPREAD } from "../../../src/broker/log/journal/journal-checkpoint.js";
import { grownMaxBytes } from "../../../src/broker/log/journal/sizing.js";
import type { LogSettings, PartitionLog } from "../../../src/broker/log/partition-log.js";
import { sizeAt, stampBase } from "../../../src/protocol/records/batch.js";
import type { Machine } from "../../../src/testing/sim-host/machine.js";
import type { SimWorld } from "../../../src/testing/sim-host/sim-world.js";
import { DiskFault, type DiskFile } from "../../../src/platform/world/disk.js";
import { never } from "../../../src/platform/world/halt-guard.js";
import type { Logger } from "../../../src/platform/world/logger.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";
import { batch, drawsFrom, NOW, openLog, readAll, recordsOf, SETTINGS, type BatchWish } from "./world.js";

const JOURNAL = "/data/kontiki-journal";
const SECOND = `${JOURNAL}-2`;
const ROOM = `${JOURNAL}-room`;
const JOURNAL_BYTES = 64 * 1024;
const segmentOf = (partition: number) => `/data/t-${partition}/${"0".repeat(20)}.log`;

let sim: LiveSimulation;
afterEach(() => sim.close());

function stage(seed = 1, settings: Partial<LogSettings> = {}, names?: "any") {
  sim = new LiveSimulation({ seed });
  const machine = sim.machine("n1", names === undefined ? {} : { disk: { names } });
  const boot = () => {
    machine.powerOn();
    return machine.start().world({ role: "broker" });
  };
  const open = async (count: number, options: Partial<LogDirectoryOptions> = {}, world = boot()) => {
    const owner = { path: "/data", nodeId: nodeId(1), clusterId: "c" };
    const directory = await openLogDirectory(world, { ...owner, journalBytes: () => JOURNAL_BYTES, ...options });
    const logs: PartitionLog[] = [];
    for (let partition = 0; partition < count; partition++)
      logs.push(await openLog(directory, settings, { partition }));
    return { world, directory, logs, journal: directory.services.journal };
  };
  const journalFile = () => Buffer.from(machine.disk.cached(JOURNAL) ?? []);
  /** Like `open`, but also returns the logged warnings and errors. */
  const start = async (count: number) => {
    const lines: object[] = [];
    const say = (fields: object, message: string) => void lines.push({ ...fields, message });
    const logger: Logger = { debug() {}, info() {}, warn: say, error: say, with: () => logger };
    return { ...(await open(count, {}, override(boot(), { logger }))), lines };
  };
  return { machine, boot, open, start, journalFile };
}

/** Appends like a produce request with `acks=all`, unless `awaitsSync` is false. */
function append(log: PartitionLog, wish: BatchWish = {}, awaitsSync = true): void {
  const result = log.appendAsLeader(batch(wish), { epoch: epoch(1), nowMs: NOW, origin: "client", awaitsSync });
  if (!result.ok) throw new Error(result.message);
}

/** Appends one batch to each log and waits for the syncs. */
async function round(logs: readonly PartitionLog[], valueBytes = 100): Promise<void> {
  for (const log of logs) {
    append(log, { valueBytes });
    log.requestSync();
  }
  await sim.until("all are synced", () => logs.every((log) => log.durableEnd === log.end));
}

/** Appends until the directory has a journal. */
async function warmUp(logs: readonly PartitionLog[]): Promise<void> {
  for (let i = 0; i < 16; i++) await round(logs);
  await sim.sleep(100);
  for (let i = 0; i < 3; i++) await round(logs);
}

function unsyncedBytes(machine: ReturnType<typeof stage>["machine"], log: PartitionLog): number {
  const path = `/data/${log.key}/${"0".repeat(20)}.log`;
  return log.bytes - (machine.disk.durable(path)?.length ?? 0);
}

function unwrittenBytes(machine: ReturnType<typeof stage>["machine"], log: PartitionLog): number {
  return log.bytes - (machine.disk.cached(segmentOf(log.partition))?.length ?? 0);
}

/** Wraps a World so that syncs hang for the files that `hangs` selects at the time of the call. */
function hanging(world: SimWorld, hangs: (path: string) => boolean): SimWorld {
  const open = (path: string, file: DiskFile) => override(file, { sync: () => (hangs(path) ? never() : file.sync()) });
  const disk = override(world.disk, { open: (path, options) => open(path, world.disk.open(path, options)) });
  return override(world, { disk });
}

describe("a sync", () => {
  test("is shared by the small batches of all logs, and they survive a power loss that drops their segments' pages", async () => {
    const { machine, open } = stage();
    const { logs, journal } = await open(20, { journalBytes: () => 1 << 20 });
    await warmUp(logs);
    const frames = journal.frames;
    await round(logs);
    expect(journal.frames).toBe(frames + 1);
    expect(logs.every((log) => unsyncedBytes(machine, log) > 0)).toBe(true);
    const before = logs.map((log) => readAll(log));

    machine.powerLoss("none");
    const after = await open(20);
    expect(after.logs.map((log) => readAll(log))).toEqual(before);
    expect(after.logs.some((log) => log.recovery.lostBelowDurable)).toBe(false);
    expect(machine.disk.durable(JOURNAL)).toBeNull();
  });

  test.each([
    [128 * 1024 - 100, true],
    [128 * 1024, false],
  ])("of a batch with %i bytes goes to the journal: %s", async (valueBytes, isJournaled) => {
    const { machine, open } = stage();
    const { logs } = await open(2, { journalBytes: () => 1 << 20 });
    await warmUp(logs);
    await round(logs, valueBytes);
    expect(logs.map((log) => unsyncedBytes(machine, log) > 0)).toEqual([isJournaled, isJournaled]);
  });

  test("of a single log uses the journal too, but a mostly idle directory gets no journal", async () => {
    const { machine, open } = stage();
    const { logs, journal } = await open(1);
    for (let i = 0; i < 40; i++) await Promise.all([round(logs), sim.sleep(100)]);
    expect(machine.disk.cached(JOURNAL)).toBeNull();
    await warmUp(logs);
    await warmUp(logs);
    const frames = journal.frames;
    await round(logs);
    expect(journal.frames).toBe(frames + 1);
    expect(logs.map((log) => unsyncedBytes(machine, log) > 0)).toEqual([true]);
  });

  test("of the journal blocks no write until 1 MiB has been written during it", async () => {
    const { boot, open } = stage();
    let hangs = false;
    const { logs } = await open(
      1,
      {},
      hanging(boot(), (path) => hangs && path === JOURNAL),
    );
    const log = logs[0] as PartitionLog;
    log.configure({ ...SETTINGS, segmentBytes: 1 << 30 });
    await warmUp(logs);
    hangs = true;
    const synced = log.durableEnd;
    for (let i = 0; i < 40; i++) {
      append(log, { valueBytes: i === 0 ? 100 : 64 * 1024 });
      log.requestSync();
      await sim.sleep(1);
    }
    expect([log.durableEnd, log.writtenEnd, log.end].map((end) => end - synced)).toEqual([0, 17, 40]);
  });

  test("of a segment trails the writes by 1 MiB, so that no single fsync is long", async () => {
    const { machine, open } = stage(1, { segmentBytes: 1 << 30 });
    const { logs, journal } = await open(1, { journalBytes: () => 16 << 20 });
    await warmUp(logs);
    const [frames, unsynced] = [journal.frames, [] as number[]];
    for (let i = 0; i < 150; i++) {
      await round(logs, 30_000);
      unsynced.push(...logs.map((log) => unsyncedBytes(machine, log)));
    }
    expect(journal.frames - frames).toBe(150);
    expect(Math.max(...unsynced) / (1 << 20)).toBeCloseTo(1.1, 0);
  });

  test("that does not fit into the rest of a journal half is not starved by smaller syncs", async () => {
    const { open, journalFile } = stage();
    const { logs, journal } = await open(3);
    const [large, ...small] = logs as [PartitionLog, ...PartitionLog[]];
    await warmUp(logs);
    while (decodeJournal(journalFile()).end < JOURNAL_BYTES / 2 - 12_000) await round(small, 1_000);
    const frames = journal.frames;
    append(large, { valueBytes: 15_000 });
    large.requestSync();
    while (large.durableEnd < large.end) {
      for (const log of small) {
        append(log, { valueBytes: 1 });
        log.requestSync();
      }
      await sim.sleep(0.3);
    }
    // the last frame of this half, and the first frame of the other half
    expect(journal.frames - frames).toBeLessThanOrEqual(2);
  });

  test("that fails acknowledges nothing, and halts the process", async () => {
    const { machine, open } = stage();
    const { logs, world } = await open(2);
    await warmUp(logs);
    await round(logs);
    const ends = logs.map((log) => log.end);
    machine.disk.fault({ syncs: "fail-once" });
    for (const log of logs) {
      append(log);
      log.requestSync();
    }
    await sim.until("the node has halted", () => world.halted);
    expect(logs.map((log) => log.durableEnd)).toEqual(ends);
    machine.crash();
    expect((await open(2)).logs.map((log) => log.end)).toEqual(ends);
  });
});

describe("the two journal halves", () => {
  test("serve every sync over many generations", async () => {
    const { open } = stage(1, { segmentBytes: 1 << 30 });
    const { logs, journal } = await open(2, { journalBytes: () => 1 << 20 });
    await warmUp(logs);
    for (let i = 0; i < 200; i++) {
      const frames = journal.frames;
      await round(logs, 10_000);
      expect(journal.frames, `round ${i}`).toBeGreaterThan(frames);
    }
  });

  test("are both replayed, and the first is not overwritten while a segment of it is unsynced", async () => {
    const { machine, boot, open, start } = stage();
    let hangs = false;
    const world = hanging(boot(), (path) => hangs && path === segmentOf(0));
    const { logs } = await open(2, {}, world);
    const [slow, other] = logs as [PartitionLog, PartitionLog];
    await warmUp(logs);
    hangs = true;
    while (decodeJournal(Buffer.from(machine.disk.durable(SECOND) ?? [])).redos.length < 4) await round(logs, 1_000);
    for (let i = 0; i < 100; i++) await round([other], 1_000);
    const before = [readAll(slow), readAll(other)];
    machine.powerLoss("none");
    const after = await start(2);
    expect([after.logs.map((log) => readAll(log)), after.lines]).toEqual([before, []]);
    expect(machine.disk.durablePaths().filter((path) => path.startsWith(JOURNAL))).toEqual([]);
  });

  test("distinguish corruption in the last frame of the older half from a torn write", async () => {
    const { machine, boot, open, start, journalFile } = stage();
    let hangs = false;
    const { logs } = await open(
      2,
      {},
      hanging(boot(), (path) => hangs && path === segmentOf(0)),
    );
    await warmUp(logs);
    hangs = true;
    while (decodeJournal(journalFile()).end < 28_000) await round(logs.slice(0, 1), 1_000);
    await round(logs.slice(1), 6_000);
    const { end } = decodeJournal(journalFile());
    machine.powerLoss("none");
    for (const at of [50, 60]) machine.disk.flipBit(JOURNAL, end - at, 0);
    const after = await start(2);
    expect(after.lines[0]).toMatchObject({ message: expect.stringMatching(/^journal is corrupt/) });
    expect(after.logs.map((log) => log.recovery.lostBelowDurable)).toEqual([true, true]);
  });
});

describe("a checkpoint", () => {
  const LOGS = 8;
  const filledShare = (machine: Machine) =>
    decodeJournal(Buffer.from(machine.disk.durable(SECOND) ?? [])).end / (JOURNAL_BYTES / 2);

  /** Fills the first half with records of all logs. From then on, only the last log is written. */
  async function begun(seed = 1) {
    const staged = stage(seed);
    const { machine } = staged;
    const opened = await staged.open(LOGS + 1);
    const [members, writer] = [opened.logs.slice(0, LOGS), opened.logs.slice(LOGS)];
    await warmUp(members);
    while (decodeJournal(Buffer.from(machine.disk.durable(SECOND) ?? [])).redos.length === 0) await round(writer, 200);
    const synced = () => members.filter((log) => unsyncedBytes(machine, log) === 0).length;
    return { ...staged, ...opened, members, writer, synced };
  }

  test("syncs its segments as the other half fills, and ends before that is full", async () => {
    const { machine, writer, synced, journal } = await begun();
    while (filledShare(machine) < 0.9) {
      const { frames } = journal;
      await round(writer, 200);
      expect(journal.frames).toBe(frames + 1);
      const due = Math.min(LOGS, ((LOGS + 1) * filledShare(machine)) / SPREAD.filledShare);
      expect(Math.abs(synced() - due), `at ${filledShare(machine)}`).toBeLessThanOrEqual(2);
    }
    expect(synced()).toBe(LOGS);
    expect(decodeJournal(Buffer.from(machine.disk.durable(JOURNAL) ?? [])).redos).toEqual([]);
  });

  test("is paced by time under a light load, and ends when writes stop", async () => {
    const { writer, synced } = await begun();
    await sim.sleep(SPREAD.ms / 2);
    await round(writer, 1);
    await sim.sleep(100);
    expect(Math.abs(synced() - LOGS / 2)).toBeLessThanOrEqual(1);
    await sim.sleep(SPREAD.ms / 2);
    expect(synced()).toBe(LOGS);
  });

  test.each<[string, (opened: Awaited<ReturnType<typeof begun>>, last: PartitionLog) => Promise<unknown>]>([
    ["a truncation", (_, last) => last.truncateTo(offset(1))],
    ["a deletion", ({ directory }, last) => directory.deleteLog(last)],
    ["a segment roll", ({ journal }, last) => journal.waitForCheckpoint(last.parts.writer)],
    ["a shutdown", ({ journal }) => journal.close()],
  ])("does not delay %s", async (_, act) => {
    const opened = await begun();
    await sim.sleep(100);
    const beganMs = sim.nowMs;
    expect(opened.synced()).toBeLessThan(3);
    await act(opened, opened.members.at(-1) as PartitionLog);
    expect(sim.nowMs - beganMs).toBeLessThan(200);
  });

  test("skips a segment that was synced meanwhile, although it has newer bytes", async () => {
    const { machine, members, writer } = await begun();
    const last = members.at(-1) as PartitionLog;
    await last.parts.writer.syncSegment();
    await round([last]);
    while (filledShare(machine) < 0.9) await round(writer, 200);
    expect(members.map((log) => unsyncedBytes(machine, log) > 0)).toEqual(members.map((log) => log === last));
  });

  test.each(Array.from({ length: 40 }, (_, seed) => seed))("loses nothing in a power loss, seed %i", async (seed) => {
    const { machine, logs, members, writer, start } = await begun(seed);
    const draw = drawsFrom(seed);
    // The seeds cover every stage of this checkpoint, and then the overwriting of its half.
    for (let i = 0; i < 4 * seed; i++) await round(draw(8) === 0 ? members.slice(0, draw(4)) : writer, 200);
    const before = logs.map((log) => readAll(log));
    machine.powerLoss("none");
    const after = await start(LOGS + 1);
    expect([after.logs.map((log) => readAll(log)), after.lines]).toEqual([before, []]);
  });
});

describe("a journal that may grow", () => {
  const MIB = 2 ** 20;
  const growing = { journalBytes: () => MIB, journalGrownMaxBytes: () => 3 * MIB };

  test.each([
    [1, 1],
    [2, 2],
    [3, 3],
    [20, 3],
  ])("with %i logs reaches %i MiB, and is replayed after a power loss", async (count, mib) => {
    const { machine, open } = stage(1, { segmentBytes: 1 << 30 });
    const { logs } = await open(count, growing);
    await warmUp(logs);
    for (let i = 0; i < 45; i++) await round(logs, Math.floor(100_000 / count));
    const sizes = [JOURNAL, SECOND, ROOM].map((path) => (machine.disk.cached(path)?.length ?? 0) / MIB);
    expect(sizes).toEqual([mib / 2, mib / 2, mib / 4]);
    const before = Buffer.concat(logs.map((log) => readAll(log)));
    machine.powerLoss("none");
    const after = await open(count);
    expect(Buffer.concat(after.logs.map((log) => readAll(log))).equals(before)).toBe(true);
  });

  test("keeps its size on a disk that has no space for the largest one", async () => {
    const { machine, open, journalFile } = stage(1, { segmentBytes: 1 << 30 });
    machine.disk.volume("/data").leaveFree(2 ** 33);
    const { logs } = await open(4, { ...growing, journalGrownMaxBytes: () => 2 ** 32 });
    await warmUp(logs);
    for (let i = 0; i < 10; i++) await round(logs, 25_000);
    expect(journalFile().length).toBe(MIB / 2);
  });

  test("is limited by the memory that its replay needs", () => {
    const sizes = [grownMaxBytes(512 * MIB, 1), grownMaxBytes(4096 * MIB, 4), grownMaxBytes(4096 * MIB, 1)];
    expect(sizes).toEqual([16 * MIB, 32 * MIB, 64 * MIB]);
  });
});

describe("deferred segment writes", () => {
  const large = { journalBytes: () => 4 << 20 };

  test("are written in large chunks, and are readable meanwhile", async () => {
    const { machine, open } = stage(1, { segmentBytes: 1 << 30 });
    const { logs } = await open(1, large);
    const log = logs[0] as PartitionLog;
    await warmUp(logs);
    const sizes = new Set<number>();
    for (let i = 0; i < 60; i++) {
      await round(logs, 10_000);
      sizes.add(log.bytes - unwrittenBytes(machine, log));
    }
    expect([sizes.size, unwrittenBytes(machine, log) > 0]).toEqual([3, true]);
    const now = readAll(log);
    const plan = log.plan(offset(0), { maxBytes: 1 << 20, upTo: log.end, wholeFirstBatch: true });
    expect(Buffer.concat((await log.read(plan)).parts).equals(now)).toBe(true);
    await log.close();
    expect(now.equals(machine.disk.durable(segmentOf(0)) ?? Buffer.alloc(0))).toBe(true);
  });

  test("survive kill -9 once they are synced, and a batch of acks=1 as soon as it is written", async () => {
    const { machine, boot, open } = stage();
    let hangs = false;
    const { logs } = await open(
      2,
      large,
      hanging(boot(), (path) => hangs && path === JOURNAL),
    );
    const [first, second] = logs as [PartitionLog, PartitionLog];
    await warmUp(logs);
    hangs = true;
    await Promise.race([round([first]), sim.sleep(10)]);
    append(second, {}, false);
    second.requestSync();
    await sim.until("it is written", () => second.writtenEnd === second.end);
    expect(logs.map((log) => unwrittenBytes(machine, log) > 0)).toEqual([true, false]);
    expect(logs.map((log) => log.end - log.keptEnd)).toEqual([1, 0]);
    const before = logs.map((log) => readAll(log));
    machine.crash();
    expect((await open(2)).logs.map((log) => readAll(log))).toEqual(before);
  });

  test("never follow an offset gap that is not recorded in the partition directory", async () => {
    const { machine, open } = stage();
    const { logs } = await open(1, large);
    const log = logs[0] as PartitionLog;
    await warmUp(logs);
    for (const gap of [10, 0, 0]) {
      const bytes = batch({});
      stampBase(bytes, 0, { offset: log.end + gap, epoch: epoch(1) });
      log.appendAsFollower(bytes, { fetchEpoch: epoch(1), nowMs: NOW, awaitsSync: true });
      log.requestSync();
      await sim.until("it is synced", () => log.durableEnd === log.end);
    }
    machine.powerLoss("none");
    expect((await open(1)).logs[0]?.intact.end).toBe(log.end);
  });

  test.each([0, 1])(
    "have reserved space after another program fills the disk, with %i EMFILE errors",
    async (failures) => {
      const { machine, boot, open } = stage();
      const world = boot();
      let left = 0;
      const disk = override(world.disk, {
        open(path, options) {
          if (path === ROOM && left-- > 0) throw new DiskFault("crowded", path, "too many open files");
          return world.disk.open(path, options);
        },
      });
      const { logs, directory } = await open(20, large, override(world, { disk }));
      await warmUp(logs);
      for (let i = 0; i < 20; i++) await round(logs, 4_000);
      const held = logs.reduce((sum, log) => sum + unwrittenBytes(machine, log), 0);
      expect([held > 1 << 19, held < 1 << 20]).toEqual([true, true]);
      machine.disk.volume("/data").leaveFree(0);
      left = failures;
      const [deleted, ...others] = logs as [PartitionLog, ...PartitionLog[]];
      await directory.deleteLog(deleted);
      expect(others.map((log) => unsyncedBytes(machine, log))).toEqual(others.map(() => 0));
    },
  );

  test("stay in the journal while no disk space is available", async () => {
    const { machine, open } = stage();
    const { logs, world } = await open(2, large);
    await warmUp(logs);
    const before = logs.map((log) => readAll(log));
    machine.disk.fault({ full: true });
    await sim.sleep(30_000);
    expect([world.halted, logs.map((log) => readAll(log))]).toEqual([false, before]);
    expect(machine.disk.durable(JOURNAL)).not.toBeNull();
    machine.disk.fault({ full: false });
    await sim.until("the journal is gone", () => machine.disk.durable(JOURNAL) === null);
    expect(logs.map((log) => unsyncedBytes(machine, log))).toEqual([0, 0]);
  });
});

describe("the journal file", () => {
  test("stays within its size over many generations", async () => {
    const { machine, open } = stage();
    const { logs, journal } = await open(4);
    for (let i = 0; i < 200; i++) await round(logs, 1000);
    expect(journal.frames).toBeGreaterThan(150);
    for (const path of [JOURNAL, SECOND])
      expect(machine.disk.cached(path)?.length).toBeLessThanOrEqual(JOURNAL_BYTES / 2);
  });

  type Opened = Awaited<ReturnType<ReturnType<typeof stage>["open"]>>;
  const size = { bytes: JOURNAL_BYTES };
  test.each<[string, (opened: Opened, machine: ReturnType<typeof stage>["machine"]) => Promise<unknown>]>([
    ["nothing was written for 20 s", () => sim.sleep(20_100)],
    [
      "a clean shutdown",
      ({ logs, directory }) => Promise.all(logs.map((log) => log.close())).then(() => directory.close(1n)),
    ],
    ["its size is set to 0", ({ logs }) => ((size.bytes = 0), round(logs).then(() => sim.sleep(100)))],
    [
      "the disk comes near its reserve",
      async ({ logs, directory }, machine) => {
        machine.disk.volume("/data").leaveFree(directory.space.nearBytes);
        await directory.space.measure();
        await round(logs);
        await sim.sleep(100);
      },
    ],
  ])("is removed, with all data in the segments, after: %s", async (_, happen) => {
    size.bytes = JOURNAL_BYTES;
    const { machine, open } = stage();
    const opened = await open(3, { journalBytes: () => size.bytes });
    await warmUp(opened.logs);
    await round(opened.logs);
    expect(machine.disk.durable(JOURNAL)).not.toBeNull();
    await happen(opened, machine);
    expect(machine.disk.durablePaths().filter((path) => path.startsWith(JOURNAL))).toEqual([]);
    expect(opened.logs.map((log) => unsyncedBytes(machine, log))).toEqual([0, 0, 0]);
  });

  test("that cannot grow is abandoned, and the logs sync their own segments", async () => {
    const { machine, open } = stage();
    const { logs, journal } = await open(2);
    await warmUp(logs);
    const frames = journal.frames;
    machine.disk.volume("/data").leaveFree(25_000); // enough for the batches, but not for their journal copies
    await round(logs, 10_000);
    expect(journal.frames).toBe(frames);
    expect(logs.map((log) => unsyncedBytes(machine, log))).toEqual([0, 0]);
  });

  test("with space for only one frame is removed before that frame's log is truncated", async () => {
    const { machine, open } = stage();
    const { logs } = await open(21);
    const [late, ...others] = logs as [PartitionLog, ...PartitionLog[]];
    await round([...others, late]); // lists it, without making it a member
    await sim.sleep(100);
    await round(others);
    const volume = machine.disk.volume("/data");
    volume.leaveFree(22_000); // enough for the batches and their journal copies, but not for the zeros after them
    void round(others.slice(0, 1));
    append(late, { valueBytes: 10_000 });
    late.requestSync();
    await sim.until("the frame is written", () => journalBytes().includes(late.key));
    volume.leaveFree(Infinity);
    await late.truncateTo(offset(0));
    expect(machine.disk.durable(JOURNAL)).toBeNull();

    function journalBytes() {
      return decodeJournal(Buffer.from(machine.disk.cached(JOURNAL) ?? [])).redos.map(({ path }) => path.split("/")[0]);
    }
  });

  test.each([
    [JOURNAL, { is: "removed" }],
    [SECOND, { is: "removed" }],
    [JOURNAL, { is: "shortened", size: 0 }],
    [JOURNAL, null],
  ] as const)("under load is replaced within 10 s only if it is corrupt: %s, %j", async (path, damage) => {
    const { machine, start } = stage();
    const { logs, journal, lines } = await start(2);
    await warmUp(logs);
    if (damage !== null) machine.disk.damage(path, damage);
    for (let i = 0; i < 22; i++) await Promise.all([round(logs), sim.sleep(500)]);
    await warmUp(logs);
    const { frames } = journal;
    await round(logs);
    expect(journal.frames).toBe(frames + 1);
    const before = logs.map((log) => readAll(log));

    machine.powerLoss("none");
    const after = await start(2);
    expect(after.logs.map((log) => readAll(log))).toEqual(before);
    expect(after.lines).toEqual([]);
    expect(lines).toMatchObject(damage === null ? [] : [{ path }]);
  });

  test("that a killed process has removed does not reappear after a power loss", async () => {
    const { machine, open } = stage(1, {}, "any");
    await warmUp((await open(2)).logs);
    await sim.until("it is removed", () => machine.disk.cached(JOURNAL) === null);
    machine.crash();
    expect(machine.disk.durable(JOURNAL)).not.toBeNull();
    await open(0);
    expect(machine.disk.durable(JOURNAL)).toBeNull();
  });

  test("is corrupt if data follows a zeroed header, and unused if it is all zeros", async () => {
    const { open, journalFile } = stage();
    await warmUp((await open(2)).logs);
    expect(decodeJournal(journalFile().fill(0, 0, HEAD_BYTES)).isCorrupt).toBe(true);
    expect(decodeJournal(journalFile().fill(0)).isCorrupt).toBe(false);
  });

  test("holds no data of a sealed segment once that segment can be compacted", async () => {
    const { open, journalFile } = stage(1, { segmentBytes: 4_000 });
    const { logs } = await open(2);
    const log = logs[0] as PartitionLog;
    await warmUp(logs);
    while (log.segments.length === 1) await round(logs);
    const hasSealed = () =>
      decodeJournal(journalFile()).redos.some(({ path }) => path.endsWith(`${"0".repeat(20)}.log`));
    expect(hasSealed()).toBe(true);
    await sim.until("it is complete", () => log.parts.state.segments[0]?.indexed, 1_100);
    expect(hasSealed()).toBe(false);
  });

  test("keeps segments open up to half of the directory's open file limit", async () => {
    const { open } = stage();
    const { logs, directory } = await open(40, { openFilesMax: 16 });
    for (let i = 0; i < logs.length * 3; i++) await round(logs.slice(i / 3, i / 3 + 2));
    expect(directory.inspect().openFiles).toBeLessThanOrEqual(16);
  });

  test("with a corrupt byte anywhere, even in its last frame, yields the written data and reports the position", async () => {
    const { open, journalFile } = stage();
    await warmUp((await open(2)).logs);
    const whole = decodeJournal(journalFile());
    const text = ({ redos }: FoundJournal) =>
      redos.map((one) => `${one.path} ${one.position} ${one.bytes.toString("hex")}`).join();
    expect([whole.redos.length > 4, whole.corrected]).toEqual([true, []]);
    for (let at = 0; at < whole.end; at++) {
      const flipped = journalFile();
      flipped.writeUInt8(flipped.readUInt8(at) ^ (at % 3 === 0 ? 0xff : 1 << (at % 8)), at);
      const found = decodeJournal(flipped);
      expect([text(found) === text(whole), found.corrected, found.isCorrupt], `at ${at}`).toEqual([true, [at], false]);
    }
  });

  test("drops a torn last frame without reporting corruption", async () => {
    const { open, journalFile } = stage();
    const { logs } = await open(2);
    await warmUp(logs);
    const before = decodeJournal(journalFile());
    await round(logs, 2_000);
    const { end } = decodeJournal(journalFile());
    for (let at = before.end; at < end - 8; at += 7)
      for (const old of [0, 0x5a]) {
        const found = decodeJournal(journalFile().fill(old, at, Math.min(end, at + 512)));
        expect([found.end, found.corrected, found.isCorrupt], `at ${at}`).toEqual([before.end, [], false]);
      }
  });

  test("with a flipped bit in its last frame loses nothing", async () => {
    const { machine, open, journalFile, start } = stage();
    const { logs } = await open(2);
    await warmUp(logs);
    const before = logs.map((log) => readAll(log));
    const at = decodeJournal(journalFile()).end - 20;
    machine.powerLoss("none");
    machine.disk.flipBit(JOURNAL, at, 3);
    const after = await start(2);
    expect(after.logs.map((log) => readAll(log))).toEqual(before);
    expect(after.lines).toMatchObject([
      { message: expect.stringMatching(/^corrected corrupt bytes in the journal/), positions: [at] },
    ]);
  });

  test("that is corrupt is replayed where it is intact and kept, and every log reports a loss", async () => {
    const { machine, open, start } = stage();
    const { logs } = await open(2);
    await warmUp(logs);
    const last = logs.map((log) => readAll(log, log.end - 1));
    machine.powerLoss("none");
    for (const at of [50, 60]) machine.disk.flipBit(JOURNAL, HEAD_BYTES + at, 0);
    const { lines } = await start(0);
    expect(lines).toMatchObject([{ message: expect.stringMatching(/^journal is corrupt/) }]);
    expect(last.map((bytes, i) => Buffer.from(machine.disk.durable(segmentOf(i)) ?? []).includes(bytes))).toEqual([
      true,
      true,
    ]);
    machine.crash();
    expect((await open(2)).logs.map((log) => log.recovery.lostBelowDurable)).toEqual([true, true]);
    expect(machine.disk.durable(`${JOURNAL}.damaged`)).not.toBeNull();
  });
});

describe("a partition's directory that was replaced after a power loss", () => {
  const others = (count: number, valueBytes: number) =>
    Array.from({ length: count }, (_, i) => {
      const bytes = Buffer.from(batch({ valueBytes, fill: "other" }));
      bytes.writeBigInt64BE(BigInt(i));
      return bytes;
    });

  /** @param replace builds the segment of t-0 from its contents after and before the power loss; null removes it */
  async function replaced(replace: (left: Buffer, whole: Buffer) => Buffer | null) {
    const { machine, open, start } = stage();
    const { logs } = await open(2);
    await warmUp(logs);
    const before = logs.map((log) => readAll(log));
    machine.powerLoss("none");
    const left = Buffer.from(machine.disk.durable(segmentOf(0)) ?? []);
    expect(left.length).toBeLessThan(before[0]?.length ?? 0);
    const copy = replace(left, before[0] as Buffer);
    if (copy === null) machine.disk.tree.unlink(segmentOf(0));
    else machine.disk.replaceFile(segmentOf(0), copy);
    const { lines } = await start(0);
    const segment = machine.disk.cached(segmentOf(0));
    machine.crash();
    const after = await open(2);
    expect(readAll(after.logs[1] as PartitionLog)).toEqual(before[1]);
    return {
      lines,
      isUntouched: copy === null ? segment === null : copy.equals(segment ?? Buffer.alloc(0)),
      lost: after.logs.map((log) => log.recovery.lostBelowDurable),
      isJournalKept: machine.disk.durable(`${JOURNAL}.unreplayed`) !== null,
    };
  }

  test.each<[string, Parameters<typeof replaced>[0], RegExp]>([
    ["an older copy", (left) => left.subarray(0, sizeAt(left)), /the segment has only \d+ bytes, but \d+ were synced/],
    ["a replica that has diverged", (left) => Buffer.concat([left, ...others(5, 100)]), /different records/],
    ["a log with other batches from its start", () => Buffer.concat(others(20, 333)), /different records/],
    ["a directory without that segment", () => null, /the segment is missing/],
  ])("by %s is not written to, and its log reports a loss", async (_, replace, detail) => {
    expect(await replaced(replace)).toMatchObject({
      lines: [{ log: "t-0", detail: expect.stringMatching(detail), path: `${JOURNAL}.unreplayed` }],
      isUntouched: true,
      lost: [true, false],
      isJournalKept: true,
    });
  });

  test.each<[string, Parameters<typeof replaced>[0]]>([
    ["a complete copy", (_, whole) => whole],
    [
      "a complete copy with garbage in the journalled ranges",
      (left, whole) => Buffer.from(whole).fill(0x5a, left.length + 30),
    ],
  ])("by %s is replayed", async (_, replace) => {
    expect(await replaced(replace)).toMatchObject({ lines: [], lost: [false, false], isJournalKept: false });
  });
});

/** The expected contents of a log after a crash: a prefix of `values` that reaches at least `durable`. */
interface Expected {
  values: string[];
  durable: number;
  /**
   * Startup may report a loss although nothing was lost. Neither cause involves the journal: a deletion that has not
   * reached the checkpoints looks like a vanished directory, and a reported loss persists until `forgetLoss`.
   */
  mayReportLoss: boolean;
}

test.each(Array.from({ length: 180 }, (_, seed) => seed))(
  "synced data survives a crash at any disk call, and truncated or deleted data does not reappear, seed %i",
  async (seed) => {
    const draw = drawsFrom(seed);
    const settings = { segmentBytes: [20_000, 1 << 20][seed % 2] ?? 0, fileDeleteDelayMs: 0 };
    const { machine, boot, open } = stage(seed, settings);
    const options = {
      journalBytes: () => [4096, 16_384, JOURNAL_BYTES, 2 * JOURNAL_BYTES][(seed >> 1) % 4] ?? 0,
      journalGrownMaxBytes: () => (seed < 150 ? 0 : JOURNAL_BYTES),
    };
    const expected: Expected[] = Array.from({ length: 4 }, () => ({ values: [], durable: 0, mayReportLoss: false }));
    const crash = () => (draw(4) === 0 ? "kill" : "power");
    let frames = 0;
    let bootId = machine.disk.bootId;
    let quarantined = new Set<string>();

    for (let life = 0; life < 4; life++) {
      const { world, directory, logs, journal } = await open(expected.length, options);
      const paths = machine.disk.durablePaths();
      expect(paths.filter((path) => path.startsWith(JOURNAL))).toEqual([]);
      // After a power loss, an intact batch after a torn batch is indistinguishable from corruption, so it is
      // quarantined and reported (recover/torn-tail-or-corruption.ts).
      const copies = paths.filter((path) => path.includes(".damaged"));
      const torn = machine.disk.bootId === bootId ? [] : copies.filter((path) => !quarantined.has(path));
      [bootId, quarantined] = [machine.disk.bootId, new Set(copies)];
      logs.forEach((log, i) => {
        const values = recordsOf(readAll(log)).map(({ value }) => value);
        const known = expected[i] as Expected;
        expect(values.length).toBeGreaterThanOrEqual(known.durable);
        expect(values).toEqual(known.values.slice(0, values.length));
        expect(log.inspect().corruptRanges).toEqual([]);
        const { lostBelowDurable } = log.recovery;
        if (!known.mayReportLoss) expect(lostBelowDurable).toBe(torn.some((path) => path.includes(`/${log.key}/`)));
        expected[i] = { values, durable: values.length, mayReportLoss: lostBelowDurable };
      });

      const work = async (i: number) => {
        let log = logs[i] as PartitionLog;
        const known = expected[i] as Expected;
        const watch = () =>
          log.onProgress(() => {
            if (isCutting) return;
            known.durable = log.durableEnd;
          });
        let isCutting = false;
        watch();
        log.forgetLoss();
        await log.saveForCheckpoint(); // queued after it
        known.mayReportLoss = false;
        for (let step = 0; !world.halted; step++) {
          const what = draw(120);
          if (what < 2) {
            isCutting = true;
            const to = what === 0 ? 0 : draw(log.end + 1);
            known.durable = Math.min(known.durable, to);
            if (what === 0) {
              known.mayReportLoss = true;
              await directory.deleteLog(log);
              known.mayReportLoss = false;
              quarantined = new Set([...quarantined].filter((path) => !path.includes(`/${log.key}/`)));
            } else await log.truncateTo(offset(to));
            known.values.length = to;
            isCutting = false;
            if (what === 0) log = await openLog(directory, settings, { partition: i });
            if (what === 0) watch();
            continue;
          }
          if (what === 2) await log.maintain({ nowMs: NOW, upTo: log.end });
          if (what === 3) await directory.checkpoint();
          const [fill, valueBytes] = [`${life}.${step}.`, draw(15) === 0 ? 17_000 : 1 + draw(700)];
          known.values.push(Buffer.alloc(valueBytes, fill).toString());
          append(log, { valueBytes, fill }, draw(20) > 0);
          log.requestSync();
          // usually aligned with the other writers
          await world.clock.sleep(draw(3) === 0 ? draw(8) : 0.001 + 2 - (world.clock.nowMs() % 2));
        }
      };
      machine.crashAfter(300 + draw(4000), world, crash());
      for (const i of logs.keys()) world.own(work(i), "a test's writer");
      await sim.until("the crash", () => world.halted);
      expect(sim.halts.filter(({ cause }) => cause !== undefined)).toEqual([]);
      frames += journal.frames;

      // Crash again, during journal replay.
      const next = boot();
      machine.crashAfter(1 + draw(80), next, crash());
      let isOpen = false;
      next.own(
        open(expected.length, options, next).then(() => (isOpen = true)),
        "a start",
      );
      await sim.until("the start has ended, or the node", () => isOpen || next.halted);
      machine.crash();
    }
    expect(frames).toBeGreaterThan(0);
  },
);

describe("a file that is removed during replay", () => {
  test.each([
    ["a segment after its check", [segmentOf(0)], false],
    ["a segment and the journal", [segmentOf(0), JOURNAL, SECOND], false],
    ["the journal just before it is read", [JOURNAL], true],
  ])("does not stop the node: %s", async (_, removed, isBeforeRead) => {
    const { machine, boot, open } = stage();
    const { logs } = await open(2);
    await warmUp(logs);
    const before = logs.map((log) => readAll(log));
    machine.powerLoss("none");

    const world = boot();
    let isRemoved = false;
    const isGone = (path: string) => isRemoved && removed.includes(path);
    const missing = (path: string) => new DiskFault("missing", path, "no such file");
    const disk = override(world.disk, {
      open(path, options) {
        const isDue = !isRemoved && path === removed[0] && (options?.readOnly ?? false) === isBeforeRead;
        if (!isDue) return world.disk.open(path, options);
        isRemoved = true;
        for (const gone of removed) void world.disk.unlink(gone);
        throw missing(path);
      },
      rename: (from, to) => (isGone(from) ? Promise.reject(missing(from)) : world.disk.rename(from, to)),
    });
    const after = await open(2, {}, override(world, { disk }));
    expect(isRemoved).toBe(true);
    if (isBeforeRead) return;
    expect(after.logs.map((log) => log.recovery.lostBelowDurable)).toEqual([true, false]);
    expect(readAll(after.logs[1] as PartitionLog)).toEqual(before[1]);
  });
});
