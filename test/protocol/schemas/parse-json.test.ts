import * as fc from "fast-check";
import { expect, test } from "vitest";
import { parseJson, printJson, sortJsonKeys } from "../../../src/protocol/schemas/parse-json.js";

test("numbers keep their digits, and keys their order", () => {
  const text = '{"b":9223372036854775807,"1":1.50,"__proto__":{"x":-0},"a":[1E+400,null,true,"\\n"]}';
  expect(printJson(parseJson(text))).toBe(text);
});

test("a repeated key keeps its first position and its last value", () => {
  expect(printJson(parseJson('{"a":1,"b":2,"a":3}'))).toBe('{"a":3,"b":2}');
});

test("keys are sorted at every level", () => {
  expect(printJson(sortJsonKeys(parseJson('{"b":[{"2":0,"10":0}],"B":1}')))).toBe('{"B":1,"b":[{"10":0,"2":0}]}');
});

test("comments are treated as whitespace only if enabled", () => {
  const text = '/* a */ ["//", // b\n 1]';
  expect(printJson(parseJson(text, { comments: true }))).toBe('["//",1]');
  expect(() => parseJson(text)).toThrow('line 1, column 1: expected a value, found "/"');
  expect(() => parseJson("1 /*/", { comments: true })).toThrow("a comment is not closed");
});

test.each([
  ["", "line 1, column 1: expected a value, found the end of the text"],
  ['{\n  "a": 1,\n}', 'line 3, column 1: expected a key in double quotes, found "}"'],
  ["[01]", 'line 1, column 3: expected "," or "]", found "1"'],
  ['"a\nb"', 'line 1, column 3: expected the closing quote, found "\\n"'],
  ['"\\x"', "line 1, column 2: unknown escape in a string"],
  ["{} x", 'line 1, column 4: expected the end of the text, found "x"'],
])("%j is rejected with the error position", (text, message) => {
  expect(() => parseJson(text)).toThrow(message);
});

test("nesting is accepted up to the limit", () => {
  const nested = (depth: number) => "[".repeat(depth) + "]".repeat(depth);
  expect(printJson(parseJson(nested(200)))).toBe(nested(200));
  expect(() => parseJson(nested(201))).toThrow("column 201: nested deeper than 200 levels");
});

test("parsing and printing match the built-in JSON, even with a character removed", async () => {
  const attempt = (read: () => unknown) => {
    try {
      return read();
    } catch {
      return "refused";
    }
  };
  const property = fc.property(fc.jsonValue({ stringUnit: "binary" }), fc.nat(), (value, at) => {
    const text = JSON.stringify(value, null, 2);
    expect(printJson(parseJson(text), "  ")).toBe(text);
    const cut = text.slice(0, at % text.length) + text.slice((at % text.length) + 1);
    expect(attempt(() => JSON.parse(printJson(parseJson(cut))))).toEqual(attempt(() => JSON.parse(cut)));
  });
  await fc.assert(property, { seed: 1, numRuns: 200 });
});
