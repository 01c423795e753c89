import { expect, test } from "vitest";
import { CorruptionState } from "../../../src/broker/log/repair/corruption-state.js";

const HOLE = { base: 5, next: 9 };
const recovered = (corruptRanges: (typeof HOLE)[], start: number) =>
  new CorruptionState({ corruptRanges, unreplayedFrom: 5, tornFrom: 5, start });

test.each([
  [8, 5],
  [9, null],
  [10, null],
])("a log forgets a torn write once the log start offset has passed it: start %i", (start, tornFrom) => {
  expect(recovered([HOLE], start).tornFrom).toBe(tornFrom);
  const running = recovered([HOLE], 0);
  running.raiseStart(start);
  expect(running.tornFrom).toBe(tornFrom);
});

test("new corruption is not treated as a torn write once an earlier torn range has been deleted", () => {
  const state = recovered([HOLE, { base: 15, next: 16 }], 13);
  expect(state.tornFrom).toBe(5);
  state.truncate(15);
  state.mark(20);
  expect(state.tornFrom).toBeNull();
});
