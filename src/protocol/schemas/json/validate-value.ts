/**
 * Validates a value against a JSON Schema for `kontiki produce`, by interpreting the schema. Numbers are compared
 * exactly. Patterns run without a time limit, so this must not be used in a broker.
 *
 * Ignores `format`, `unevaluatedProperties`, `unevaluatedItems`, and patterns that JavaScript cannot compile.
 */
import { SCHEMA_LIMITS, SchemaError } from "../schema-format-interface.js";
import {
  describeJson,
  isJsonArray,
  isJsonObject,
  type Json,
  JsonNumber,
  type JsonObject,
  printJson,
} from "../parse-json.js";
import { canonicalNumber, compareNumbers, isMultiple } from "./exact-number-comparison.js";
import type { JsonSchema } from "./json-schema.js";

/** The maximum depth of applied subschemas. References can form a cycle without descending into the value. */
const DEPTH_MAX = 4 * SCHEMA_LIMITS.depth;
const LISTED_MAX = 10;

/** An error message that includes the location, or null if the value is valid. */
type Misfit = string | null;
type Check = (schema: Json | undefined, value: Json, path: string) => Misfit;

interface ValidationContext {
  readonly schema: JsonObject;
  readonly path: string;
  readonly check: Check;
  readonly matches: (pattern: string, text: string) => boolean | null;
}

/** @returns a function that throws SchemaError for an invalid value */
export function validatorOf({ root, references }: JsonSchema): (value: Json) => void {
  const patterns = new Map<string, RegExp | null>();
  const matches = (pattern: string, text: string) => {
    if (!patterns.has(pattern)) patterns.set(pattern, regExpOf(pattern, "u") ?? regExpOf(pattern, ""));
    return patterns.get(pattern)?.test(text) ?? null;
  };
  const checkAt =
    (depth: number): Check =>
    (schema, value, path) => {
      if (schema === false) return `At ${path}: the schema does not allow any value`;
      if (!isJsonObject(schema)) return null;
      if (depth > DEPTH_MAX) throw new SchemaError(`At ${path}: schemas apply more than ${DEPTH_MAX} levels deep`);
      const location = { schema, path, check: checkAt(depth + 1), matches };
      const [ref, draft] = [references.refOf(schema), references.draftOf(schema)];
      const ofTarget = ref === undefined ? null : location.check(references.resolve(schema, ref), value, path);
      if (ofTarget !== null || (ref !== undefined && draft < 2019)) return ofTarget;
      const expected = expectation(location, value);
      if (expected !== null) return `At ${path}: expected ${expected}, found ${describeJson(value)}`;
      const inner = isJsonObject(value)
        ? inObject(location, value)
        : isJsonArray(value)
          ? inArray(location, value, draft)
          : null;
      return inner ?? combined(location, value);
    };
  return (value) => {
    const misfit = checkAt(0)(root, value, "$");
    if (misfit !== null) throw new SchemaError(misfit);
  };
}

/** Checks the value itself, but not its children. Returns a description of the expected value, or null if valid. */
function expectation({ schema, matches }: ValidationContext, value: Json): string | null {
  const [type, allowed, constant, pattern] = ["type", "enum", "const", "pattern"].map((key) => schema.get(key));
  const types = listOf(type).filter((name) => typeof name === "string");
  if (types.length > 0 && !types.some((name) => hasType(value, name))) return types.join(" or ");
  if (constant !== undefined && canonical(constant) !== canonical(value)) return describeJson(constant);
  if (isJsonArray(allowed) && !allowed.map(canonical).includes(canonical(value)))
    return `one of ${allowed.slice(0, LISTED_MAX).map(describeJson).join(", ")}${allowed.length > LISTED_MAX ? ", …" : ""}`;
  if (value instanceof JsonNumber) return ofNumber(schema, value);
  if (isJsonArray(value)) return ofCount(schema, "Items", value.length, "items");
  if (isJsonObject(value)) return ofCount(schema, "Properties", value.size, "fields");
  if (typeof value !== "string") return null;
  if (typeof pattern === "string" && matches(pattern, value) === false)
    return `a string matching ${describeJson(pattern)}`;
  return ofCount(schema, "Length", [...value].length, "characters");
}

function ofNumber(schema: JsonObject, value: JsonNumber): string | null {
  const sides = [
    ["minimum", "exclusiveMinimum", 1, "at least", "more than"],
    ["maximum", "exclusiveMaximum", -1, "at most", "less than"],
  ] as const;
  for (const [closedKey, openKey, sign, closedWords, openWords] of sides) {
    const closed = schema.get(closedKey);
    const open = schema.get(openKey) === true ? closed : schema.get(openKey); // draft 4 uses a boolean
    if (open instanceof JsonNumber && sign * compareNumbers(value, open) <= 0) return `${openWords} ${open.text}`;
    if (closed instanceof JsonNumber && sign * compareNumbers(value, closed) < 0)
      return `${closedWords} ${closed.text}`;
  }
  const of = schema.get("multipleOf");
  return of instanceof JsonNumber && value.value !== 0 && !isMultiple(value, { of })
    ? `a multiple of ${of.text}`
    : null;
}

