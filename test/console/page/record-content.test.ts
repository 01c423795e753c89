/** How the page interprets the bytes of a record. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { hexDump, schemaOf, textOf } from "../../../src/console/page/records/byte-format-detection.js";
import { blocksOf, layOutJson } from "../../../src/console/page/records/json-pretty-print.js";
import { likelyNumberOf, numbersOf } from "../../../src/console/page/records/decode-binary-numbers.js";

const laidOut = (text: string) =>
  layOutJson(text)
    ?.map((token) => token.text)
    .join("") ?? null;

test("JSON is formatted like JSON.stringify output", async () => {
  const values = fc.array(fc.jsonValue({ maxDepth: 4 }));
  await fc.assert(
    fc.property(values, (value) => void expect(laidOut(JSON.stringify(value))).toBe(JSON.stringify(value, null, 2))),
    { seed: 1 },
  );
});

test("numbers, escapes, key order and duplicate keys are preserved", () => {
  expect(laidOut('{"b":12345678901234567890,"1":1.0E+2,"b":"\\u00e9\\" ,"}')).toBe(
    '{\n  "b": 12345678901234567890,\n  "1": 1.0E+2,\n  "b": "\\u00e9\\" ,"\n}',
  );
});

test("deep nesting stays on one line, and invalid JSON or JSON with too many parts is left unchanged", () => {
  const deep = (depth: number) => `${"[".repeat(depth)}1${"]".repeat(depth)}`;
  expect(laidOut(deep(10_000))?.split("\n")).toHaveLength(33);
  expect(laidOut(deep(10_000))?.replace(/\s/g, "")).toBe(deep(10_000));
  for (const text of [deep(500_000), '{"a":1', "{a:1}", "12", ""]) expect(laidOut(text)).toBeNull();
});

test("large JSON is formatted in blocks of whole lines", () => {
  const value = Array.from({ length: 20_000 }, (_, id) => ({ id, name: `item\u2028${id}`, sold: true }));
  const blocks = blocksOf(layOutJson(JSON.stringify(value)) ?? []);
  expect(blocks).toHaveLength(501);
  expect(blocks.join("")).toBe(JSON.stringify(value, null, 2));
});

test.each([
  ["ff", "int8 -1, uint8 255"],
  ["012c", "int16 300"],
  ["0000002a", "int32 42"],
  ["3dcccccd", "int32 1036831949, float32 0.1"],
  ["7fffffffffffffff", "int64 9223372036854775807"],
  ["fffffffffffffffe", "int64 -2, uint64 18446744073709551614"],
  ["40091eb851eb851f", "int64 4614253070214989087, float64 3.14"],
  ["00002a", ""],
])("0x%s as a number is %j", (digits, expected) => {
  const readings = numbersOf(Buffer.from(digits, "hex"));
  expect(readings.map((one) => `${one.type} ${one.digits}`).join(", ")).toBe(expected);
});

test("the record list shows a binary id as a number, but not bytes that look like a hash or a flag", () => {
  const likely = ["0020000000000001", "ffffffff", "9b7c3a1f", "0001"].map((one) => Buffer.from(one, "hex"));
  expect(likely.map((one) => likelyNumberOf(one)?.digits)).toEqual(["9007199254740993", "-1", undefined, undefined]);
});

test("small binary numbers are not treated as text, although they are valid UTF-8", () => {
  for (const data of ["\0\0\0*", "\x08\x01", "\x08\x01\x12\x03abc", { base64: "/w==" }])
    expect(textOf({ data })).toBeNull();
  for (const data of ["a\tb\r\n", "\x1b[31mthe disk is full\x1b[0m", "\u202eabc"]) expect(textOf({ data })).toBe(data);
});

test("a schema registry prefix is recognized, and an 8-byte number is not mistaken for it", () => {
  expect(schemaOf(Buffer.from('\0\0\0\0\x07{"a":1}'))).toEqual({ id: 7, text: '{"a":1}' });
  expect(schemaOf(Buffer.from("\0\0\0\x01\0\x02a"))).toEqual({ id: 256, text: null });
  expect(schemaOf(Buffer.from("0000019b7c3a1f00", "hex"))).toBeNull();
  expect(hexDump(Buffer.from("0123456789abcdef\xff", "latin1")).split("\n")[1]).toMatch(/^0010 {2}ff +\.$/);
});
