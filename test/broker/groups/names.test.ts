import { expect, test } from "vitest";
import { Names } from "../../../src/broker/groups/offset-record-parser.js";

test("the name cache decodes many names correctly from a reused buffer, and a repeated name only once", () => {
  const made: string[] = [];
  const names = new Names((bytes) => {
    made.push(bytes.toString("utf8"));
    return bytes.toString("utf8");
  });
  const memory = Buffer.alloc(300);
  const read = (text: string) => names.at(memory, 3, memory.write(text, 3));
  const all = [...Array.from({ length: 20_000 }, (_, i) => `group ${i}`), "", "é", "x".repeat(290)];
  for (const text of [...all, ...all]) expect(read(text)).toBe(text);
  made.length = 0;
  for (let i = 0; i < 10; i++) read("again");
  expect(made).toEqual(["again"]);
});
