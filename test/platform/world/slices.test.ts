import { expect, test } from "vitest";
import { Slices } from "../../../src/platform/world/slices.js";

/** `perTurn` counts the entries visited in each turn of the event loop. */
function loop(stepsMax: number) {
  const state = { nowMs: 0, perTurn: [0] };
  const turn = () => new Promise<void>((resolve) => setImmediate(() => (state.perTurn.push(0), resolve())));
  const slices = new Slices({ nowMs: () => state.nowMs, yield: turn }, () => undefined, stepsMax);
  const visit = (ms = 0) => {
    state.nowMs += ms;
    state.perTurn.push((state.perTurn.pop() ?? 0) + 1);
  };
  return { state, slices, visit };
}

const entries = (length: number) => Array.from({ length }, (_, i) => i);

test.each([
  [99, [99]],
  [100, [100, 0]],
  [250, [100, 100, 50]],
])("%i entries are visited in slices of at most 100", async (count, perTurn) => {
  const { state, slices, visit } = loop(100);
  await slices.forEach("expiry", entries(count), () => visit());
  expect(state.perTurn).toEqual(perTurn);
});

test("slow entries end a slice after 5 ms", async () => {
  const { state, slices, visit } = loop(100);
  await slices.forEach("expiry", entries(20), () => visit(1));
  expect(state.perTurn).toEqual([6, 5, 5, 4]);
});

test("fifty concurrent tasks share one slice per turn, and a short one does not wait for the long ones to end", async () => {
  const { state, slices, visit } = loop(100);
  const long = entries(50).map(() => slices.forEach("loading", entries(1_000), () => visit()));
  await slices.forEach("listing", entries(10), () => visit());
  expect(state.perTurn).toHaveLength(52);
  await Promise.all(long);
  expect(state.perTurn[0]).toBe(150); // each task takes one step before it first asks
  expect(Math.max(...state.perTurn.slice(1))).toBe(100);
  expect(state.perTurn.reduce((sum, count) => sum + count)).toBe(50_010);
});

test("a long step is attributed to its task, and work after the task is not", async () => {
  const { state, slices, visit } = loop(2);
  await slices.forEach("retention", entries(3), (i) => visit(i === 2 ? 400 : 0));
  await new Promise((resolve) => setImmediate(resolve));
  state.nowMs += 1_000;
  expect(slices.times.takeLongest()).toEqual({ name: "retention", ms: 400 });
  expect(slices.times.takeLongest()).toBeNull();
});
