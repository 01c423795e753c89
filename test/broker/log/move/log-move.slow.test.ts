/** Moves of a log between disks: while it changes, and when the process or a disk fails at any call. MOVE_SEEDS=100 runs more seeds. */
import { beforeAll, describe, expect, test } from "vitest";
import { offset } from "../../../../src/platform/base/branded-id-types.js";
import { fatesOf } from "../../../../src/broker/log/move/recover-interrupted-moves.js";
import type { PartitionLog } from "../../../../src/broker/log/partition-log.js";
import { initCodecs } from "../../../../src/protocol/records/compression-codecs.js";
import { LiveSimulation } from "../../../testing/sim-host/live-simulation.js";
import { contentsOf, History } from "../compact/history.js";
import { append, drawsFrom, headersOf, NOW, readAll, recordsOf } from "../world.js";
import { boot, foldersOn, machineOf, PATHS, start, take } from "./two-disks.js";

beforeAll(() => initCodecs());

const [A, B, C] = PATHS;
const seeds = (count: number) => Array.from({ length: Number(process.env["MOVE_SEEDS"] ?? count) }, (_, seed) => seed);

function historyOf(seed: number, batches: number): History {
  const history = new History(drawsFrom(seed), 8);
  for (let i = 0; i < batches; i++) history.step();
  return history;
}

/**
 * Checks that the log has exactly the history's batches between its start and end offsets, and their aborted
 * transactions.
 */
function expectPrefix(log: PartitionLog, history: History): void {
  const wanted = history.batches.filter((batch) =>
    headersOf(batch).every(({ base, last }) => last >= log.start && base < log.end),
  );
  expect(readAll(log).equals(Buffer.concat(wanted))).toBe(true);
  const known = log.producers.abortedIn(log.start, log.end);
  for (const { lastOffset } of known) expect(history.markers.get(lastOffset)).toBe("abort");
  const open = log.producers.unstableFrom(log.end) ?? log.end;
  const isKnown = (at: number) => known.some(({ firstOffset, lastOffset }) => firstOffset <= at && at < lastOffset);
  expect([...history.aborted].filter((at) => at >= log.start && at < open && !isKnown(at))).toEqual([]);
  expect(log.inspect().corruptRanges).toEqual([]);
}

/** Appends the rest of the history, a batch every few milliseconds, while the log is open. */
async function feed({ world, log }: Awaited<ReturnType<typeof start>>, batches: readonly Uint8Array[], everyMs = 3) {
  for (const batch of batches) {
    if (log.isClosed) return;
    take(log, batch);
    await world.clock.sleep(everyMs);
  }
}

async function filled(seed: number, history: History, count: number, settings = {}) {
  const sim = new LiveSimulation({ seed });
  const machine = machineOf(sim);
  const node = await start(boot(machine), settings);
  for (const batch of history.batches.slice(0, count)) take(node.log, batch);
  await sim.until("the log is synced", () => node.log.durableEnd === node.log.end);
  return { sim, machine, node };
}

