import { expect, test } from "vitest";
import type { Clock } from "../../../src/platform/world/clock.js";
import { LeaseClock } from "../../../src/platform/world/lease-clock.js";

function machine() {
  let [nowMs, offsetMs] = [0, 1e12];
  const clock = new LeaseClock({ clock: { nowMs: () => nowMs, wallMs: () => nowMs + offsetMs } as Clock });
  return {
    ageMs: (sinceMs: number) => clock.nowMs(sinceMs) - sinceMs,
    step: (byMs: number) => void (offsetMs += byMs),
    run: (ms: number) => {
      nowMs += ms;
      clock.sample();
    },
  };
}

test("a suspend counts against earlier leases, before and after it is sampled, but not against later ones", () => {
  const { ageMs, step, run } = machine();
  run(100);
  step(5_000);
  expect(ageMs(50)).toBe(5_050);
  run(100);
  run(100);
  expect([ageMs(50), ageMs(250)]).toEqual([5_250, 50]);
});

test("a wall clock that is set back neither extends a lease nor hides a later suspend", () => {
  const { ageMs, step, run } = machine();
  step(-60_000);
  run(100);
  run(100);
  expect(ageMs(150)).toBe(50);
  step(5_000);
  expect(ageMs(150)).toBe(5_050);
});

test.each([
  ["after it was sampled", -5_000, true],
  ["before it was sampled", -60_000, false],
])("a suspend still counts if the wall clock is set back %s", (_, backMs, isSampled) => {
  const { ageMs, step, run } = machine();
  run(100);
  step(5_000);
  if (isSampled) run(0);
  step(backMs);
  expect(ageMs(50)).toBeGreaterThanOrEqual(5_050);
  run(100);
  expect(ageMs(50)).toBeGreaterThanOrEqual(5_150);
});

test.each([15, 16, 17, 100])("none of %i suspends is forgotten", (count) => {
  const { ageMs, step, run } = machine();
  for (let i = 0; i < count; i++) {
    step(10);
    run(1);
  }
  expect(ageMs(0)).toBe(11 * count);
});
