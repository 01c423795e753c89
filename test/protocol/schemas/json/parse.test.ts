import { describe, expect, test } from "vitest";
import { SchemaError } from "../../../../src/protocol/schemas/schema-format-interface.js";
import { JSON_SCHEMA } from "../../../../src/protocol/schemas/json/json-schema.js";
import { DRAFT_2019, DRAFT_2020, DRAFT_4, DRAFT_6, parse } from "./schemas.js";

const STRING = { type: "string" };
const TEXT = '{ "type": "integer", "maximum": 9223372036854775807, "1": {"b": 1.0, "a": "ü"} }';

test("the stored form is compact and exact, and the normalized one is sorted", () => {
  const schema = parse(TEXT);
  expect(JSON_SCHEMA.print(schema, "stored")).toBe(TEXT.replaceAll(" ", ""));
  expect(JSON_SCHEMA.print(schema, "normalized")).toBe(
    '{"1":{"a":"ü","b":1.0},"maximum":9223372036854775807,"type":"integer"}',
  );
});

test.each([
  true,
  { examples: "x", $comment: ["a"], properties: { a: { enum: [] }, b: { items: [], maxItems: 0 } } },
  { $schema: DRAFT_2020, $defs: { a: { prefixItems: [] } } },
  { items: { minimum: 0, exclusiveMinimum: true } },
  { $schema: DRAFT_4, minimum: 0, exclusiveMinimum: true, items: { maximum: 1, exclusiveMaximum: false } },
  { $schema: DRAFT_6, exclusiveMinimum: 0, if: 1 },
  { $schema: DRAFT_2019, items: [STRING], $recursiveAnchor: true, additionalItems: { $recursiveRef: "#" } },
  { $schema: DRAFT_2020, prefixItems: [STRING], $dynamicAnchor: "a", items: { $dynamicRef: "#a" } },
  { $schema: "https://example.com/own", items: [STRING] },
  { enum: ["a", "a"], pattern: "\\p{Alpha}++", "connect.index": 0 },
  { const: { $ref: "data" }, properties: { $ref: STRING }, definitions: { unused: { $ref: "#/none" } } },
  { items: { $ref: "http://json-schema.org/draft-07/schema#" } },
  '{"properties":{"__proto__":{"type":"string"}}}',
])("%j is a schema", (schema) => {
  expect(JSON_SCHEMA.print(parse(schema), "stored")).toBe(typeof schema === "string" ? schema : JSON.stringify(schema));
});

test.each([
  [{ properties: { examples: "x" } }, "#/properties/examples must be"],
  [{ $schema: DRAFT_6, minimum: 0, exclusiveMinimum: true }, "#/exclusiveMinimum must be number"],
  ["{", "line 1, column 2"],
  ["[]", "an object, true or false, not an array"],
  [{ properties: { a: { type: "text" } } }, "draft 7: #/properties/a/type must be one of array, boolean"],
  [{ items: [{ minLength: -1 }] }, "#/items/0/minLength must be >= 0"],
  [{ exclusiveMinimum: true }, "#/exclusiveMinimum must be number"],
  [{ $schema: DRAFT_4, items: { exclusiveMinimum: 0 } }, "draft 4: #/items/exclusiveMinimum must be boolean"],
  [{ $schema: DRAFT_6, required: true }, "draft 6: #/required must be array"],
  [{ $schema: DRAFT_2019, $defs: { a: 1 } }, "draft 2019: #/$defs/a"],
  [{ $schema: DRAFT_2020, items: [STRING] }, "draft 2020: #/items"],
  [{ items: { $ref: "#/definitions/a" } }, 'The $ref "#/definitions/a" does not resolve to a schema'],
  [{ title: "t", items: { $ref: "#/title" } }, "does not resolve to a schema"],
  [{ $ref: "https://example.com/a.json" }, "Remote schemas are not fetched"],
  [{ $ref: "#" }, "resolves only to itself"],
  [{ items: { $ref: "#/$defs/a" }, $defs: { a: { $ref: "#/$defs/b" }, b: { $ref: "#/$defs/a" } } }, "only to itself"],
])("%j is rejected", (schema, reason) => {
  expect(() => parse(schema)).toThrow(SchemaError);
  expect(() => parse(schema)).toThrow(reason);
});

