/**
 * Runs a log directory's whole lifecycle on a disk that becomes full at a given disk call. FULL_DISK=all tries every
 * call.
 */
import { beforeAll, describe, expect, test, vi } from "vitest";
import { jobs } from "../../../src/node/simulation-worker-jobs.js";
import { epoch, nodeId, offset } from "../../../src/platform/base/branded-id-types.js";
import { openLogDirectory, type LogDirectory } from "../../../src/broker/log/directory/log-directory.js";
import type { PartitionLog } from "../../../src/broker/log/partition-log.js";
import { readBatchHeader } from "../../../src/protocol/records/batch.js";
import { initCodecs } from "../../../src/protocol/records/compression-codecs.js";
import { retryWhileExhausted } from "../../../src/platform/world/full-disk.js";
import type { World } from "../../../src/platform/world/world.js";
import { CrowdedDisk, FillingDisk, strikes } from "../../filling-disk.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";
import { contentsOf, History } from "./compact/history.js";
import { append, drawsFrom, NOW, openLog, readAll } from "./world.js";

const SMALL = { segmentBytes: 1500, indexIntervalBytes: 256, cleanupCompact: true };
const PLACE = { path: "data", nodeId: nodeId(1), clusterId: "c" };

let history: History;
let calls = 0;

beforeAll(async () => {
  await initCodecs();
  history = new History(drawsFrom(7), 8);
  for (let i = 0; i < 36; i++) history.step();
  history.settle();
  const life = new Life(new FillingDisk(), 1);
  await life.live();
  calls = life.disk.calls;
  await life.check();
  expect(history.aborted.size).toBeGreaterThan(0);
  expect(calls).toBeGreaterThan(100);
});

class Life {
  readonly sim: LiveSimulation;
  readonly world: World;
  directory: LogDirectory | null = null;
  readonly logs = new Set<PartitionLog>();
  /** The offsets that the log has reported as durable so far. */
  readonly kept = { start: 0, end: 0 };
  isStopping = false;
  isOver = false;

  constructor(
    readonly disk: FillingDisk,
    seed: number,
    removes = true,
  ) {
    this.sim = new LiveSimulation({ seed });
    this.world = disk.around(this.sim.machine("n1").start().world({ role: "broker", jobs }), { removes });
  }

  /** Ends early once `isStopping` is set. */
  async live(): Promise<void> {
    const directory = (this.directory = await openLogDirectory(this.world, PLACE));
    for await (const _ of this.#steps(directory)) if (this.isStopping) break;
    for (const log of this.logs) await log.close();
    await directory.close(7n);
    this.isOver = true;
  }

  async *#steps(directory: LogDirectory): AsyncGenerator {
    const { batches } = history;
    const baseOf = (i: number) => offset(readBatchHeader(batches[i] ?? new Uint8Array(0)).baseOffset);
    const log = await this.#open(directory, "t");
    if (log === null) return;
    yield await this.#copy(log, batches.slice(0, 24));
    yield await directory.checkpoint();
    this.kept.end = baseOf(13);
    yield await log.truncateTo(baseOf(13));
    yield await this.#copy(log, batches.slice(13));
    await log.raiseStart(baseOf(9));
    yield await this.#until(() => (this.kept.start = log.durableStart) === baseOf(9));
    const limits = { nowMs: NOW, upTo: log.end, forgetBelow: 0 };
    const report = await log.compaction.run(limits, { keysMaxBytes: 1 << 16, pace: () => Promise.resolve(true) });
    expect([null, this.disk instanceof CrowdedDisk ? "resources" : "full"]).toContain(report?.ended?.reason ?? null);
    yield await directory.writeHighWatermarks(new Map([["t-0", log.end]]));

    const other = await this.#open(directory, "u");
    if (other === null) return;
    yield await other.resetTo(offset(50));
    append(other);
    yield await other.closeSegment();
    yield await other.markCorrupt(offset(50));
    this.logs.delete(other);
    yield await directory.deleteLog(other);
    const next = await this.#open(directory, "u");
    expect(next?.end ?? 0).toBe(0); // no state of the deleted log remains
  }

