import { expect, test } from "vitest";
import { boundedDelayMs } from "../../../src/platform/base/clamp-timer-delay.js";

test("any configured delay is clamped between the minimum and the longest delay that a timer supports", () => {
  const longest = 2 ** 31 - 1;
  const given = [Number(-(2n ** 63n)), -1, 0, 1, 10, 11, longest, longest + 1, Number(2n ** 63n - 1n)];
  expect(given.map((ms) => boundedDelayMs(ms, 10))).toEqual([10, 10, 10, 10, 10, 11, longest, longest, longest]);
  expect(given.map((ms) => boundedDelayMs(ms))).toEqual([0, 0, 0, 1, 10, 11, longest, longest, longest]);
});