describe("a log that moves from disk to disk", () => {
  test.each(seeds(4))("is appended to, truncated and shortened meanwhile, seed %i", async (seed) => {
    const draw = drawsFrom(seed);
    const history = historyOf(seed, 150);
    const { sim, machine, node } = await filled(seed, history, 20);
    const { log } = node;
    const bases = history.batches.map((batch) => headersOf(batch)[0]?.base ?? 0);
    node.given.rate = seed % 2 === 0 ? 200_000 : Number.MAX_SAFE_INTEGER;
    const visited = new Set<string>();
    for (let next = 20; next < bases.length;) {
      visited.add(node.where());
      if (!node.isMoving() || draw(60) === 0) await node.moveTo(PATHS[draw(3)] ?? A);
      const first = bases.indexOf(log.start);
      if (draw(25) === 0 && next - first > 8) {
        next -= 1 + draw(6);
        await log.truncateTo(offset(bases[next] ?? 0));
      } else if (draw(25) === 0 && next - first > 12) await log.raiseStart(offset(bases[first + draw(8)] ?? 0));
      else take(log, history.batches[next++] as Uint8Array);
      await sim.sleep(draw(40));
      if (log.writtenEnd === log.end && draw(8) === 0) expectPrefix(log, history);
    }
    await sim.until("all is synced and moved", () => log.durableEnd === log.end && foldersOn(machine).length === 1);
    expect(visited.size).toBeGreaterThan(1);
    expect(node.moves.failureOf(node.replica)).toBeNull();

    machine.powerLoss();
    const again = await start(boot(machine));
    expect([again.log.start, again.log.end, again.log.recovery.lostBelowDurable]).toEqual([log.start, log.end, false]);
    expectPrefix(again.log, history);
    await sim.close();
  });

  test.each(seeds(4))("is compacted meanwhile, seed %i", async (seed) => {
    const history = historyOf(seed, 120);
    history.settle();
    const settings = { cleanupCompact: true, cleanupDelete: false };
    const { sim, machine, node } = await filled(seed, history, 30, settings);
    const { log } = node;
    let isFed = false;
    void feed(node, history.batches.slice(30), 25).then(() => (isFed = true));
    let saved = 0;
    for (let turn = 0; !isFed; turn++) {
      if (!node.isMoving()) await node.moveTo(PATHS[turn % 3] ?? A);
      const upTo = Math.min(log.durableEnd, log.producers.unstableFrom(log.durableEnd) ?? Infinity);
      const tools = { keysMaxBytes: 1 << 20, pace: () => Promise.resolve(true) };
      const report = await log.compaction.run({ nowMs: NOW, upTo, forgetBelow: 0 }, tools);
      expect(report?.ended?.reason ?? "changed").toBe("changed");
      saved += (report?.bytesBefore ?? 0) - (report?.bytesAfter ?? 0);
      await sim.sleep(20);
    }
    await sim.until("all is synced and moved", () => log.durableEnd === log.end && foldersOn(machine).length === 1);
    expect(saved).toBeGreaterThan(0);
    expect(node.moves.failureOf(node.replica)).toBeNull();
    const before = readAll(log);
    const committed = contentsOf(before).records.filter((one) => !history.aborted.has(one.offset));
    expect(new Map(committed.map((one) => [one.key, one]))).toEqual(history.last());

    machine.powerLoss();
    const again = await start(boot(machine), settings);
    expect(readAll(again.log).equals(before)).toBe(true);
    expect(again.log.recovery.lostBelowDurable).toBe(false);
    await sim.close();
  });

  test.each(seeds(2))("is in one directory, with all synced data, after a crash at any call, seed %i", async (seed) => {
    const draw = drawsFrom(seed);
    const history = historyOf(seed, 60);
    const homes = new Set<string>();
    for (let crashAt = 1, isOver = false; !isOver; crashAt += 1 + draw(14)) {
      const { sim, machine, node } = await filled(seed * 10_000 + crashAt, history, 6);
      await node.log.raiseStart(offset(headersOf(history.batches[1] as Uint8Array)[0]?.base ?? 0));
      const how = () => (draw(4) === 0 ? "kill" : "power");
      machine.crashAfter(crashAt, node.world, how());
      node.world.own(node.moveTo(B), "moving");
      node.world.own(feed(node, history.batches.slice(6), 8), "writing");
      await sim.until("moved, or crashed", () => node.world.halted || foldersOn(machine).join() === `${B}/t-0`);
      isOver = !node.world.halted;
      if (isOver) machine.powerLoss();

      const interrupted = boot(machine);
      machine.crashAfter(60 + draw(120), interrupted, how());
      interrupted.own(start(interrupted), "starting");
      await sim.sleep(draw(60));
      machine.crash();

      const again = await start(boot(machine));
      expect(again.found).toHaveLength(1);
      homes.add(again.found.join());
      expect(again.log.recovery.lostBelowDurable).toBe(false);
      expect(again.log.start).toBe(node.log.start);
      expect(again.log.end).toBeGreaterThanOrEqual(node.log.durableEnd);
      expectPrefix(again.log, history);
      await sim.until("one folder is left", () => foldersOn(machine).length === 1);
      await sim.close();
    }
    expect([...homes].sort()).toEqual([A, B]);
  });

  test.each(seeds(1))("loses nothing when either disk fails at any time and then recovers, seed %i", async (seed) => {
    const draw = drawsFrom(seed);
    const history = historyOf(seed, 60);
    const outcomes = new Set<string>();
    for (let turn = 0, afterMs = 0, isOver = false; !isOver; turn++, afterMs += draw(30) / 10) {
      const { sim, machine, node } = await filled(seed, history, 6);
      const broken = turn % 2 === 0 ? "/a" : "/b";
      void node.moveTo(B);
      const fed = feed(node, history.batches.slice(6), 8).catch(() => undefined);
      await sim.sleep(afterMs);
      isOver = foldersOn(machine).join() === `${B}/t-0`;
      machine.disk.volume(broken).failed = true;
      await fed;
      await sim.sleep(1_000);
      expect(sim.halts).toEqual([]);
      expect(node.isMoving()).toBe(false);
      expect(node.log.isClosed).toBe(node.where().startsWith(broken));
      if (!node.log.isClosed) expect(node.log.durableEnd).toBe(history.end);
      outcomes.add(`${broken} failed, log in ${node.where()}`);
      await node.moves.close();

      machine.powerLoss();
      machine.disk.volume(broken).failed = false;
      const again = await start(boot(machine));
      expect(again.found).toHaveLength(1);
      expect(again.log.end).toBeGreaterThanOrEqual(node.log.durableEnd);
      expectPrefix(again.log, history);
      await sim.close();
    }
    expect(outcomes.size).toBeGreaterThanOrEqual(3);
  });
});

