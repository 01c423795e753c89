/**
 * Range assignment: members that read the same lists compute the same assignment, which covers each partition exactly
 * once.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { rangesOf } from "../../../../src/testing/lab/old-consumer/ownership-history.js";

const numbers = (count: number) => Array.from({ length: count }, (_, i) => i);

test("ranges are contiguous, and the first ones are longer by one", () => {
  expect(rangesOf(numbers(8), 3)).toEqual([
    [0, 1, 2],
    [3, 4, 5],
    [6, 7],
  ]);
  expect(rangesOf(numbers(2), 3)).toEqual([[0], [1], []]);
  expect(rangesOf(numbers(2), 0)).toEqual([]);
});

test("for any group and list order, each partition is assigned exactly once", async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 12 }), fc.integer({ min: 0, max: 64 }), (members, partitions) => {
      const ranges = rangesOf(numbers(partitions), members);
      expect(ranges.flat()).toEqual(numbers(partitions));
      expect(rangesOf(numbers(partitions).reverse(), members)).toEqual(ranges);
      const sizes = ranges.map((range) => range.length);
      expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(1);
    }),
  );
});

test("members that read different lists compute overlapping or incomplete assignments", () => {
  const share = (member: string, known: readonly string[]) => rangesOf(numbers(4), known.length)[known.indexOf(member)];
  const [before, after] = [
    ["a", "b"],
    ["a", "b", "c"],
  ];
  // b does not know that c has joined
  expect([share("a", after), share("b", before), share("c", after)]).toEqual([[0, 1], [2, 3], [3]]);
  expect([share("a", before), share("b", after)]).toEqual([[0, 1], [2]]); // b does not know that c has left
});
