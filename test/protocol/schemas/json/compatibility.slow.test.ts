import { Ajv } from "ajv";
import { expect, test } from "vitest";
import { JSON_SCHEMA } from "../../../../src/protocol/schemas/json/json-schema.js";
import { drawsFrom, type Draw } from "../../../draws.js";
import { breaks, DRAFT_2019, DRAFT_2020, DRAFT_4, parse } from "./schemas.js";

const of =
  (type: string | string[]) =>
  (more: object = {}) => ({ type, ...more });
const [string, number, integer, array] = [of("string"), of("number"), of("integer"), of("array")];
const [S, N, I, NULL] = [string(), number(), integer(), { type: "null" }];
const open = (properties: object = {}, more: object = {}) => ({ type: "object", properties, ...more });
const closed = (properties: object = {}, more: object = {}) =>
  open(properties, { additionalProperties: false, ...more });
const others = (schema: unknown, properties: object = {}) => open(properties, { additionalProperties: schema });
const patterned = (patternProperties: object, properties: object = {}) => closed(properties, { patternProperties });
const tuple = (items: unknown[], additionalItems: unknown = true) => array({ items, additionalItems });
const needs = (dependencies: object) => open({}, { dependencies });
const list = (value: object) => open({ value, next: { $ref: "#" } });
const ref = (name: string | number) => ({ $ref: `#/$defs/${name}` });
const PARTIAL = "NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL";
const SUBSCHEMAS = "COMBINED_TYPE_SUBSCHEMAS_CHANGED";

type Row = [change: string, wide: unknown, narrow: unknown, ...differences: string[]];

/**
 * Changing from the wide schema to the narrow schema is incompatible for the stated reason. The reverse change is
 * compatible.
 */
