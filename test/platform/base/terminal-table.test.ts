import { expect, test } from "vitest";
import { table } from "../../../src/platform/base/terminal-table.js";

test("numbers line up on the right, words on the left, nothing trails", () => {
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

test("without rows there is the head alone", () => {
  expect(table(["A", "B"], [])).toBe("A  B");
});

test("what is not there stands under the numbers; wide letters take two columns, signs that would break a line one", () => {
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

test("a figure with its unit is a number, too", () => {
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
