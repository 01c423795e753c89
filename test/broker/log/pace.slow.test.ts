/** Pacing of background I/O, in virtual time. */
import { afterEach, describe, expect, test, vi } from "vitest";
import { openLogDirectory } from "../../../src/broker/log/directory/log-directory.js";
import {
  FIRST_PACE,
  nextPace,
  PAUSE_MAX_MS,
  STEP_MAX_BYTES,
} from "../../../src/broker/log/pace/background-io-pacing-rules.js";
import { IDLE_MS, PacedJob, Pacer } from "../../../src/broker/log/pace/background-io-pacer.js";
import { PINNED_MAX } from "../../../src/broker/log/pace/disk-space-reclaimer.js";
import { epoch, nodeId, offset } from "../../../src/platform/base/branded-id-types.js";
import { Simulation } from "../../../src/testing/sim-host/simulation.js";
import { append, batch, NOW, openLog } from "./world.js";

const MIB = 2 ** 20;

describe("background I/O pacing", () => {
  /** Runs 200 background steps on a disk where an fsync takes `syncMs` plus the duration of the preceding step. */
  async function settle(syncMs: number, msPerMib: number) {
    let nowMs = 0;
    const clock = { nowMs: () => nowMs, sleep: async (ms: number) => void (nowMs += ms) };
    const pacer = new Pacer(clock, { level: "ample", freeBytes: 1, totalBytes: 1 });
    const sync = (tookMs: number) => (pacer.onAppend(1, true), pacer.onSync(nowMs, (nowMs += tookMs)));
    const job = new PacedJob(pacer, "deletion");
    const latencies: number[] = [];
    for (let i = 0; i < 200; i++) {
      sync(syncMs);
      const tookMs = syncMs + (job.stepBytes / MIB) * msPerMib;
      latencies.push(tookMs);
      await job.step(job.stepBytes, () => Promise.resolve().then(() => sync(tookMs)));
    }
    return { job, longestMs: Math.max(...latencies), pausedShare: pacer.pausedMs.deletion / nowMs };
  }

  test("keeps fsyncs near twice their quiet latency", async () => {
    const { longestMs } = await settle(10, 3);
    expect(longestMs).toBeGreaterThan(20);
    expect(longestMs).toBeLessThan(25);
  });

  test("reaches full speed on a disk whose fsyncs are slow anyway", async () => {
    const { job, pausedShare } = await settle(500, 3);
    expect(job.stepBytes).toBe(STEP_MAX_BYTES);
    expect(pausedShare).toBeLessThan(0.02);
  });

  test("leaves a fifth of the time to work that delays every fsync", async () => {
    const { pausedShare } = await settle(1, 10);
    expect(pausedShare).toBeGreaterThan(0.7);
    expect(pausedShare).toBeLessThanOrEqual(0.8);
  });

  test.each([1, 50, 2_000])("outruns an ingest of 500 MB/s if each step takes %i ms and delays fsyncs", (tookMs) => {
    let [pace, done, ingested] = [FIRST_PACE, 0, 0];
    for (let i = 0; i < 100; i++) {
      const ingestedBytes = (pace.pauseMs + tookMs) * 500_000;
      done += pace.stepBytes;
      ingested += ingestedBytes;
      pace = nextPace(pace, { bytes: pace.stepBytes, tookMs, ingestedBytes, hasDelayed: true });
      expect(pace.pauseMs).toBeLessThanOrEqual(PAUSE_MAX_MS);
    }
    expect(done).toBeGreaterThan(1.9 * ingested);
  });

  test.each([
    ["ample", 5, true, IDLE_MS - 1, true],
    ["ample", 5, true, IDLE_MS, false],
    ["ample", 5, false, 0, false],
    ["ample", 4, true, 0, false],
    ["near", 9, true, 0, false],
  ] as const)(
    "disk space %s, %i percent free, fsync awaited: %s, %i ms ago; background I/O is paced: %s",
    (level, freeBytes, waits, agoMs, paces) => {
      const pacer = new Pacer(
        { nowMs: () => agoMs, sleep: () => Promise.resolve() },
        { level, freeBytes, totalBytes: 100 },
      );
      pacer.onAppend(1, waits);
      pacer.onSync(-1, 0);
      expect(pacer.isPacing).toBe(paces);
    },
  );
});

