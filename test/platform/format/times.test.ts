import * as fc from "fast-check";
import { afterEach, expect, test, vi } from "vitest";
import { dateTimeText, parseTime, timeText } from "../../../src/platform/format/times.js";

afterEach(() => void vi.unstubAllEnvs());

const anyTime = fc.integer({ min: Date.UTC(2001, 0), max: Date.UTC(2100, 0) });

test.each(["UTC", "Asia/Kolkata", "America/St_Johns"])("a time that is printed in %s is parsed again", async (zone) => {
  vi.stubEnv("TZ", zone);
  const property = fc.property(anyTime, (ms) => {
    expect(parseTime(timeText(ms))).toEqual({ sinceMs: ms, isLocal: false });
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});

test("a time as the console prints it is parsed again, in the machine's zone", async () => {
  vi.stubEnv("TZ", "Asia/Kolkata"); // This zone has no daylight saving time, so no local time is ambiguous.
  const property = fc.property(anyTime, (ms) => {
    expect(parseTime(dateTimeText(ms))).toEqual({ sinceMs: ms, isLocal: true });
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});