function ofCount(schema: JsonObject, keyword: string, count: number, what: string, defaultMin = 0): string | null {
  const [min, max] = [numberAt(schema, `min${keyword}`) ?? defaultMin, numberAt(schema, `max${keyword}`) ?? Infinity];
  return count < min ? `at least ${min} ${what}` : count > max ? `at most ${max} ${what}` : null;
}

function inObject({ schema, path, check, matches }: ValidationContext, value: JsonObject): Misfit {
  const lacking = (names: Json | undefined): Misfit => {
    const name = listOf(names).find((required) => typeof required === "string" && !value.has(required));
    return name === undefined ? null : `At ${path}: the field ${describeJson(name)} is missing`;
  };
  const ofField = ([name, field]: readonly [string, Json]): Misfit => {
    const patterned = [...mapAt(schema, "patternProperties")].filter(([pattern]) => matches(pattern, name) === true);
    const named = mapAt(schema, "properties").get(name);
    const stated = [...(named === undefined ? [] : [named]), ...patterned.map(([, inner]) => inner)];
    const additional = schema.get("additionalProperties");
    if (stated.length === 0 && additional === false) return `At ${path}: the schema has no field ${describeJson(name)}`;
    const at = /^[a-z_]\w*$/i.test(name) ? `${path}.${name}` : `${path}[${describeJson(name)}]`;
    const dependent = ["dependencies", "dependentRequired", "dependentSchemas"].map((key) =>
      mapAt(schema, key).get(name),
    );
    return (
      check(schema.get("propertyNames"), name, `the name of ${at}`) ??
      firstOf(stated.length > 0 ? stated : [additional], (inner) => check(inner, field, at)) ??
      firstOf(dependent, (needed) => (isJsonArray(needed) ? lacking(needed) : check(needed, value, path)))
    );
  };
  return firstOf(value, ofField) ?? lacking(schema.get("required"));
}

function inArray({ schema, path, check }: ValidationContext, value: readonly Json[], draft: number): Misfit {
  const items = schema.get("items");
  const prefix = isJsonArray(items) ? items : draft >= 2020 ? listOf(schema.get("prefixItems")) : [];
  const rest = isJsonArray(items) ? schema.get("additionalItems") : items;
  const ofItem = firstOf(value.entries(), ([i, item]) => check(prefix[i] ?? rest, item, `${path}[${i}]`));
  if (ofItem !== null) return ofItem;
  if (schema.get("uniqueItems") === true && new Set(value.map(canonical)).size < value.length)
    return `At ${path}: the array has duplicate items`;
  if (!schema.has("contains")) return null;
  const count = value.filter((item) => check(schema.get("contains"), item, path) === null).length;
  const expected = ofCount(schema, "Contains", count, 'items that match "contains"', 1);
  return expected === null ? null : `At ${path}: expected ${expected}, found ${count}`;
}

function combined({ schema, path, check }: ValidationContext, value: Json): Misfit {
  const apply = (inner: Json | undefined) => check(inner, value, path);
  for (const keyword of ["anyOf", "oneOf"]) {
    const misfits = listOf(schema.get(keyword)).map(apply);
    const fitting = misfits.filter((misfit) => misfit === null).length;
    if (misfits.length > 0 && fitting === 0)
      return `At ${path}: the value matches no subschema of ${keyword} (${misfits.slice(0, LISTED_MAX).join("; ").slice(0, 1_000)})`;
    if (keyword === "oneOf" && fitting > 1) return `At ${path}: the value matches ${fitting} subschemas of oneOf`;
  }
  if (schema.has("not") && apply(schema.get("not")) === null)
    return `At ${path}: the value must not match the "not" subschema`;
  const branch = schema.has("if") ? schema.get(apply(schema.get("if")) === null ? "then" : "else") : undefined;
  return apply(branch) ?? firstOf(listOf(schema.get("allOf")), apply);
}

function hasType(value: Json, type: string): boolean {
  if (value instanceof JsonNumber)
    return type === "number" || (type === "integer" && !canonicalNumber(value).includes("e-"));
  return type === (value === null ? "null" : isJsonArray(value) ? "array" : typeof value);
}

/** Returns a canonical string, which is identical for equal values. */
function canonical(json: Json): string {
  if (json instanceof JsonNumber) return canonicalNumber(json);
  if (isJsonArray(json)) return `[${json.map(canonical).join()}]`;
  if (!isJsonObject(json)) return printJson(json);
  const fields = Array.from(json, ([name, field]) => `${printJson(name)}:${canonical(field)}`);
  return `{${fields.sort().join()}}`;
}

function firstOf<T>(all: Iterable<T>, check: (item: T) => Misfit): Misfit {
  for (const item of all) {
    const misfit = check(item);
    if (misfit !== null) return misfit;
  }
  return null;
}

const listOf = (json: Json | undefined): readonly Json[] =>
  isJsonArray(json) ? json : json === undefined ? [] : [json];

function mapAt(schema: JsonObject, keyword: string): JsonObject {
  const found = schema.get(keyword);
  return isJsonObject(found) ? found : new Map();
}

function numberAt(schema: JsonObject, keyword: string): number | null {
  const found = schema.get(keyword);
  return found instanceof JsonNumber ? found.value : null;
}

function regExpOf(pattern: string, flags: string): RegExp | null {
  try {
    return new RegExp(pattern, flags);
  } catch {
    return null;
  }
}