describe("deletion while a producer writes", () => {
  let sim: Simulation;
  afterEach(() => sim.end());

  async function start() {
    const world = sim.machine("n").start().world({ role: "broker" });
    const directory = await openLogDirectory(world, { path: "/data", nodeId: nodeId(1), clusterId: "cluster" });
    return { world, directory };
  }

  /** Creates a log with four segments of 3 MB, and a second log that has just acknowledged a record. */
  async function stage() {
    const { world, directory } = await start();
    const { clock, disk } = world;
    const log = await openLog(directory, { segmentBytes: 3 * MIB, fileDeleteDelayMs: 0 });
    for (let i = 0; i < 12; i++) {
      append(log, { valueBytes: 1_000_000 });
      await log.parts.writer.settle();
    }
    const probe = await openLog(directory, {}, { topic: "probe" });
    probe.appendAsLeader(batch(), { epoch: epoch(1), nowMs: NOW, origin: "client", awaitsSync: true });
    await probe.parts.writer.settle();
    sim.machine("n").disk.syncDelayMs = 20;
    const freeBefore = await disk.freeBytes("/data");
    /** @returns the most bytes that were freed within one millisecond */
    const untilFreed = async (bytes: number) => {
      let [freed, largest] = [0, 0];
      for (const endMs = clock.nowMs() + 4_000; freed < bytes; await clock.sleep(1)) {
        expect(clock.nowMs()).toBeLessThan(endMs);
        const before = freed;
        freed = (await disk.freeBytes("/data")) - freeBefore;
        largest = Math.max(largest, freed - before);
      }
      return largest;
    };
    return { world, directory, log, probe, untilFreed };
  }

  function staged(body: (parts: Awaited<ReturnType<typeof stage>>) => Promise<void>): Promise<void> {
    sim = new Simulation({ seed: 1, guarded: false });
    sim.machine("n", { disk: { names: "any" } });
    return sim.drive(async () => body(await stage()));
  }

  test("frees a deleted topic in steps", () =>
    staged(async ({ directory, log, untilFreed }) => {
      await directory.deleteLog(log);
      expect(await untilFreed(11_900_000)).toBeLessThan(2.1 * MIB);
      expect(directory.services.pacer.pausedMs.deletion).toBeGreaterThan(0);
    }));

  test("frees segments below the log start in steps", () =>
    staged(async ({ log, untilFreed }) => {
      await log.raiseStart(offset(9));
      expect(await untilFreed(8_900_000)).toBeLessThan(2.1 * MIB);
    }));

  test("frees whole files once the producer has gone", () =>
    staged(async ({ world, directory, log, untilFreed }) => {
      await world.clock.sleep(IDLE_MS);
      await directory.deleteLog(log);
      expect(await untilFreed(11_900_000)).toBeGreaterThan(3_000_000);
    }));

  test("leaves no shortened segment after a power loss", () =>
    staged(async ({ log, untilFreed }) => {
      await log.raiseStart(offset(3));
      await untilFreed(500_000);
      sim.machine("n").powerLoss("none");
      const { world, directory } = await start();
      const segments = await world.disk.list("/data/t-0", (name) => name.endsWith(".log"));
      expect(segments.filter(({ bytes }) => bytes < 3_000_000)).toEqual([]);
      expect(await openLog(directory)).toMatchObject({ start: 3, end: 12 });
    }));

  test("does not remove the segments of a log that is reset meanwhile", () =>
    staged(async ({ world, directory, log, untilFreed }) => {
      await log.raiseStart(offset(9));
      await untilFreed(500_000);
      await log.resetTo(offset(6));
      append(log);
      await log.parts.writer.settle();
      await directory.finishRemovals();
      const segments = await world.disk.list("/data/t-0", (name) => name.endsWith(".log"));
      expect(segments).toMatchObject([{ name: "00000000000000000006.log", bytes: log.bytes }]);
    }));

  test("leaves its backlog to the next startup, which does not wait for it either", () =>
    staged(async ({ directory, log, probe, untilFreed }) => {
      await probe.close();
      await directory.deleteLog(log);
      await untilFreed(500_000);
      const pausedMs = directory.services.pacer.pausedMs.deletion;
      await directory.close(1n);
      expect(directory.services.pacer.pausedMs.deletion).toBe(pausedMs);
      const next = await start();
      const leftovers = () => next.world.disk.list("/data", (name) => name.endsWith("-delete"));
      expect(await next.directory.found()).toMatchObject([{ topic: "probe" }]);
      expect(await leftovers()).toHaveLength(1);
      await next.world.clock.sleep(61_000);
      expect(await leftovers()).toEqual([]);
    }));

  test("keeps only a limited number of files open to free them gradually", () =>
    staged(async ({ world: { disk }, directory }) => {
      const paths = Array.from({ length: PINNED_MAX + 1 }, (_, i) => `/data/extra-${i}`);
      for (const file of paths.map((path) => disk.open(path, { create: true }))) {
        file.truncate(MIB + 1);
        file.close();
      }
      const pin = vi.spyOn(disk, "pin");
      await Promise.all(paths.map((path) => directory.services.reclaimer.remove(path)));
      await directory.finishRemovals();
      expect(pin).toHaveBeenCalledTimes(PINNED_MAX);
      expect(await disk.list("/data", (name) => name.startsWith("extra"))).toEqual([]);
      expect(disk.spareHandles).toBe(0);
    }));
});