describe("a move", () => {
  async function slow(topic = "t") {
    const sim = new LiveSimulation();
    const machine = machineOf(sim);
    const settings = { segmentBytes: 1 << 20 };
    const node = await start(boot(machine), settings, topic);
    for (let i = 0; i < 40; i++) append(node.log, { valueBytes: 100_000 });
    node.log.requestSync();
    await sim.until("the log is synced", () => node.log.durableEnd === 40);
    node.given.rate = 1_000_000;
    const only = (path: string) =>
      sim.until(`only ${path} is left`, () => foldersOn(machine).join() === `${path}/${topic}-0`);
    return { sim, machine, node, only, restart: () => start(boot(machine), settings, topic) };
  }

  test("obeys the throttle, and reports its progress", async () => {
    const { sim, node, only } = await slow();
    const sinceMs = sim.nowMs;
    expect(await node.moveTo(B)).toEqual({ error: "NONE", message: null });
    await sim.sleep(1_500);
    expect([...node.moves.futures()]).toMatchObject([{ path: B, topic: "t", partition: 0, lag: 20 }]);
    await only(B);
    expect(sim.nowMs - sinceMs).toBeGreaterThan(3_800);
    expect(sim.nowMs - sinceMs).toBeLessThan(4_600);
    await sim.close();
  });

  test("pauses at a rate of 0, and resumes immediately when the rate is raised", async () => {
    const { sim, node, only } = await slow();
    node.given.rate = 0;
    await node.moveTo(B);
    await sim.sleep(60_000);
    expect(node.where()).toBe(A);
    node.given.rate = 100_000_000;
    const sinceMs = sim.nowMs;
    await only(B);
    expect(sim.nowMs - sinceMs).toBeLessThan(1_000);
    await sim.close();
  });

  test.each([3, 0])("recopies data that was truncated to %i and replaced by data of the same size", async (to) => {
    const { sim, node, only } = await slow();
    await node.moveTo(B);
    await sim.sleep(1_500);
    await node.log.truncateTo(offset(to));
    for (let i = to; i < 40; i++) append(node.log, { valueBytes: 100_000, fill: "w" }, 2);
    await only(B);
    const firsts = recordsOf(readAll(node.log)).map(({ value }) => value[0]);
    expect(firsts.join("")).toBe("v".repeat(to) + "w".repeat(40 - to));
    await sim.close();
  });

  test("is redirected, and cancelled by naming the replica's own directory, even if that is cordoned", async () => {
    const { sim, machine, node } = await slow();
    await node.moveTo(B);
    await sim.sleep(1_000);
    await node.moveTo(C);
    expect(foldersOn(machine)).toEqual([`${A}/t-0`, `${C}/t-0-future`]);
    node.given.cordoned = A;
    expect((await node.moveTo(A)).error).toBe("NONE");
    expect(foldersOn(machine)).toEqual([`${A}/t-0`]);
    expect(node.moves.failureOf(node.replica)).toBeNull();
    await sim.close();
  });

  test("is resumed after a restart, even with the longest name of a topic", async () => {
    const { sim, machine, node, only, restart } = await slow("t".repeat(249));
    await node.moveTo(B);
    await sim.sleep(1_000);
    expect(foldersOn(machine).map((name) => name.length < 255)).toEqual([false, true]);
    await node.moves.close();
    machine.crash();
    const again = await restart();
    await only(B);
    expect(readAll(again.log).length).toBe(node.log.bytes);
    await sim.close();
  });

  test("ends without a trace when its replica is removed", async () => {
    const { sim, machine, node } = await slow();
    await node.moveTo(B);
    await sim.sleep(1_000);
    node.held.clear();
    await node.directories.of(node.log).deleteLog(node.log);
    await sim.until("nothing is left", () => foldersOn(machine).length === 0);
    expect(sim.halts).toEqual([]);
    await sim.close();
  });

  test.each([
    ["before it begins", 0, 19 << 20],
    ["meanwhile", 1_000, 0],
  ])("fails, and deletes its copy, if the target lacks disk space %s", async (_, afterMs, freeBytes) => {
    const { sim, machine, node, only } = await slow();
    const fill = () => machine.disk.volume("/b").leaveFree(freeBytes);
    if (afterMs === 0) fill();
    await node.moveTo(B);
    await sim.sleep(afterMs);
    if (afterMs > 0) fill();
    await only(A);
    expect(node.moves.failureOf(node.replica)).toMatch(/not enough disk space in \/b\/logs|^full: /);
    expect(node.directories.online).toHaveLength(3);
    await sim.close();
  });

  test("moves a log off a completely full disk", async () => {
    const { sim, machine, node, only } = await slow();
    machine.disk.volume("/a").leaveFree(0);
    await node.moveTo(B);
    await only(B);
    expect(node.directories.online).toHaveLength(3);
    await sim.close();
  });

  test("leaves its partial copy as a stray when the log's own disk fails", async () => {
    const { sim, machine, node } = await slow();
    await node.moveTo(B);
    await sim.sleep(1_000);
    machine.disk.volume("/a").failed = true;
    await sim.until("it is set aside", () => foldersOn(machine).includes(`${B}/t-0-stray`));
    await sim.close();
  });
});

test("a log's directory is deleted only if a newer or equal copy exists, and a possibly stale copy is not trusted", () => {
  expect(fatesOf([null], false)).toEqual(["keep"]);
  expect(fatesOf([null, "moving-in"], false)).toEqual(["keep", "delete"]);
  expect(fatesOf(["moving-out", "moving-in"], true)).toEqual(["keep", "delete"]);
  expect(fatesOf(["moving-out", "moving-in"], false)).toEqual(["doubt", "delete"]);
  expect(fatesOf(["moving-out", null], true)).toEqual(["delete", "keep"]);
  expect(fatesOf(["moving-out"], true)).toEqual(["doubt"]);
  expect(fatesOf(["moving-in"], true)).toEqual(["doubt"]);
  expect(fatesOf(["moving-out"], false)).toEqual(["wait"]);
  expect(fatesOf(["moving-in", "moving-in", "moving-out"], true)).toEqual(["stray", "stray", "doubt"]);
});
