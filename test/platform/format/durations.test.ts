import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  durationText,
  exactDurationText,
  measuredDurationText,
  parseDuration,
} from "../../../src/platform/format/durations.js";

/** Every order of magnitude is as likely as any other. */
const anyMs = fc.tuple(fc.nat(9_999), fc.nat(8)).map(([digits, power]) => digits * 10 ** power);

test("a number without a unit uses the caller's default unit, or is rejected", () => {
  expect(parseDuration("1.5", { bareUnit: "s" })).toBe(1_500);
  expect(parseDuration("1_500", { bareUnit: "ms" })).toBe(1_500);
  expect(parseDuration("1500")).toBe(null);
});

test.each(["", " ", "-1", "-1s", "s", "1h30", "1h and", "1.5.2s", "5 constructor"])("%j is not a duration", (text) =>
  expect(parseDuration(text, { bareUnit: "s" })).toBe(null),
);

test.each([
  [-5, "0 s"],
  [0, "0 s"],
  [340, "340 ms"],
  [999.6, "1 s"],
  [4_240, "4.2 s"],
  [9_960, "10 s"],
  [10_900, "10 s"],
  [119_999, "119 s"],
  [120_000, "2 min"],
  [129_600_000, "36 h"],
  [315_360_000_000, "3650 d"],
])("%d ms is printed as %s", (ms, text) => expect(durationText(ms)).toBe(text));

test.each([
  [0, "0 ms"],
  [0.4204, "0.42 ms"],
  [81.54, "81.5 ms"],
  [5_021, "5.02 s"],
  [-12_500, "\u221212.5 s"],
  [750_000, "12.5 min"],
])("a measured %d ms is printed as %s", (ms, text) => expect(measuredDurationText(ms)).toBe(text));

test("a printed duration parses back with an error of less than its last digit", async () => {
  const property = fc.property(anyMs, (ms) => {
    const text = durationText(ms);
    const lastDigitMs = ms >= 1_000 && ms < 10_000 ? 100 : parseDuration(text.replace(/[\d.]+/, "1"));
    expect(Math.abs((parseDuration(text) ?? NaN) - ms)).toBeLessThan(lastDigitMs ?? NaN);
    expect(Math.abs((parseDuration(measuredDurationText(ms)) ?? NaN) - ms)).toBeLessThanOrEqual(ms / 199);
    const exact = exactDurationText(ms);
    expect(exact === null ? null : parseDuration(exact)).toBe(ms % 1_000 === 0 ? ms : null);
  });
  await fc.assert(property, { seed: 1, numRuns: 1_000 });
});
