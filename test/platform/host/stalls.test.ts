import { expect, test } from "vitest";
import { LoopTime } from "../../../src/platform/host/process/loop-time.js";
import { stallCause } from "../../../src/platform/host/process/event-loop-stall-cause.js";
import { PendingCalls } from "../../../src/platform/world/disk.js";

const IDLE = { stalledMs: 1_000, cpuMs: 0, runQueueMs: 0, gcMs: 0, diskMs: 0, work: null };
const work = { name: "retention", ms: 900 };

test.each([
  [{ cpuMs: 950, work }, "work", "busy with retention"],
  [{ cpuMs: 950, work: { ...work, ms: 20 } }, "work", "busy with unidentified work"],
  [{ cpuMs: 950, gcMs: 800, work }, "garbage-collection", "during retention"],
  [{ cpuMs: 10, diskMs: 900 }, "disk", "file system calls blocked"],
  [{ cpuMs: 100, runQueueMs: 900, diskMs: 900 }, "cpu-starvation", "CPU limit"],
  [{ diskMs: 990, wasStopped: true }, "not-running", "by a signal"],
  [{ cpuMs: 2, work }, "not-running", "suspended"],
])("a stall with %j has the cause %s", (facts, cause, detail) => {
  const found = stallCause({ ...IDLE, ...facts });
  expect(found.cause).toBe(cause);
  expect(found.detail).toContain(detail);
});

function pendingSync() {
  const time = { nowMs: 0 };
  const loop = new LoopTime(() => time.nowMs);
  const pending = new PendingCalls(() => loop.responsiveMs());
  loop.tick();
  pending.asked();
  return { time, loop, pending };
}

test("a stalled event loop does not make the disk look hung, whichever timer runs first afterwards", () => {
  const { time, loop, pending } = pendingSync();
  time.nowMs += 7_000;
  expect(pending.ms).toBe(350);
  loop.tick();
  expect(pending.ms).toBe(350);
});

test("a disk that hangs is noticed while the event loop runs, and when it blocks the loop", () => {
  const { time, loop, pending } = pendingSync();
  for (; time.nowMs < 4_000; time.nowMs += 100) loop.tick();
  expect(pending.ms).toBe(4_000);
  loop.inDiskCall(() => (time.nowMs += 5_000));
  loop.tick();
  expect(pending.ms).toBe(9_000);
});
