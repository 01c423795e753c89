/** Range assignment: members that have read the same lists compute the same shares, and together these are all partitions, each once. */
import fc from "fast-check";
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

test("whatever the group, each partition is in one share, in whichever order the list came", () => {
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 12 }), fc.integer({ min: 0, max: 64 }), (members, partitions) => {
      const ranges = rangesOf(numbers(partitions), members);
      expect(ranges.flat()).toEqual(numbers(partitions));
      expect(rangesOf(numbers(partitions).reverse(), members)).toEqual(ranges);
      const sizes = ranges.map((range) => range.length);
      expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(1);
    }),
  );
});

test("members that have read different lists compute shares that overlap, or leave a partition without an owner", () => {
  const share = (member: string, known: readonly string[]) => rangesOf(numbers(4), known.length)[known.indexOf(member)];
  const [before, after] = [
    ["a", "b"],
    ["a", "b", "c"],
  ];
  expect([share("a", after), share("b", before), share("c", after)]).toEqual([[0, 1], [2, 3], [3]]); // b has not heard that c came
  expect([share("a", before), share("b", after)]).toEqual([[0, 1], [2]]); // nor that it left
});
