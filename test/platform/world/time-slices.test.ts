import { expect, test } from "vitest";
import { TimeSlices } from "../../../src/platform/world/time-slices.js";

/** `perTurn` counts the entries visited in each turn of the event loop. */
function loop(stepsMax: number) {
  const state = { nowMs: 0, perTurn: [0] };
  const turn = () => new Promise<void>((resolve) => setImmediate(() => (state.perTurn.push(0), resolve())));
  const slices = new TimeSlices({ nowMs: () => state.nowMs, yield: turn }, () => undefined, stepsMax);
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
  [250, [100, 99, 51]], // the step that ended a slice counts in the next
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

test("fifty concurrent tasks share one slice per turn, and a short task of another name waits one slice", async () => {
  const { state, slices, visit } = loop(100);
  const long = entries(50).map(() => slices.forEach("loading", entries(1_000), () => visit()));
  await slices.forEach("listing", entries(10), () => visit());
  expect(state.perTurn).toHaveLength(3);
  await Promise.all(long);
  expect(state.perTurn[0]).toBe(150); // each task takes one step before it first checks the slice
  expect(Math.max(...state.perTurn.slice(1))).toBe(99);
  expect(state.perTurn.reduce((sum, count) => sum + count)).toBe(50_010);
});

test.each([
  ["steps", 1, 0, [0, 100, 100, 50]],
  ["time", 0, 0.0625, [0, 80, 80, 80, 10]],
])("short tasks are resumed together until the slice has no %s left", async (_, steps, ms, perTurn) => {
  const { state, slices, visit } = loop(100);
  slices.task("loading").isOver(100);
  await Promise.all(
    entries(250).map(async () => {
      const slice = slices.task("batch validation");
      if (slice.isOver(steps)) await slice.next();
      visit(ms);
    }),
  );
  expect(state.perTurn).toEqual(perTurn);
});

test("a long task and a stream of short ones get alternate slices", async () => {
  const { state, slices, visit } = loop(100);
  const long = slices.forEach("loading", entries(400), () => visit());
  let served = 0;
  const short = entries(1_000).map(async () => {
    const slice = slices.task("batch validation");
    if (slice.isOver()) await slice.next();
    served++;
  });
  await long;
  expect([state.perTurn, served]).toEqual([[100, 99, 0, 99, 0, 99, 0, 3], 300]);
  await Promise.all(short);
});

test("a task that asks for its next slice continues in a later turn, even if this slice has time left", async () => {
  const { state, slices, visit } = loop(100);
  await Promise.all(
    entries(2).map(async () => {
      const slice = slices.task("retention");
      for (let i = 0; i < 3; i++) await slice.next().then(() => visit());
    }),
  );
  expect(state.perTurn).toEqual([0, 2, 2, 2]);
});

test("a long step is attributed to its task, and work after the task is not", async () => {
  const { state, slices, visit } = loop(2);
  await slices.forEach("retention", entries(3), (i) => visit(i === 2 ? 400 : 0));
  await new Promise((resolve) => setImmediate(resolve));
  state.nowMs += 1_000;
  expect(slices.times.takeLongest()).toEqual({ name: "retention", ms: 400 });
  expect(slices.times.takeLongest()).toBeNull();
});
