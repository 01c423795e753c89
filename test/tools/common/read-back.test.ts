import { expect, test } from "vitest";
import type { Clock } from "../../../src/platform/world/clock.js";
import { readBack } from "../../../src/tools/common/read-back.js";

/** The state that is read is the current time, and it counts as the expected state from `visibleMs` on. */
function readUntil(visibleMs: number, forMs: number) {
  let nowMs = 0;
  const clock = { nowMs: () => nowMs, sleep: (ms: number) => Promise.resolve(void (nowMs += ms)) } as Clock;
  const read = () => Promise.resolve(nowMs);
  return readBack(clock, { forMs, everyMs: 500 }, read, (state) => state >= visibleMs);
}

test.each([0, 1_500, 2_000])("a change that is visible after %i ms is confirmed", async (visibleMs) => {
  expect(await readUntil(visibleMs, 2_000)).toEqual({ state: visibleMs, isConfirmed: true });
});

test.each([0, 2_000])("a change that is not visible within %i ms is not confirmed", async (forMs) => {
  expect(await readUntil(forMs + 500, forMs)).toEqual({ state: forMs, isConfirmed: false });
});
