import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  ACTIVE_SHARE,
  FLOOR_SHARE,
  segmentsToClose,
  segmentsToDelete,
  yieldsToPressure,
} from "../../../src/broker/log/delete/disk-pressure-deletion.js";

type Written = readonly [bytes: number, lastAppendMs: number];

/** Each segment has ten offsets. */
const log = (name: string, written: readonly Written[], upTo = Infinity) => ({
  name,
  upTo,
  segments: written.map(([bytes, lastAppendMs], i) => ({ base: 10 * i, next: 10 * i + 10, bytes, lastAppendMs })),
});
type Log = ReturnType<typeof log>;
const tens = (...times: readonly number[]) => times.map((ms): Written => [10, ms]);

const deleted = (logs: readonly Log[], totalBytes: number, wantedBytes: number) =>
  segmentsToDelete(logs, { totalBytes, wantedBytes }).map((one) => `${one.log.name}${one.segment.base}`);

test("the oldest segments of all logs are deleted first, and no more than needed", () => {
  const logs = [log("a", tens(1, 4, 5, 9)), log("b", tens(2, 3, 6, 9))];
  expect(deleted(logs, 80, 0)).toEqual([]);
  expect(deleted(logs, 80, 30)).toEqual(["a0", "b0", "b10"]);
  expect(deleted(logs, 80, 31)).toEqual(["a0", "b0", "b10", "a10"]);
});

test("an active segment is kept regardless of age, as is a segment with unstable records", () => {
  expect(deleted([log("quiet", tens(0)), log("a", tens(1, 2, 3, 4), 19)], 40, 100)).toEqual(["a0"]);
});

test("logs are not emptied when another program has filled the disk", () => {
  const logs = [log("a", tens(1, 2, 3, 4, 5))];
  expect(deleted(logs, 200, 100)).toEqual([]);
  expect(deleted(logs, 161, 100)).toEqual([]);
  expect(deleted(logs, 160, 100)).toEqual(["a0"]);
});

test.each([
  [{}, true],
  [{ retentionMs: -1 }, false],
  [{ retentionMs: 5 * 365 * 86_400_000 }, true],
  [{ retentionMs: 10 * 365 * 86_400_000 }, false],
  [{ retentionMs: Number("9223372036854775807") }, false],
  [{ retentionBytes: 0 }, false],
  [{ cleanupCompact: true }, false],
  [{ cleanupDelete: false }, false],
])("disk pressure deletes segments of a topic with %j: %s", (own, yields) => {
  const defaults = { cleanupDelete: true, cleanupCompact: false, retentionMs: 604_800_000, retentionBytes: -1 };
  expect(yieldsToPressure({ ...defaults, ...own })).toBe(yields);
});

const anyLogs = fc
  .array(fc.tuple(fc.array(fc.tuple(fc.nat(100), fc.nat(20)), { minLength: 1, maxLength: 8 }), fc.nat(90)))
  .map((all) => all.map(([written, upTo], i) => log(String(i), written, upTo)));
const bytesOf = (ones: readonly ({ readonly bytes: number } | undefined)[]) =>
  ones.reduce((sum, one) => sum + (one?.bytes ?? 0), 0);

test("with any timestamps, each log loses only a prefix of stable, closed segments, and the minimum size is retained", async () => {
  const property = fc.property(anyLogs, fc.nat(4_000), fc.nat(2_000), (logs, totalBytes, wantedBytes) => {
    const doomed = segmentsToDelete(logs, { totalBytes, wantedBytes });
    for (const one of logs) {
      const own = doomed.filter((each) => each.log === one).map(({ segment }) => segment);
      expect(own).toEqual(one.segments.slice(0, own.length));
      expect(own.length).toBeLessThan(one.segments.length);
      expect(own.at(-1)?.next ?? 0).toBeLessThanOrEqual(one.upTo);
    }
    if (doomed.length === 0) return;
    const gone = doomed.map(({ segment }) => segment);
    expect(bytesOf(gone.slice(0, -1))).toBeLessThan(wantedBytes);
    expect(bytesOf(logs.flatMap((one) => one.segments)) - bytesOf(gone)).toBeGreaterThanOrEqual(
      totalBytes * FLOOR_SHARE,
    );
  });
  await fc.assert(property, { seed: 31, numRuns: 500 });
});

test("the largest active segments are rolled until the rest fit their budget", async () => {
  const property = fc.property(anyLogs, fc.nat(8_000), (logs, totalBytes) => {
    const closed = segmentsToClose(logs, totalBytes * ACTIVE_SHARE);
    const open = logs.filter((one) => !closed.includes(one)).map((one) => one.segments.at(-1));
    expect(bytesOf(open)).toBeLessThanOrEqual(totalBytes * ACTIVE_SHARE);
    const smallest = closed.at(-1)?.segments.at(-1);
    if (smallest === undefined) return;
    expect(bytesOf([...open, smallest])).toBeGreaterThan(totalBytes * ACTIVE_SHARE);
    expect(open.filter((one) => (one?.bytes ?? 0) > smallest.bytes)).toEqual([]);
  });
  await fc.assert(property, { seed: 31, numRuns: 500 });
});
