import { expect, test } from "vitest";
import { decodeProgress, encodeProgress } from "../../../../src/broker/replication/scrub/progress-file.js";
import { delayMs, nextRange, remainingBytes } from "../../../../src/broker/replication/scrub/schedule.js";

const WEEK_MS = 7 * 86_400_000;
const times = { intervalMs: WEEK_MS, uptimeMs: 3_600_000, wallMs: 1e12 };
const completed = (tookMs: number, agoMs = 0) => ({
  running: null,
  last: { bytes: 1, tookMs, endedMs: times.wallMs - agoMs },
});
const running = { cursor: { key: "a/0", offset: 5, end: 9 }, bytes: 7, tookMs: 1.5 };

test.each([
  [0, WEEK_MS, 60_000],
  [59_999, WEEK_MS, 1],
  [60_000, WEEK_MS, 0],
  [0, 2_000, 2_000],
])(
  "%d ms after startup, with an interval of %d ms, a scrub pass begins or resumes in %d ms",
  (uptimeMs, intervalMs, ms) => {
    for (const progress of [{ running: null, last: null }, { ...completed(1e6), running }, completed(1, WEEK_MS)])
      expect(delayMs(progress, { ...times, uptimeMs, intervalMs })).toBe(ms);
  },
);

test.each([
  [0, 60_000],
  [600, 60_000],
  [601, 60_100],
  [WEEK_MS / 100, WEEK_MS],
  [2 * WEEK_MS, WEEK_MS],
])("a pass that took %d ms is followed by a pause of %d ms", (tookMs, pauseMs) => {
  expect([0, pauseMs - 1, pauseMs + 1].map((agoMs) => delayMs(completed(tookMs, agoMs), times))).toEqual([
    pauseMs,
    1,
    0,
  ]);
});

test("a completion time in the future does not postpone the next pass", () => {
  expect(delayMs(completed(1e6, -WEEK_MS), times)).toBe(0);
});

const log = {
  start: 3,
  writtenEnd: 28,
  segments: [0, 10, 20].map((base) => ({ base, next: base + 10, bytes: 1_000 })),
};

test.each([
  ["begins at the log start", 0, 25, { from: 3, upTo: 10 }],
  ["stays within a segment", 10, 25, { from: 10, upTo: 20 }],
  ["excludes records written during the log's turn", 20, 25, { from: 20, upTo: 25 }],
  ["excludes truncated records", 20, 40, { from: 20, upTo: 28 }],
  ["is empty at the end of the turn", 25, 25, null],
  ["is empty after a truncation below the cursor", 30, 40, null],
  ["is empty after retention has deleted the turn's records", 0, 2, null],
])("the next offset range to scrub %s", (_, offset, end, range) => {
  expect(nextRange({ key: "", offset, end }, log)).toEqual(range);
});

test("the remaining size counts partly verified segments proportionally", () => {
  expect(remainingBytes({ key: "", offset: 5, end: 22 }, log)).toBe(1_700);
});

test("a progress file with a flipped bit or a torn end never yields wrong progress", () => {
  const progress = { sequence: 3, ...completed(5), running };
  const bytes = encodeProgress(progress);
  expect(decodeProgress(bytes)).toEqual(progress);
  for (let at = 0; at < bytes.length; at++) {
    expect([null, progress]).toContainEqual(decodeProgress(bytes.subarray(0, at)));
    for (let bit = 0; bit < 8; bit++)
      expect(decodeProgress(bytes.map((byte, i) => (i === at ? byte ^ (1 << bit) : byte)))).toBeNull();
  }
});
