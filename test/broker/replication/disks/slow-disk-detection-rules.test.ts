import { expect, test } from "vitest";
import {
  afterSlowRun,
  isSlowAmong,
  nextSpeed,
  NORMAL,
  WINDOW_MS,
  type SlowDisk,
} from "../../../../src/broker/replication/disks/slow-disk-detection-rules.js";
import type { PeerReport } from "../../../../src/controller/coordination/peer-reports.js";
import { nodeId } from "../../../../src/platform/base/branded-id-types.js";
import { RecentSyncs, SyncTimes } from "../../../../src/platform/world/slow-fsync-tracker.js";

/** The disk of broker 1. The peers are brokers 2, 3 and so on. */
class Disk {
  speed = NORMAL;
  nowMs = 0;

  run(windows: number, syncMs: number | null, peersMs: readonly number[] = [2, 2], loopDelayMs = 1): string {
    const peers = peersMs.map((ms, i) => ({ id: nodeId(i + 2), syncMs: ms }));
    for (let i = 0; i < windows; i++)
      this.speed = nextSpeed(this.speed, { nowMs: (this.nowMs += WINDOW_MS), syncMs, loopDelayMs, peers });
    return this.speed.name;
  }

  windowsToRecover(): number {
    let windows = 1;
    while (this.run(1, 2) === "slow" && windows < 1_000) windows++;
    return windows;
  }
}

test("a disk is slow after five slow windows in a row, and a shorter stall is ignored", () => {
  const disk = new Disk();
  expect([disk.run(4, 2_000), disk.run(1, 2), disk.run(4, 2_000)]).toEqual(["normal", "normal", "normal"]);
  expect(disk.run(1, 2_000)).toBe("slow");
});

test.each([
  ["199 ms against 2 ms", 199, [2, 2], "normal"],
  ["200 ms against 2 ms", 200, [2, 2], "slow"],
  ["799 ms against 100 ms", 799, [100, 100], "normal"],
  ["800 ms against 100 ms", 800, [100, 100], "slow"],
  ["as slow as the others", 2_000, [2_000, 2_000], "normal"],
  ["as slow as one of two others", 2_000, [2, 2_000], "normal"],
  ["as slow as one of four others", 2_000, [2, 2_000, 2, 2], "slow"],
  ["without another to compare with", 2_000, [], "normal"],
])("a disk that is %s", (_, syncMs, peersMs, state) => {
  expect(new Disk().run(20, syncMs, peersMs)).toBe(state);
});

test("a window between the slow and fast thresholds does not reset slow detection", () => {
  const disk = new Disk();
  expect([disk.run(4, 1_000), disk.run(1, 1_000, [2, 200]), disk.run(1, 1_000)]).toEqual(["normal", "normal", "slow"]);
});

test.each([
  ["199 ms against 2 ms", 199, [2, 2], "normal"],
  ["200 ms against 2 ms", 200, [2, 2], "slow"],
  ["799 ms against 100 ms", 799, [100, 100], "normal"],
  ["800 ms against 100 ms", 800, [100, 100], "slow"],
])("a disk that settles at %s ends in the same state, whether or not it was slow", (_, syncMs, peersMs, state) => {
  const disk = new Disk();
  disk.run(5, 2_000);
  expect([disk.run(6, syncMs, peersMs), new Disk().run(6, syncMs, peersMs)]).toEqual([state, state]);
});

test("a disk that crosses the threshold again and again changes its state only a few times", () => {
  const disk = new Disk();
  const states = Array.from({ length: 100 }, () => [disk.run(5, 210), disk.run(6, 190)]).flat();
  expect(states.filter((state, i) => state !== (states[i - 1] ?? "normal"))).toEqual(["slow", "normal", "slow"]);
});

test("one slow sample does not restart the long recovery period of a disk that was slow repeatedly", () => {
  const disk = new Disk();
  for (let i = 0; i < 2; i++) expect([disk.run(5, 2_000), disk.run(12, 2)]).toEqual(["slow", "normal"]);
  expect([disk.run(5, 2_000), disk.run(20, 2), disk.run(1, 2_000)]).toEqual(["slow", "slow", "slow"]);
  expect(disk.windowsToRecover()).toBe(10);
});

test("a busy event loop does not make a disk slow", () => {
  expect(new Disk().run(20, 600, [2, 2], 150)).toBe("normal");
});

test("a slow disk recovers after six consecutive windows that are not slow, but not by being idle", () => {
  const disk = new Disk();
  disk.run(5, 2_000);
  expect(disk.run(20, null)).toBe("slow");
  expect([disk.run(5, 99), disk.run(1, 200), disk.run(5, 99)]).toEqual(["slow", "slow", "slow"]);
  expect(disk.run(1, 99)).toBe("normal");
});

test("a disk is no longer slow once the others are as slow", () => {
  const disk = new Disk();
  disk.run(5, 2_000);
  expect(disk.run(6, 2_000, [1_000, 1_000])).toBe("normal");
});