// prettier-ignore
const NARROWINGS: Row[] = [
  ["anything gets a type", {}, S, "TYPE_CHANGED #/"],
  ["a type becomes false", S, false, "TYPE_CHANGED #/"],
  ["number becomes integer", N, I, "TYPE_NARROWED #/"],
  ["maxLength is added", S, string({ maxLength: 5 }), "MAX_LENGTH_ADDED #/maxLength"],
  ["maxLength falls", string({ maxLength: 10 }), string({ maxLength: 9 }), "MAX_LENGTH_DECREASED #/maxLength"],
  ["minLength is added", S, string({ minLength: 1 }), "MIN_LENGTH_ADDED #/minLength"],
  ["minLength rises", string({ minLength: 1 }), string({ minLength: 2 }), "MIN_LENGTH_INCREASED #/minLength"],
  ["a pattern is added", S, string({ pattern: "a" }), "PATTERN_ADDED #/pattern"],
  ["maximum is added", N, number({ maximum: 0 }), "MAXIMUM_ADDED #/maximum"],
  ["maximum falls by one beyond 2^53", '{"maximum":9223372036854775808}', '{"maximum":9223372036854775807}', "MAXIMUM_DECREASED #/maximum"],
  ["minimum is added", I, integer({ minimum: 0 }), "MINIMUM_ADDED #/minimum"],
  ["minimum rises", number({ minimum: -10 }), number({ minimum: -9.5 }), "MINIMUM_INCREASED #/minimum"],
  ["exclusiveMaximum is added", N, number({ exclusiveMaximum: 1 }), "EXCLUSIVE_MAXIMUM_ADDED #/exclusiveMaximum"],
  ["exclusiveMaximum falls", number({ exclusiveMaximum: 0 }), number({ exclusiveMaximum: -1e-30 }), "EXCLUSIVE_MAXIMUM_DECREASED #/exclusiveMaximum"],
  ["exclusiveMinimum is added", N, number({ exclusiveMinimum: 1 }), "EXCLUSIVE_MINIMUM_ADDED #/exclusiveMinimum"],
  ["exclusiveMinimum rises", number({ exclusiveMinimum: 0.05 }), number({ exclusiveMinimum: 0.1 }), "EXCLUSIVE_MINIMUM_INCREASED #/exclusiveMinimum"],
  ["a bound of draft 4 becomes exclusive", { $schema: DRAFT_4, minimum: 1, exclusiveMinimum: false }, { $schema: DRAFT_4, minimum: 1, exclusiveMinimum: true }, "EXCLUSIVE_MINIMUM_ADDED #/exclusiveMinimum"],
  ["multipleOf is added", N, number({ multipleOf: 2 }), "MULTIPLE_OF_ADDED #/multipleOf"],
  ["multipleOf is multiplied", number({ multipleOf: 0.1 }), number({ multipleOf: 0.3 }), "MULTIPLE_OF_EXPANDED #/multipleOf"],
  ["multipleOf gets a vast exponent", '{"multipleOf":64}', '{"multipleOf":1e999999999}', "MULTIPLE_OF_EXPANDED #/multipleOf"],
  ["an enum loses a value", { enum: [1, "a"] }, { enum: ["a"] }, "ENUM_ARRAY_NARROWED #/enum"],
  ["an enum becomes a const", { enum: [1, 2] }, { const: 1 }, "ENUM_ARRAY_NARROWED #/const"],
  ["a typed enum loses a value", string({ enum: ["a", "b"] }), string({ enum: ["a"] }), `${SUBSCHEMAS} #/`, "ENUM_ARRAY_NARROWED #/enum"],
  ["a type gets an enum", S, string({ enum: ["a"] }), "TYPE_CHANGED #/"],
  ["not excludes more", { not: I }, { not: N }, "NOT_TYPE_EXTENDED #/not"],
  ["a condition is added", S, string({ if: S, then: false }), "TYPE_CHANGED #/"],

  ["a property is added to an open model", open(), open({ a: S }), "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL #/properties/a"],
  ["a property is removed from a closed model", closed({ a: S }), closed(), "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL #/properties/a"],
  ["an added property is narrower than others", others(N), others(N, { a: I }), `PROPERTY_ADDED_${PARTIAL} #/properties/a`, "TYPE_NARROWED #/properties/a"],
  ["a removed property is wider than others", others(I, { a: N }), others(I), `PROPERTY_REMOVED_${PARTIAL} #/properties/a`, "TYPE_NARROWED #/properties/a"],
  ["an added property is narrower than its pattern", patterned({ "^x": S, "a$": N }), patterned({ "^x": S, "a$": N }, { ba: I }), `PROPERTY_ADDED_${PARTIAL} #/properties/ba`, "TYPE_NARROWED #/properties/ba"],
  ["a removed property matches no pattern", patterned({ "^x": S }, { a: S }), patterned({ "^x": S }), "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL #/properties/a"],
  ["a removed property may match a pattern with lookahead", patterned({ "(?=a)": S }, { a: S }), patterned({ "(?=a)": S }), "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL #/properties/a"],
  ["a nested property narrows", open({ a: open({ b: N }) }), open({ a: open({ b: I }) }), "TYPE_NARROWED #/properties/a/properties/b"],
  ["a property becomes required", open({ a: S }), open({ a: S }, { required: ["a"] }), "REQUIRED_ATTRIBUTE_ADDED #/required/a"],
  ["a model is closed", open(), closed(), "ADDITIONAL_PROPERTIES_REMOVED #/additionalProperties"],
  ["a model is closed by unevaluatedProperties", open(), open({}, { $schema: DRAFT_2019, unevaluatedProperties: false }), "ADDITIONAL_PROPERTIES_REMOVED #/additionalProperties"],
  ["other properties get a schema", open(), others(S), "ADDITIONAL_PROPERTIES_NARROWED #/additionalProperties"],
  ["the schema of other properties narrows", others(N), others(I), "TYPE_NARROWED #/additionalProperties"],
  ["maxProperties is added", open(), open({}, { maxProperties: 1 }), "MAX_PROPERTIES_ADDED #/maxProperties"],
  ["maxProperties falls", { maxProperties: 2 }, { maxProperties: 1 }, "MAX_PROPERTIES_DECREASED #/maxProperties"],
  ["minProperties is added", open(), open({}, { minProperties: 1 }), "MIN_PROPERTIES_ADDED #/minProperties"],
  ["minProperties rises", { minProperties: 1 }, { minProperties: 2 }, "MIN_PROPERTIES_INCREASED #/minProperties"],
  ["a dependency is added", open(), needs({ a: ["b"] }), "DEPENDENCY_ARRAY_ADDED #/dependencies/a"],
  ["a dependency grows", needs({ a: ["b"] }), open({}, { $schema: DRAFT_2020, dependentRequired: { a: ["b", "c"] } }), "DEPENDENCY_ARRAY_EXTENDED #/dependencies/a"],
  ["a dependent schema is added", open(), needs({ a: closed() }), "DEPENDENCY_SCHEMA_ADDED #/dependencies/a"],
  ["a dependent schema narrows", needs({ a: open({ b: N }) }), needs({ a: open({ b: I }) }), "TYPE_NARROWED #/dependencies/a/properties/b"],

  ["items get a schema", array(), array({ items: S }), "SCHEMA_ADDED #/items"],
  ["items narrow", array({ items: N }), array({ items: I }), "TYPE_NARROWED #/items"],
  ["an item of a tuple narrows", tuple([S, N]), array({ $schema: DRAFT_2020, prefixItems: [S, I] }), "TYPE_NARROWED #/items/1"],
  ["an item is added to an open tuple", tuple([S]), tuple([S, S]), "ITEM_ADDED_TO_OPEN_CONTENT_MODEL #/items/1"],
  ["an item is removed from a closed tuple", tuple([S, S], false), tuple([S], false), "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL #/items/1"],
  ["an added item is narrower than others", tuple([S], N), tuple([S, I], N), `ITEM_ADDED_${PARTIAL} #/items/1`, "TYPE_NARROWED #/items/1"],
  ["a removed item is wider than others", tuple([S, N], I), tuple([S], I), `ITEM_REMOVED_${PARTIAL} #/items/1`, "TYPE_NARROWED #/items/1"],
  ["a tuple is closed", tuple([S]), array({ $schema: DRAFT_2020, prefixItems: [S], items: false }), "ADDITIONAL_ITEMS_REMOVED #/additionalItems"],
  ["other items get a schema", tuple([S]), tuple([S], S), "ADDITIONAL_ITEMS_NARROWED #/additionalItems"],
  ["the schema of other items narrows", tuple([S], N), tuple([S], I), "TYPE_NARROWED #/additionalItems"],
  ["maxItems is added", array(), array({ maxItems: 1 }), "MAX_ITEMS_ADDED #/maxItems"],
  ["maxItems falls", { maxItems: 2 }, { maxItems: 1 }, "MAX_ITEMS_DECREASED #/maxItems"],
  ["minItems is added", array(), array({ minItems: 1 }), "MIN_ITEMS_ADDED #/minItems"],
  ["minItems rises", { minItems: 1 }, { minItems: 2 }, "MIN_ITEMS_INCREASED #/minItems"],
  ["items become unique", array({ uniqueItems: false }), array({ uniqueItems: true }), "UNIQUE_ITEMS_ADDED #/uniqueItems"],

  ["null is no longer allowed", of(["null", "string"])(), S, "TYPE_CHANGED #/"],
  ["a list of types shrinks", of(["null", "string", "number"])(), of(["number", "string"])(), "SUM_TYPE_NARROWED #/"],
  ["an alternative is removed", { oneOf: [S, N] }, { oneOf: [N] }, "SUM_TYPE_NARROWED #/"],
  ["an alternative narrows", { oneOf: [NULL, open({ a: N })] }, { oneOf: [open({ a: I }), NULL] }, `${SUBSCHEMAS} #/`, "TYPE_NARROWED #/oneOf/1/properties/a"],
  ["a typed enum is no longer optional", { oneOf: [NULL, string({ enum: ["a"] })] }, string({ enum: ["a"] }), "COMBINED_TYPE_CHANGED #/"],
  ["anyOf becomes oneOf", { anyOf: [S, N] }, { oneOf: [S, N] }, "COMBINED_TYPE_CHANGED #/"],
  ["anyOf becomes allOf", { anyOf: [S, N] }, { allOf: [S, N] }, "COMBINED_TYPE_CHANGED #/"],
  ["allOf grows", { allOf: [open({ a: S })] }, { allOf: [open({ a: S }), open({ b: S })] }, "PRODUCT_TYPE_EXTENDED #/"],
  ["a part of allOf narrows", { allOf: [N, { not: S }] }, { allOf: [{ not: S }, I] }, `${SUBSCHEMAS} #/`],
  ["the only part narrows", { allOf: [N] }, I, "TYPE_NARROWED #/"],
  ["a recursive schema narrows", list(N), list(I), "TYPE_NARROWED #/properties/value"],
  ["a schema narrows only from its second level on", list(N), open({ value: N, next: ref("a") }, { $defs: { a: open({ value: I, next: ref("a") }) } }), "TYPE_NARROWED #/properties/next/properties/value"],
  ["a keyword beside a reference counts from 2019 on", { ...ref("a"), $defs: { a: S }, maxLength: 1 }, { $schema: DRAFT_2019, ...ref("a"), $defs: { a: S }, maxLength: 1 }, "TYPE_CHANGED #/"],
];

