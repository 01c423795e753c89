/** Pretty-printing of a schema, and the diff between two schemas. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { aroundChanges, differenceOf } from "../../../src/console/page/schemas/line-diff.js";
import { prettyLines } from "../../../src/console/page/schemas/pretty-print.js";

const SIGNS = { same: " ", removed: "-", added: "+" };
const order = (...fields: readonly string[]) => `{"type":"record","name":"Order","fields":[${fields.join(",")}]}`;

function commonLength(a: readonly string[], b: readonly string[]): number {
  let row = Array.from({ length: b.length + 1 }, () => 0);
  for (const line of a) {
    const next = [0];
    for (const [j, other] of b.entries())
      next.push(line === other ? (row[j] ?? 0) + 1 : Math.max(row[j + 1] ?? 0, next[j] ?? 0));
    row = next;
  }
  return row.at(-1) ?? 0;
}

test("a new field adds one line, with all digits of its default, and distant lines are omitted", () => {
  const id = '{"name":"id","type":["null","long"]}';
  const added = '{"name":"n","type":"long","default":9007199254740993}';
  const { lines } = differenceOf(prettyLines(order(id)), prettyLines(order(id, added)));
  expect(aroundChanges(lines).map((one) => (typeof one === "number" ? one : SIGNS[one.kind] + one.text))).toEqual([
    2,
    '   "name": "Order",',
    '   "fields": [',
    '     {"name": "id", "type": ["null", "long"]},',
    '+    {"name": "n", "type": "long", "default": 9007199254740993}',
    "   ]",
    " }",
  ]);
});

test("pretty-printing changes only whitespace, and leaves other text unchanged", async () => {
  const isSame = (text: string) => void expect(JSON.parse(prettyLines(text).join("\n"))).toEqual(JSON.parse(text));
  await fc.assert(fc.property(fc.json(), isSame), { seed: 1, numRuns: 300 });
  expect(prettyLines('syntax = "proto3";\r\n\r\nmessage A {}\n')).toEqual(['syntax = "proto3";', "", "message A {}"]);
});

test("a diff contains both texts, and no more changes than needed", async () => {
  const text = fc.array(fc.constantFrom("a", "b", "c", "d"), { maxLength: 30, size: "max" });
  const holds = (before: readonly string[], after: readonly string[]) => {
    const { lines } = differenceOf(before, after);
    const without = (kind: string) => lines.filter((one) => one.kind !== kind).map((one) => one.text);
    expect([without("added"), without("removed")]).toEqual([before, after]);
    expect(lines.filter(({ kind }) => kind === "same")).toHaveLength(commonLength(before, after));
  };
  await fc.assert(fc.property(text, text, holds), { seed: 1, numRuns: 1_000 });
});

test("huge texts are diffed exactly if they differ little, and approximately if they differ a lot", () => {
  const before = Array.from({ length: 50_000 }, (_, i) => `line ${i}`);
  const changedEvery = (n: number) =>
    differenceOf(
      before,
      before.map((line, i) => (i % n === 1 ? "other" : line)),
    );
  const few = changedEvery(500);
  expect([few.isRough, few.lines.length]).toEqual([false, 50_100]);
  expect(changedEvery(2).isRough).toBe(true);
});