test("each relapse doubles the time to recover, up to 32 minutes, and an hour without one resets it", () => {
  const disk = new Disk();
  const episode = () => (disk.run(5, 2_000), disk.windowsToRecover());
  expect(Array.from({ length: 8 }, episode)).toEqual([6, 12, 24, 48, 96, 192, 384, 384]);
  disk.run(720, 2);
  expect(episode()).toBe(6);
});

test("a replica is slow only if most of the partition's other replicas are on faster disks", () => {
  const disk = new Disk();
  disk.run(5, 2_000, [2_000, 2_000, 2, 2, 2]);
  const among = (...others: number[]) => isSlowAmong(disk.speed as SlowDisk, others.map(nodeId));
  expect([among(), among(2, 3), among(2, 4), among(4), among(4, 5)]).toEqual([false, false, false, true, true]);
});

const peer = (syncMs: number, agoMs = 0): Partial<PeerReport> => ({ current: { syncMs, agoMs } });

/** The speed at the end of the last fsync. Each fsync is written as "begin-end", in milliseconds. */
function afterSyncs(
  syncs: string,
  peers = [peer(2), peer(2)],
  { resumedMs = -Infinity, isOwnDelay = false, speed = NORMAL } = {},
) {
  const recent = new RecentSyncs();
  let nowMs = 0;
  for (const [beganMs = 0, endMs = 0] of syncs.split(" ").map((one) => one.split("-").map(Number)))
    recent.add(beganMs, (nowMs = endMs), isOwnDelay);
  const reports = peers.map((one, i) => ({ from: nodeId(i + 2), syncMs: 2, unreachable: [], ...one }));
  const run = recent.slowRun(nowMs);
  return run === null ? speed : afterSlowRun(speed, run, { nowMs, resumedMs, reports });
}

const SLOW_RUN = "0-2000 2000-4000";

test.each([
  ["4 s of fsyncs of 2 s", "slow", SLOW_RUN],
  ["less than 4 s", "normal", "0-2000 2000-3999"],
  ["fsyncs of 1 s", "slow", "0-1000 1000-2000 2000-3000 3000-4000"],
  ["a faster fsync in between", "normal", "0-2000 2000-2999 3000-5000"],
  ["one stall of several fsyncs", "normal", "0-9000 5000-9001"],
  ["slow fsyncs 3 s apart", "slow", "0-2000 5000-7000"],
  ["slow fsyncs further apart", "normal", "0-2000 5001-7000"],
])("after %s, a disk is %s", (_, name, syncs) => {
  expect(afterSyncs(syncs).name).toBe(name);
});

test.each([
  ["eight times as fast", "slow", [peer(250), peer(2)]],
  ["less than eight times as fast", "normal", [peer(251), peer(2)]],
  ["measured 3 s ago", "slow", [peer(2, 3_000), peer(2, 3_000)]],
  ["measured earlier", "normal", [peer(2, 3_001), peer(2, 3_001)]],
  ["idle", "normal", [{ current: null }, { current: null }]],
  ["slow on a disk that is idle now", "normal", [{ ...peer(2), syncMs: 2_000 }, peer(2)]],
  ["not all upgraded", "normal", [peer(2), peer(2), {}]],
])("next to peers that are %s, a disk with fsyncs of 2 s is %s after 4 s", (_, name, peers) => {
  expect(afterSyncs(SLOW_RUN, peers).name).toBe(name);
});

test("fsyncs that a pause of the process or background I/O delayed do not make a disk slow", () => {
  expect(afterSyncs(SLOW_RUN, undefined, { resumedMs: 1 }).name).toBe("normal");
  expect(afterSyncs(SLOW_RUN, undefined, { isOwnDelay: true }).name).toBe("normal");
});

test("a relapse doubles the time to recover even if it is detected early", () => {
  const speed = { ...NORMAL, recovery: { atMs: 0, windows: 6 } };
  expect(afterSyncs(SLOW_RUN, undefined, { speed })).toMatchObject({ name: "slow", windowsNeeded: 12 });
});

test("a slow fsync fades from a broker's report, and an idle disk reports nothing", () => {
  const recent = new RecentSyncs();
  recent.add(0, 2_000, false);
  recent.add(3_999, 4_000, false);
  expect([4_000, 6_000, 7_001].map((nowMs) => recent.current(nowMs)?.syncMs)).toEqual([1_000, 500, undefined]);
});

test("many fast fsyncs do not hide a long one", () => {
  const times = new SyncTimes();
  for (let i = 0; i < 2_000; i++) times.add(1);
  times.add(2_000);
  expect([times.take(WINDOW_MS), times.take(WINDOW_MS)]).toEqual([800.4, null]);
});

test("one outlier among a few fsyncs hardly counts", () => {
  const times = new SyncTimes();
  for (const tookMs of [5, 5, 5, 300]) times.add(tookMs);
  expect(times.take(WINDOW_MS)).toBeLessThan(20);
});
