/** The page's calculations, which need no browser. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { brief, bytes, dateTime, duration } from "../../../src/console/page/kit/format.js";
import { linePath, roundedUp } from "../../../src/console/page/kit/chart-paths.js";

test("amounts are formatted as in the CLI", () => {
  expect([0, 1_023, 1_536, 200 * 2 ** 20].map(bytes)).toEqual(["0 B", "1023 B", "1.5 KiB", "200 MiB"]);
  expect([0.254, 999, 12_345, 2e6].map(brief)).toEqual(["0.25", "999", "12.3k", "2M"]);
  expect([-5, 340, 4_240, 90_000, 604_800_000].map(duration)).toEqual(["0 s", "340 ms", "4.2 s", "90 s", "7 d"]);
});

test("a timestamp that is not a valid date is shown as a number", () =>
  expect(dateTime(9e15)).toBe("9000000000000000 ms"));

test("a chart's peak falls in the upper half of its scale", async () => {
  const peaks = fc.double({ min: 1.01, max: 1e15, noNaN: true });
  const holds = (peak: number, base: number) => roundedUp(peak, base) >= peak && roundedUp(peak, base) <= 2 * peak;
  await fc.assert(fc.property(peaks, fc.constantFrom(1_000, 1_024), holds), { seed: 1, numRuns: 5_000 });
});

test("a line has gaps for unknown values, and a dot for an isolated value", () =>
  expect(linePath([0, 10, null, 5, null], 10)).toBe("M0,1000L250,0h0M750,500h0"));
