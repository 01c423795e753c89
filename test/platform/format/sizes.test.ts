import * as fc from "fast-check";
import { expect, test } from "vitest";
import { briefSizeText, exactSizeText, parseSize, sizeText } from "../../../src/platform/format/sizes.js";

test("sizes are printed in human-readable units", () =>
  expect([0, 1_023, 1_024, 52_428_800, 1_610_612_736, 163_840].map(sizeText)).toEqual([
    "0 bytes",
    "1023 bytes",
    "1 KiB",
    "50 MiB",
    "1.5 GiB",
    "160 KiB",
  ]));

test.each(["", "-1", "MiB", "50 miles", "1.5.2", "1,5M", "5 iB", "1e"])("%j is not a size", (text) =>
  expect(parseSize(text)).toBe(null),
);

test("a printed size parses back with an error of at most 5 percent", async () => {
  const anyBytes = fc.tuple(fc.nat(4_095), fc.nat(41)).map(([digits, power]) => digits * 2 ** power);
  const property = fc.property(anyBytes, (bytes) => {
    for (const text of [sizeText(bytes), briefSizeText(bytes)])
      expect(Math.abs((parseSize(text) ?? NaN) - bytes)).toBeLessThanOrEqual(bytes / 20);
    const exact = exactSizeText(bytes);
    expect(exact === null ? null : parseSize(exact)).toBe(bytes % 1_024 === 0 ? bytes : null);
  });
  await fc.assert(property, { seed: 1, numRuns: 1_000 });
});
