import * as fc from "fast-check";
import { expect, test } from "vitest";
import { commaList, listed, numberRanges, someNames } from "../../../src/platform/format/lists.js";

test("a list is split at commas, without spaces and empty items", () => {
  expect(["", " , ", "a", " a, b c ,,0"].map(commaList)).toEqual([[], [], ["a"], ["a", "b c", "0"]]);
});

test("a list in a sentence has 'and' before its last item, or counts the omitted items", () => {
  expect([[], [1], [1, 2], [1, 2, 3]].map(listed)).toEqual(["", "1", "1 and 2", "1, 2 and 3"]);
  expect([2, 3].map((most) => someNames(["a", "b", "c"], most))).toEqual(["a, b and 1 more", "a, b, c"]);
});

test("a list that is printed in full is parsed again", async () => {
  const property = fc.property(fc.uniqueArray(fc.nat(), { minLength: 1 }), (ids) => {
    const text = someNames(ids.map(String), ids.length);
    expect(numberRanges(text)).toEqual(ids);
    expect(commaList(text)).toEqual(ids.map(String));
  });
  await fc.assert(property, { seed: 1 });
});