test.each(NARROWINGS)(
  "a change is incompatible if %s, and its reverse is compatible",
  (_, wide, narrow, ...differences) => {
    expect(breaks(wide, narrow)).toEqual(differences);
    expect(breaks(narrow, wide)).toEqual([]);
  },
);

// prettier-ignore
test.each<Row>([
  ["a type changes", S, N, "TYPE_CHANGED #/"],
  ["a pattern changes", { pattern: "a" }, { pattern: "b" }, "PATTERN_CHANGED #/pattern"],
  ["multipleOf changes", { multipleOf: 2 }, { multipleOf: 3 }, "MULTIPLE_OF_CHANGED #/multipleOf"],
  ["an enum changes", { enum: [1, 2] }, { enum: [1, "2"] }, "ENUM_ARRAY_CHANGED #/enum"],
  ["a const changes", { const: 1 }, { const: 2 }, "ENUM_ARRAY_CHANGED #/const"],
  ["a dependency changes", needs({ a: ["b"] }), needs({ a: ["c"] }), "DEPENDENCY_ARRAY_CHANGED #/dependencies/a"],
  ["an alternative is replaced", { anyOf: [S, N] }, { anyOf: [S, NULL] }, `${SUBSCHEMAS} #/`],
  ["a required property is added to a closed model", closed(), closed({ a: S }, { required: ["a"] }), "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL #/properties/a"],
])("a change is incompatible in both directions if %s", (_, older, newer, ...differences) => {
  expect(breaks(older, newer)).toEqual(differences);
  expect(breaks(newer, older)).not.toEqual([]);
});

