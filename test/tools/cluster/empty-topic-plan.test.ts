import { expect, test } from "vitest";
import { cutOf, offsetOrTime, unreadIn } from "../../../src/tools/cluster/empty-topic-plan.js";

test("the deletion offset stays within the log, the requested offset and the last stable offset", () => {
  for (let start = 0; start < 4; start++)
    for (let end = start; end < 6; end++)
      for (let stable = 0; stable <= end; stable++)
        for (let wanted = 0; wanted < 8; wanted++) {
          const { before, records, spared } = cutOf({ partition: 0, start, stable, end }, wanted);
          const held = Array.from({ length: end - start }, (_, i) => start + i);
          expect(held.filter((at) => at < before)).toEqual(held.filter((at) => at < wanted && at < stable));
          expect([records, spared]).toEqual([before - start, held.filter((at) => at < wanted && at >= stable).length]);
        }
});

test("a group misses the records between its offset and the deletion offset, in partitions it reads", () => {
  const cuts = [0, 1, 2, 3].map((partition) => cutOf({ partition, start: 10, stable: 50, end: 50 }, 30));
  expect(unreadIn(cuts, new Map([5, 25, 40].entries()))).toBe(20 + 5);
});

test("--before reads a bare number as an offset, and rejects input that is neither an offset nor a time", () => {
  expect(["1798761599", "-7d", "@1798761599"].map(offsetOrTime)).toMatchObject([
    1798761599,
    { agoMs: 604_800_000 },
    { sinceMs: 1798761599000 },
  ]);
  for (const text of ["", "-1", "6M", "1.5", "-99999999999999d"]) expect(() => offsetOrTime(text)).toThrow("must be");
});
