/** Validates a schema against its draft's meta-schema. ajv compiles only meta-schemas, never the user's schema. */
import type { Ajv, AnySchemaObject, Options, ValidateFunction } from "ajv";
import { assert } from "../../../platform/base/assert.js";
import { lazy } from "../../../platform/base/lazy-package-loader.js";
import { SchemaError } from "../schema-format-interface.js";
import { isJsonArray, isJsonObject, JsonNumber, type Json, type JsonObject } from "../parse-json.js";
import { draftOf, type Draft } from "./draft-versions.js";
import { subschemas } from "./references.js";

type AjvModule = { readonly default: new (options: Options) => Ajv };

const OPTIONS: Options = { strict: false, validateSchema: false, validateFormats: false, logger: false };

const VALIDATORS: { readonly [draft in Draft]: () => ValidateFunction } = {
  4: lazy(() => instanceOf(require("ajv") as AjvModule).compile(draft4())),
  6: lazy(() => instanceOf(require("ajv") as AjvModule).compile(draft6())),
  7: lazy(() => builtIn(require("ajv") as AjvModule)),
  2019: lazy(() => builtIn(require("ajv/dist/2019") as AjvModule)),
  2020: lazy(() => builtIn(require("ajv/dist/2020") as AjvModule)),
};

/** @throws SchemaError */
export function checkMetaSchema(root: Json): void {
  const draft = draftOf(root);
  const validate = VALIDATORS[draft]();
  if (validate(checkedPart(root))) return;
  // The error with the longest path comes from the alternative that the author most likely intended.
  const [error] = (validate.errors ?? []).toSorted((a, b) => b.instancePath.length - a.instancePath.length);
  const allowed: unknown = error?.params["allowedValues"];
  const reason = Array.isArray(allowed) ? `must be one of ${allowed.join(", ")}` : error?.message;
  throw new SchemaError(`Invalid JSON Schema of draft ${draft}: #${error?.instancePath ?? ""} ${reason ?? "is wrong"}`);
}

/** `uniqueItems` would take quadratic time for a long `enum`, and Confluent's registry accepts repeated values. */
function instanceOf(module: AjvModule): Ajv {
  return new module.default(OPTIONS).removeKeyword("uniqueItems");
}

function builtIn(module: AjvModule): ValidateFunction {
  const ajv = instanceOf(module);
  const uri = ajv.defaultMeta();
  const validate = typeof uri === "string" ? ajv.getSchema(uri) : undefined;
  assert(validate !== undefined, "ajv has the meta-schema of its own draft");
  return validate;
}

function draft6(): AnySchemaObject {
  return require("ajv/dist/refs/json-schema-draft-06.json") as AnySchemaObject;
}

/** ajv lacks draft 4, so this adapts the draft 6 meta-schema to accept draft 4's boolean exclusive bounds. */
function draft4(): AnySchemaObject {
  const flag = { type: "boolean" };
  const properties = { ...(draft6()["properties"] as object), exclusiveMinimum: flag, exclusiveMaximum: flag };
  return { ...draft6(), properties };
}

/**
 * Converts the schema to plain values, without the keywords that are accepted although the meta-schema forbids them.
 */
function checkedPart(root: Json): unknown {
  const schemas = new Set([root]);
  for (const schema of schemas)
    if (isJsonObject(schema)) for (const child of subschemas(schema, "all")) schemas.add(child);
  const namesDraft = isJsonObject(root) && root.has("$schema");
  const plain = (json: Json): unknown => {
    if (json instanceof JsonNumber) return json.value;
    if (isJsonArray(json)) return json.map(plain);
    if (!isJsonObject(json)) return json;
    const checked = [...json].filter(([key]) => !schemas.has(json) || !isTolerated(json, key, namesDraft));
    return Object.fromEntries(checked.map(([key, value]) => [key, plain(value)]));
  };
  return plain(root);
}

/** Accepts invalid but unambiguous constructs that schema generators produce. */
function isTolerated(schema: JsonObject, keyword: string, namesDraft: boolean): boolean {
  const value = schema.get(keyword);
  switch (keyword) {
    case "examples":
    case "$comment":
      return true;
    case "enum":
    case "items":
    case "prefixItems":
      return isJsonArray(value) && value.length === 0;
    case "exclusiveMinimum":
    case "exclusiveMaximum":
      // OpenAPI 3.0 schemas have no `$schema`, and use draft 4's boolean exclusive bounds.
      return !namesDraft && typeof value === "boolean" && schema.has(keyword.replace("exclusiveM", "m"));
    default:
      return false;
  }
}