// prettier-ignore
test.each<Row>([
  ["annotations change", string({ $id: "a", title: "a", description: "a", default: "a" }), string({ $id: "b", title: "b", default: "b" })],
  ["numbers and keys are written otherwise", '{"enum":[{"a":10,"b":-0}],"maximum":1.50}', '{"enum":[{"b":0,"a":1e1}],"maximum":15e-1}'],
  ["a property of any value is added to an open model", open(), open({ a: { title: "a" } })],
  ["a forbidden property is removed from a closed model", closed({ a: false }), closed()],
  ["a required property with a default is added", closed(), closed({ a: ref("a") }, { required: ["a"], $defs: { a: string({ default: "" }) } })],
  ["a property with a default becomes required", open({ a: S }), open({ a: string({ default: "" }) }, { required: ["a"] })],
  ["a removed property is covered by a pattern", patterned({ "^a": N }, { ab: I }), patterned({ "^a": N })],
  ["an item of any value is added to an open tuple", tuple([S]), tuple([S, {}])],
  ["a forbidden item is removed from a closed tuple", tuple([S, false], false), tuple([S], false)],
  ["an alternative was repeated", { oneOf: [S, N, S] }, { oneOf: [N, S] }],
  ["the first fitting alternative is needed by another", { anyOf: [I, N] }, { anyOf: [number({ title: "n" }), integer({ title: "i" })] }],
  ["an only part changes its keyword", { anyOf: [S] }, { allOf: [S] }],
  ["keywords change that Confluent's registry does not compare", string({ format: "uri", if: S }), string({ format: "date", if: N })],
])("a change is compatible if %s", (_, older, newer) => expect(breaks(older, newer)).toEqual([]));

test("a message names the field and both sides", () => {
  const [writer, reader] = [closed({ id: of(["null", "string"])(), note: S }), closed({ id: S })];
  expect(JSON_SCHEMA.incompatibilities(parse(reader), parse(writer)).map(({ message }) => message)).toEqual([
    "At #/properties/id, the reader's schema has the type string, and the writer's schema the type null or the type string",
    `At #/properties/note, the reader's schema lacks the property "note" of the writer's schema, and allows no others`,
  ]);
});

const times = <T>(count: number, each: (i: number) => T) => Array.from({ length: count }, (_, i) => each(i));
const byIndex = (schemas: readonly unknown[]) => Object.fromEntries(schemas.entries());

