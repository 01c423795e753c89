import { expect, test } from "vitest";
import { table } from "../../../src/platform/base/terminal-table.js";

test("numbers are right-aligned, words are left-aligned, and lines have no trailing spaces", () => {
  expect(
    table(
      ["TOPIC", "COUNT", "NOTE"],
      [
        ["a", 1, "x"],
        ["longer-name", 12345678, ""],
      ],
    ),
  ).toBe(["TOPIC           COUNT  NOTE", "a                   1  x", "longer-name  12345678"].join("\n"));
});

test("a table without rows has only its header", () => {
  expect(table(["A", "B"], [])).toBe("A  B");
});

test("a dash aligns with numbers, wide characters take two columns, and control characters take one", () => {
  expect(
    table(
      ["GROUP", "LAG", "STATE"],
      [
        ["店舗", "-", "x"],
        ["a\nb", 1234, "y"],
      ],
    ).split("\n"),
  ).toEqual(["GROUP   LAG  STATE", "店舗      -  x", "a\ufffdb    1234  y"]);
});

test("a number with a unit is aligned as a number", () => {
  expect(
    table(
      ["TIME", "WHO"],
      [
        [{ figure: "0.5 s" }, "a"],
        [{ figure: "12 ms" }, "b"],
        ["-", "c"],
      ],
    ).split("\n"),
  ).toEqual([" TIME  WHO", "0.5 s  a", "12 ms  b", "    -  c"]);
});

test("a table may have more rows than a function can have arguments", () => {
  const rows = Array.from({ length: 200_000 }, () => ["g"]);
  expect(table(["GROUP"], rows).split("\n")).toHaveLength(200_001);
});
