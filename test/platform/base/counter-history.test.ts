import { expect, test } from "vitest";
import { CounterHistory, latelyMs, noSums, SPANS, spanStartMs } from "../../../src/platform/base/counter-history.js";

test.each([1, 2, 3, 4, 5])(
  "a counter history returns the sum of the amounts added in each time interval, seed %i",
  (seed) => {
    let drawn = seed;
    const below = (end: number) => (drawn = (drawn * 48_271) % 0x7fffffff) % end;
    const history = new CounterHistory(2);
    const counted: { atMs: number; column: number; amount: number }[] = [];
    const sum = (column: number, fromMs: number, toMs: number) =>
      counted.reduce(
        (all, one) => all + (one.column === column && one.atMs >= fromMs && one.atMs < toMs ? one.amount : 0),
        0,
      );
    for (let [i, nowMs] = [0, 1.7e12]; i < 1_000; i++) {
      const one = { atMs: nowMs, column: below(2), amount: below(100) - 10 };
      history.add(one.atMs, one.column, one.amount);
      counted.push(one);
      nowMs += below(below(100) === 0 ? 5_000_000 : 20_000);
      if (i % 97 !== 0) continue;
      for (const span of Object.values(SPANS)) {
        const [sums, startMs] = [noSums(2, span), spanStartMs(span, nowMs)];
        history.sumInto(sums, span, nowMs);
        const expected = (column: number, step: number) =>
          sum(column, startMs + step * span.stepMs, startMs + (step + 1) * span.stepMs);
        expect(sums).toEqual(sums.map((steps, column) => steps.map((_, step) => expected(column, step))));
      }
      expect(history.lately(nowMs)).toEqual([0, 1].map((column) => sum(column, nowMs - latelyMs(nowMs), Infinity)));
    }
  },
);

test("a history restarts after the clock is set back", () => {
  const history = new CounterHistory(1);
  history.add(10_000_000, 0, 5);
  history.add(1_000_000, 0, 2);
  expect(history.lately(1_000_000)).toEqual([2]);
});
