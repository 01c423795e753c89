import { expect, test } from "vitest";
import { drawSchedule, KINDS } from "./schedule.js";

const options = { seed: "7", forMs: 600_000, nodes: [1, 2, 3, 4, 5], kinds: KINDS };

test("the same seed gives the same schedule, and different seeds give different schedules", () => {
  expect(drawSchedule(options)).toEqual(drawSchedule(options));
  expect(drawSchedule({ ...options, seed: "8" }).faults).not.toEqual(drawSchedule(options).faults);
});

test("a ten-minute schedule has at least 60 faults and every kind, whatever the seed", () => {
  for (let seed = 0; seed < 200; seed++) {
    const { faults } = drawSchedule({ ...options, seed: String(seed) });
    expect(faults.length).toBeGreaterThanOrEqual(60);
    expect(new Set(faults.map(({ kind }) => kind)).size).toBe(KINDS.length);
  }
});

test("a schedule restricted to some kinds contains no other kinds", () => {
  const kinds = KINDS.filter(({ name }) => name === "kill" || name === "isolate");
  expect(new Set(drawSchedule({ ...options, kinds }).faults.map(({ kind }) => kind))).toEqual(
    new Set(["kill", "isolate"]),
  );
});
