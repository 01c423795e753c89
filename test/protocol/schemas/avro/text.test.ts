import { describe, expect, test } from "vitest";
import { AVRO } from "../../../../src/protocol/schemas/avro/schema-format-adapter.js";
import { SchemaError, type SchemaForm } from "../../../../src/protocol/schemas/schema-format-interface.js";
import { array, doubling, enumOf, field, fixed, parse, record } from "./schemas.js";

const textOf = (schema: unknown) => JSON.stringify(schema);

/** Also checks that printing is idempotent. */
function print(text: string, form: SchemaForm = "stored", ...imported: unknown[]): string {
  const imports = imported.map((schema) => ({ name: "other", text: textOf(schema) }));
  const printed = AVRO.print(AVRO.parse({ text, imports }, "strict"), form);
  expect(AVRO.print(AVRO.parse({ text: printed, imports }, "strict"), form)).toBe(printed);
  return printed;
}

describe("the stored form", () => {
  // prettier-ignore
  test.each([
    ["a primitive is its name", '{"type": "string", "doc": "x"} // a comment', '"string"'],
    ["keys have Java's order", '{"aliases":["n.O"],"x":1,"fields":[{"y":2,"aliases":["b"],"order":"IGNORE","default":1,"doc":"d","type":"int","name":"a"}],"doc":"","name":"n.R","type":"record"}',
      '{"type":"record","name":"R","namespace":"n","doc":"","fields":[{"name":"a","type":"int","doc":"d","default":1,"order":"ignore","aliases":["b"],"y":2}],"x":1,"aliases":["O"]}'],
    ["numbers are Java's", '{"type":"int","x":[1e2,1.50,1e7,0.0001,-0,-0.0,9223372036854775807]}', '{"type":"int","x":[100.0,1.5,1.0E7,1.0E-4,0,-0.0,9223372036854775807]}'],
    ["escapes are Java's", '{"type":"int","x":"\\u001f\\\\u001f\\u00e9\\/"}', '{"type":"int","x":"\\u001F\\\\u001fé/"}'],
  ])("%s", (_, text, expected) => expect(print(text)).toBe(expected));

  const [E, F] = [enumOf("E", ["A"]), fixed("F", 1)];
  const inN = (...types: unknown[]) => ({
    type: "record",
    name: "R",
    namespace: "n",
    fields: types.map((type, at) => field(`f${at}`, type)),
  });
  const bare = { type: "fixed", name: "F", namespace: "", size: 1 };

  test.each([
    ["a repeated namespace goes", inN({ ...E, namespace: "n" }, "n.E", "n.R"), inN(E, "E", "R")],
    ["an empty namespace stays", inN(bare, "F"), inN(bare, "F")],
    ["a name that two types have stays apart", inN(bare, F, ".F", "F"), inN(bare, F, ".F", "F")],
    ["a definition moves to its first use", inN("E", E), inN(E, "E")],
    ["an equal definition becomes a name", inN(E, { ...E, doc: "again" }), inN(E, "E")],
    ["a name in an object is a name", inN(E, { type: "E" }), inN(E, "E")],
  ])("%s", (_, schema, expected) => expect(print(textOf(schema))).toBe(textOf(expected)));

  test("a referenced schema is written by name, and a type nested in that schema is written in full", () => {
    const other = record("n.Other", [field("e", E)]);
    expect(print(textOf(inN("n.Other", "E")), "stored", other)).toBe(textOf(inN("Other", E)));
    expect(print('["n.Other"]', "normalized", other)).toBe('["n.Other"]');
  });

  test("normalizing does not alter a type that is defined inside a referenced schema", () => {
    const inner = record("Inner", [field("a", "double", { default: 1 })]);
    const other = record("n.Other", [field("inner", inner)]);
    expect(print(textOf(inN("Inner")), "normalized", other)).toBe(textOf(inN(inner)));
  });

  test("a float's default may be a number in a string", () => {
    const withDefaults = (...defaults: unknown[]) =>
      textOf(
        record(
          "R",
          defaults.map((value, at) => field(`f${at}`, "float", { default: value })),
        ),
      );
    expect(print(withDefaults("1.5", "NaN"))).toBe(withDefaults(1.5, "NaN"));
  });
});