test("compatibility assumed during recursion is retracted if the comparison fails", () => {
  // While the first alternatives are compared, b is assumed to be compatible. It must not stay so for the property.
  const schema = (leaf: object, more: object[]) =>
    open(
      { first: { anyOf: [ref("a"), ...more] }, second: ref("b") },
      { $defs: { a: open({ b: ref("b"), leaf }), b: open({ a: ref("a") }) } },
    );
  expect(breaks(schema(N, []), schema(I, [open()]))).toEqual([
    "TYPE_NARROWED #/properties/second/properties/a/properties/leaf",
  ]);
});

test("2^1000 paths through shared definitions, deeper than the stack, are compared once", () => {
  const level = (i: number) => ({ anyOf: [open({ a: ref(i + 1), b: ref(i + 1), up: ref(0) }), NULL] });
  const schema = (leaf: object) => ({ ...ref(0), $defs: byIndex([...times(1_000, level), leaf]) });
  expect(breaks(schema(I), schema(N))).toEqual([]);
  expect(breaks(schema(N), schema(I))).toHaveLength(100);
});

test("thousands of alternatives are matched, and too many to try are never called compatible", () => {
  const codes = (first: number, title: string) => ({ oneOf: times(3_000, (i) => ({ const: first + i, title })) });
  expect(breaks(codes(0, "a"), codes(0, "b"))).toEqual([]);
  expect(breaks(codes(0, "a"), codes(1, "a"))).toEqual([`${SUBSCHEMAS} #/`, "ENUM_ARRAY_CHANGED #/oneOf/0/const"]);
  expect(breaks(codes(0, "a"), codes(3_000, "a"))).toEqual(["TOO_COMPLEX #/"]);
});

test("a pattern that would backtrack for years is evaluated quickly", () => {
  const name = `${"a".repeat(60)}!`;
  expect(breaks(closed({ [name]: S }), patterned({ "^(a+)+$": S }))).toEqual([
    `PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL #/properties/${name}`,
  ]);
});

/**
 * Omits defaults, overlapping `oneOf` and keywords that are not compared, so that a compatible result guarantees that
 * the reader accepts the writer's data.
 */
function drawSchema(draw: Draw, depth: number): unknown {
  const inner = () => drawSchema(draw, depth - 1);
  const some = (more: object) => Object.fromEntries(Object.entries(more).filter(() => draw(2) === 0));
  const choices = [
    () => draw(4) > 0,
    () => string(some({ maxLength: draw(3) })),
    () => of(draw(2) === 0 ? "number" : ["integer", "null"])(some({ minimum: draw(3), multipleOf: 1 + draw(3) })),
    () => ({ enum: [draw(2), "a"] }),
    () => open(some({ a: inner(), b: inner() }), some({ additionalProperties: inner() })),
    () => open({ a: string() }, some({ required: ["a"], additionalProperties: false })),
    () => (draw(2) === 0 ? array(some({ items: inner() })) : tuple(times(1 + draw(2), inner), inner())),
    () => ({ [draw(2) === 0 ? "anyOf" : "allOf"]: times(1 + draw(3), inner) }),
    () => ({ not: inner() }),
  ];
  return choices[draw(depth === 0 ? 4 : choices.length)]?.();
}

test("according to ajv, a compatible reader accepts every value that the writer accepts", () => {
  const draw = drawsFrom(48);
  const leaves = [null, 0, 1, 2, 3, 1.5, "", "a", "abc", [], {}];
  const pairs = leaves.flatMap((a) => leaves.flatMap((b) => [[a, b], { a, b }]));
  const values = [...leaves, ...leaves.flatMap((a) => [[a], { a }, { b: a }, { c: a }]), ...pairs];
  const ajv = new Ajv({ strict: false, validateSchema: false });
  const schemas = times(150, () => {
    const json = drawSchema(draw, 2);
    const validate = ajv.compile(json as object);
    return { json, parsed: parse(json), takes: values.map((value) => validate(value)) };
  });
  let compatible = 0;
  for (const reader of schemas)
    for (const writer of schemas) {
      const isCompatible = JSON_SCHEMA.incompatibilities(reader.parsed, writer.parsed).length === 0;
      const lost = isCompatible ? writer.takes.findIndex((takes, i) => takes && reader.takes[i] === false) : -1;
      if (lost >= 0 || (reader === writer && !isCompatible))
        expect.fail(JSON.stringify({ reader: reader.json, writer: writer.json, value: values[lost] }));
      if (isCompatible) compatible++;
    }
  expect(compatible).toBeGreaterThan(2_000);
});
