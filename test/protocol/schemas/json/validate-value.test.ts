import { Ajv } from "ajv";
import { Ajv2020 } from "ajv/dist/2020.js";
import { expect, test } from "vitest";
import { parseJson } from "../../../../src/protocol/schemas/parse-json.js";
import { JSON_SCHEMA } from "../../../../src/protocol/schemas/json/json-schema.js";
import { validatorOf } from "../../../../src/protocol/schemas/json/validate-value.js";
import { type Draw, drawsFrom } from "../../../draws.js";

function misfit(schema: string, value: string): string | null {
  try {
    validatorOf(JSON_SCHEMA.parse({ text: schema, imports: [] }, "lenient"))(parseJson(value));
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}

test.each([
  ['{"properties": {"a": {"items": {"type": "string"}}}}', '{"a": ["x", 1]}', "At $.a[1]: expected string, found 1"],
  ['{"required": ["id"]}', "{}", 'At $: the field "id" is missing'],
  ['{"additionalProperties": false}', '{"idd": 1}', 'At $: the schema has no field "idd"'],
  [
    '{"maximum": 9007199254740992}',
    "9007199254740993",
    "At $: expected at most 9007199254740992, found 9007199254740993",
  ],
  ['{"minimum": 1, "exclusiveMinimum": true}', "1", "At $: expected more than 1, found 1"],
  ['{"multipleOf": 0.1, "type": "number"}', "0.3", null],
  ['{"type": "integer", "enum": [100]}', "1.0e2", null],
  ['{"$ref": "#/definitions/a", "type": "null", "definitions": {"a": true}}', "1", null],
  ['{"allOf": [{"$ref": "#"}]}', "1", "At $: schemas apply more than 800 levels deep"],
])("%s accepts %s or explains the mismatch", (schema, value, message) => expect(misfit(schema, value)).toBe(message));

const VALUES = [null, true, 0, 1, 2, 2.5, -3, "", "a", "ab", "😀"] as const;
const TYPES = ["null", "boolean", "integer", "number", "string", "array", "object"] as const;

function valueOf(draw: Draw, depth = 2): unknown {
  const some = () => Array.from({ length: draw(4) }, () => valueOf(draw, depth - 1));
  const kind = depth === 0 ? 0 : draw(3);
  if (kind === 0) return VALUES[draw(VALUES.length)];
  return kind === 1 ? some() : Object.fromEntries(some().map((value) => ["abc"[draw(3)] ?? "", value]));
}

function schemaOf(draw: Draw, isNew: boolean, depth: number): unknown {
  if (depth === 0) return draw(2) === 0 ? draw(4) > 0 : { type: TYPES[draw(TYPES.length)] };
  const inner = () => schemaOf(draw, isNew, depth - 1);
  const among = (...names: string[]) => names[draw(names.length)] ?? "";
  const keywords = [
    () => ({ type: TYPES[draw(TYPES.length)] }),
    () => (draw(2) === 0 ? { const: valueOf(draw, 1) } : { enum: [valueOf(draw, 1), "b"] }),
    () => ({ [among("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf")]: 1 + draw(2) }),
    () => ({ [among("min", "max") + among("Length", "Items", "Properties")]: draw(3) }),
    () => ({ pattern: "^a", uniqueItems: true, required: [among("a", "b")] }),
    () => ({ [among("properties", "patternProperties")]: { a: inner(), [among("b", "^[ac]")]: inner() } }),
    () => ({ [among("additionalProperties", "propertyNames", "not")]: inner() }),
    () => ({ [isNew ? "dependentSchemas" : "dependencies"]: { a: inner() } }),
    () => ({ [isNew ? "dependentRequired" : "dependencies"]: { b: ["c"] } }),
    () => ({ [among("allOf", "anyOf", "oneOf")]: [inner(), inner()] }),
    () => ({ if: inner(), then: inner(), else: inner() }),
    () => ({ items: { $ref: "#" } }),
    () => (isNew ? { prefixItems: [inner()], items: inner() } : { items: [inner()], additionalItems: inner() }),
  ];
  if (depth === 2 && draw(10) === 0) return { contains: inner(), ...(isNew && { maxContains: 1 + draw(2) }) };
  return { ...keywords[draw(keywords.length)]?.(), ...keywords[draw(keywords.length)]?.() };
}

test.each([
  ["http://json-schema.org/draft-07/schema#", new Ajv({ strict: false, validateSchema: false })],
  ["https://json-schema.org/draft/2020-12/schema", new Ajv2020({ strict: false, validateSchema: false })],
])("validation of random values agrees with ajv in %s", ($schema, ajv) => {
  const draw = drawsFrom(48);
  let refused = 0;
  for (let round = 0; round < 150; round++) {
    const schema = { $schema, ...(schemaOf(draw, $schema.includes("2020"), 2) as object) };
    const fits = ajv.compile(schema);
    for (let i = 0; i < 20; i++) {
      const value = valueOf(draw);
      const [text, json] = [JSON.stringify(schema), JSON.stringify(value)];
      expect(misfit(text, json) === null, `${text} ${json}`).toBe(fits(value));
      refused += Number(!fits(value));
    }
  }
  expect(refused).toBeGreaterThan(500);
});