test("the normalized form sorts properties and aliases, and keeps docs and defaults", () => {
  const decimal = { type: "bytes", a: 0, scale: 2, precision: 4, logicalType: "decimal" };
  const fields = [field("b", decimal, { aliases: ["z", "y"], q: 1, p: 2 }), field("a", "double", { default: 1 })];
  expect(
    print(textOf(record("R", fields, { doc: "d", y: { b: 1, a: 2 }, x: 0, aliases: ["T", "S"] })), "normalized"),
  ).toBe(
    '{"type":"record","name":"R","doc":"d","fields":[' +
      '{"name":"b","type":{"type":"bytes","logicalType":"decimal","precision":4,"scale":2,"a":0},"aliases":["y","z"],"p":2,"q":1},' +
      '{"name":"a","type":"double","default":1.0}],"x":0,"y":{"a":2,"b":1},"aliases":["S","T"]}',
  );
});

const withField = (type: unknown, more: object = {}) => record("R", [field("a", type, more)]);

test.each([
  [5, "In the schema: 5 is not a type"],
  [{}, 'In the schema: "type" is missing'],
  [{ type: "array" }, '"items" is missing'],
  [{ type: "record", name: "R" }, 'In record R: "fields" is missing'],
  [withField("Other"), "In field R.a: the type Other is not defined"],
  [withField("int", { order: "up" }), '"order" must be one of'],
  [withField("int", { aliases: "b" }), '"aliases" must be an array'],
  [record("R", [field("a", "int"), field("a", "int")]), "it has the field a twice"],
  [record("int"), "a type cannot be named int"],
  [record("R".repeat(1_001)), "more than 1000 characters"],
  [enumOf("E", ["A", "A"]), "it has the symbol A twice"],
  [fixed("F", -1), '"size" must be an int'],
  [[array("int"), array("long")], "the union has array twice"],
  [["null", ["int"]], "a union cannot contain a union"],
  [record("R", [field("a", fixed("F", 1)), field("b", fixed("F", 2))]), "In fixed F: it is defined twice"],
])("a schema that cannot be interpreted is always rejected: %#", (schema, message) => {
  expect(() => parse(schema, "lenient")).toThrow(SchemaError);
  expect(() => parse(schema)).toThrow(message);
});

test.each([
  [record("my-record"), '"my-record" is not a valid name'],
  [record("R", [], { namespace: "a.1" }), '"1" is not a valid name'],
  [record("R", [field("a b", "int")]), 'In record R: "a b" is not a valid name'],
  [enumOf("E", ["A-1"]), 'In enum E: "A-1" is not a valid name'],
  [enumOf("E", ["A"], { default: "B" }), 'the default "B" is not one of its symbols'],
  [withField("string", { default: null }), "In field R.a: the default is null, which is not a valid string"],
  [withField("int", { default: 2 ** 31 }), "not a valid int"],
  [withField(["null", "int"], { default: "null" }), "not a valid null or int"],
  [withField(record("S", [field("b", "int")]), { default: {} }), "not a valid record S"],
  [withField("R", { default: {} }), "not a valid record R"],
])("an invalid name or default is accepted only in an already stored schema: %#", (schema, message) => {
  expect(() => parse(schema)).toThrow(message);
  expect(JSON.parse(AVRO.print(parse(schema, "lenient"), "stored"))).toEqual(schema);
});

test("an error in a referenced schema names the reference", () => {
  const source = { text: '"int"', imports: [{ name: "n.Other", text: '"Gone"' }] };
  expect(() => AVRO.parse(source, "strict")).toThrow("In the reference n.Other: In the schema: the type Gone is not");
});

test("defaults that contain each other are checked once", () => {
  expect(() => parse(doubling(60, "int", { default: {} }))).toThrow("not a valid record L0");
  const valid = textOf(doubling(60, "null", { default: {} }));
  expect(print(valid)).toBe(valid);
});

test.each([70, 3_000])("a schema whose stored form would be too deep is rejected: %i names", (count) => {
  const link = (at: number) => record(`C${at}`, at === count ? [] : [field("a", `C${at + 1}`)]);
  expect(() => parse(Array.from({ length: count + 1 }, (_, at) => link(at)))).toThrow("nested deeper than 200 levels");
});