test("a schema beyond the size or depth limit is rejected", () => {
  expect(() => parse({ title: "x".repeat(4 * 1024 * 1024) })).toThrow("more than 4194304 bytes");
  expect(() => parse(`${'{"not":'.repeat(200)}{}${"}".repeat(200)}`)).toThrow("deeper than 200");
  parse(`{"$schema":"${DRAFT_2020}",${'"not":{'.repeat(199)}${"}".repeat(200)}`);
});

test("a stored schema is read and compared although it is invalid", () => {
  const invalid = {
    type: ["object", 1],
    required: true,
    properties: { a: { $ref: "gone" }, b: 1, c: { $ref: "#/c" } },
  };
  const schema = () => parse({ ...invalid, c: { $ref: "#/c" } }, {}, "lenient");
  expect(JSON_SCHEMA.incompatibilities(schema(), schema())).toEqual([]);
});

describe("a reference resolves to its schema", () => {
  const items = ($ref: string, more: object = {}) => ({ type: "array", items: { $ref }, ...more });
  const id = "https://example.com/a/root.json";
  test.each([
    ["by an escaped pointer", items("#/$defs/a~1b%20~0", { $defs: { "a/b ~": STRING } }), {}],
    ["below an unknown keyword", items("#/x/0", { x: [{ $ref: "#/x/1" }, STRING] }), {}],
    ["by an anchor", items("#a", { $defs: { x: { $anchor: "a", ...STRING } } }), {}],
    ["by an id of draft 4", items("#a", { $schema: DRAFT_4, definitions: { x: { id: "#a", ...STRING } } }), {}],
    ["by a relative id", items("b.json", { $id: id, $defs: { x: { $id: "/a/b.json", ...STRING } } }), {}],
    ["by its own address", items(`${id}#/$defs/x`, { $id: id, $defs: { x: STRING } }), {}],
    ["below a URN", items("#/$defs/x", { $id: "urn:a:b", $defs: { x: STRING } }), {}],
    ["by an import's name", items("b.json", { $id: "urn:a:b" }), { "b.json": STRING }],
    ["by an import's relative name", items("./b.json"), { "b.json": STRING }],
    ["by an import's address", items("b.json", { $id: id }), { "https://example.com/a/b.json": STRING }],
    ["by an import's id", items(id), { b: { $id: id, ...STRING } }],
    ["within an import", items("b#/x", { y: false }), { b: { x: { $ref: "#/y" }, y: STRING } }],
    ["through two imports", items("dir/b"), { c: STRING, "dir/b": { $ref: "c" } }],
  ])("%s", (_, schema, imports) => {
    const [referring, plain] = [parse(schema, imports), parse({ type: "array", items: STRING })];
    expect(JSON_SCHEMA.incompatibilities(referring, plain)).toEqual([]);
    expect(JSON_SCHEMA.incompatibilities(plain, referring)).toEqual([]);
  });
});

test("a JSON record is encoded and decoded as one line, without rounding large numbers", () => {
  const codec = JSON_SCHEMA.codec(parse({}));
  const [spread, line] = ['{\n "n": 9007199254740993,\n "s": "ü\\n"\n}', '{"n":9007199254740993,"s":"ü\\n"}'];
  expect(codec.decode(Buffer.from(spread))).toBe(line);
  expect(Buffer.from(codec.encode(spread)).toString()).toBe(line);
  expect(() => codec.decode(Uint8Array.of(0x22, 0xff, 0x22))).toThrow("not UTF-8");
  expect(() => codec.encode("{a}")).toThrow(SchemaError);
});