  async #open(directory: LogDirectory, topic: string): Promise<PartitionLog | null> {
    const open = async () => (this.isStopping ? null : openLog(directory, SMALL, { topic }));
    const log = await retryWhileExhausted(this.world.clock, open, () => true);
    if (log !== null) this.logs.add(log);
    return log;
  }

  /** Appends as a follower, from a reused buffer. */
  async #copy(log: PartitionLog, batches: readonly Uint8Array[]): Promise<void> {
    for (let i = 0; i < batches.length && !this.isStopping; i += 4) {
      const buffer = Buffer.concat(batches.slice(i, i + 4));
      log.appendAsFollower(buffer, { fetchEpoch: epoch(1_000_000), nowMs: NOW });
      buffer.fill(0);
      log.requestSync();
      await this.#until(() => (this.kept.end = log.durableEnd) === log.end);
    }
  }

  async #until(holds: () => boolean): Promise<void> {
    await this.sim.until("the log has gone on", () => holds() || this.isStopping, 10_000);
  }

  /** Restarts with free disk space. @returns whether the shutdown was clean */
  async check(): Promise<boolean> {
    const where = this.disk.struck ?? "no fault";
    const faults = this.sim.halts.filter(({ cause }) => cause !== undefined);
    expect(faults, where).toEqual([]);
    const machine = this.sim.machine("n1");
    machine.crash();
    const directory = await openLogDirectory(machine.start().world({ role: "broker", jobs }), PLACE);
    await directory.found();
    const log = await openLog(directory, SMALL);
    expect(log.recovery, where).toMatchObject({ lostBelowDurable: false, damagedAt: null });
    // A full disk deletes segments before it saves the log start offset. The only replica then skips them.
    log.repair.skipUnsaved(log.repair.missingOldestEnd ?? log.start);
    expect(log.end, where).toBeGreaterThanOrEqual(this.kept.end);
    expect(log.start, where).toBeGreaterThanOrEqual(this.kept.start);
    const { records, markers } = contentsOf(readAll(log));
    const committed = records.filter((one) => !history.aborted.has(one.offset));
    expect(history.committed, where).toEqual(expect.arrayContaining(committed));
    const newest = [...history.last(log.end).values()].filter((one) => one.offset >= log.start);
    expect(committed, where).toEqual(expect.arrayContaining(newest));
    const aborts = [...markers].flatMap(([at, type]) => (type === "abort" ? [at] : []));
    const indexed = log.producers.abortedIn(log.start, log.end).map(({ lastOffset }) => lastOffset);
    expect(indexed, where).toEqual(expect.arrayContaining(aborts.filter((at) => hasData(records, at))));
    await this.sim.close();
    return directory.cleanShutdown;
  }
}

/** Whether the transaction that this marker ends has records in the log, according to the history. */
function hasData(records: readonly { readonly offset: number }[], marker: number): boolean {
  const producerOf = (at: number) =>
    history.batches.map((one) => readBatchHeader(one)).find(({ lastOffset }) => lastOffset >= at)?.producerId;
  const before = [...history.markers.keys()].findLast((at) => at < marker && producerOf(at) === producerOf(marker));
  return records.some(({ offset: at }) => at > (before ?? -1) && at < marker && producerOf(at) === producerOf(marker));
}

async function struck(at: number, removes = true): Promise<{ readonly life: Life; readonly lived: Promise<void> }> {
  const life = new Life(new FillingDisk(at), at, removes);
  const lived = life.live();
  await Promise.race([lived, life.sim.until("the disk is full", () => life.disk.isFull || life.isOver)]);
  return { life, lived };
}

describe("with ENOSPC at any disk call", () => {
  test("the logs resume when disk space is available again", async () => {
    for (const at of strikes(calls, 1, 9)) {
      const { life, lived } = await struck(at, at % 2 === 0);
      await life.sim.sleep(at % 3 === 0 ? 0 : 700);
      life.disk.isFull = false;
      await lived;
      expect(life.kept.end).toBe(history.end);
      await life.check();
    }
  }, 600_000);

  test("shutdown does not wait for disk space, and keeps durable records", async () => {
    const clean: boolean[] = [];
    for (const at of strikes(calls, 4, 9)) {
      const { life } = await struck(at);
      await life.sim.sleep(300);
      life.isStopping = true;
      life.directory?.stopWaiting();
      if (life.directory !== null) await life.sim.until("it has stopped", () => life.isOver, 1000);
      if (at % 2 === 0) life.sim.machine("n1").powerLoss();
      life.sim.machine("n1").powerOn();
      clean.push(await life.check());
    }
    expect(clean).toContain(false);
  }, 600_000);

  test("a power loss keeps durable records", async () => {
    for (const at of strikes(calls, 7, 9)) {
      const { life } = await struck(at);
      await life.sim.sleep([0, 0.3, 1, 3, 300][at % 5] ?? 0);
      life.sim.machine("n1").powerLoss();
      life.sim.machine("n1").powerOn();
      await life.check();
    }
  }, 600_000);
});

test("if descriptors run out at any disk call, the logs resume later and keep durable records", async () => {
  const play = async (at: number, losesPower: boolean): Promise<number> => {
    const life = new Life(new CrowdedDisk(at), at);
    const lived = life.live();
    await Promise.race([lived, life.sim.until("no descriptor is free", () => life.disk.isFull || life.isOver)]);
    await life.sim.sleep(700);
    if (losesPower) {
      life.sim.machine("n1").powerLoss();
      life.sim.machine("n1").powerOn();
    } else {
      life.disk.isFull = false;
      await lived;
      expect(life.kept.end).toBe(history.end);
    }
    await life.check();
    return life.disk.calls;
  };
  const opens = await play(1e6, false);
  expect(opens).toBeGreaterThan(100);
  for (const at of strikes(opens, 1, 9)) await play(at, false);
  for (const at of strikes(opens, 5, 18)) await play(at, true);
}, 600_000);

test("a compaction pass whose thread cannot start ends, and the log continues", async () => {
  const life = new Life(new CrowdedDisk(), 1);
  const run = vi.fn(() => Promise.reject(Object.assign(new Error("EAGAIN"), { code: "worker-ended" })));
  vi.spyOn(life.world, "worker").mockReturnValue({ run, end: () => undefined });
  await life.live();
  expect([run.mock.calls.length, life.kept.end]).toEqual([1, history.end]);
  await life.check();
});
