import fc from "fast-check";
import { expect, test } from "vitest";
import { briefSizeText, exactSizeText, parseSize, sizeText } from "../../../src/platform/format/sizes.js";

test("amounts of data as people read them", () =>
  expect([0, 1_023, 1_024, 52_428_800, 1_610_612_736, 163_840].map(sizeText)).toEqual([
    "0 bytes",
    "1023 bytes",
    "1 KiB",
    "50 MiB",
    "1.5 GiB",
    "160 KiB",
  ]));

test.each(["", "-1", "MiB", "50 miles", "1.5.2", "1,5M", "5 iB", "1e"])("%j is no size", (text) =>
  expect(parseSize(text)).toBe(null),
);

test("what is printed is parsed again, and is off by a twentieth at most", () => {
  const anyBytes = fc.tuple(fc.nat(4_095), fc.nat(41)).map(([digits, power]) => digits * 2 ** power);
  const property = fc.property(anyBytes, (bytes) => {
    for (const text of [sizeText(bytes), briefSizeText(bytes)])
      expect(Math.abs((parseSize(text) ?? NaN) - bytes)).toBeLessThanOrEqual(bytes / 20);
    const exact = exactSizeText(bytes);
    expect(exact === null ? null : parseSize(exact)).toBe(bytes % 1_024 === 0 ? bytes : null);
  });
  fc.assert(property, { seed: 1, numRuns: 1_000 });
});
