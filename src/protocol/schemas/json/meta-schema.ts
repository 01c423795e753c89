/** Checks a schema against its draft's meta-schema. To ajv the schema is only data: it compiles its own meta-schemas. */
import type { Ajv, AnySchemaObject, Options, ValidateFunction } from "ajv";
import { assert } from "../../../platform/base/assert.js";
import { lazy } from "../../../platform/base/lazy.js";
import { SchemaError } from "../format.js";
import { isJsonArray, isJsonObject, JsonNumber, type Json } from "../json-text.js";
import { draftOf, type Draft } from "./draft.js";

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
  if (validate(plain(root))) return;
  // Of the alternatives that failed, the one that got furthest is the one that was meant.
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

/** ajv has no draft 4. What draft 6 would refuse of it are the exclusive bounds, which are flags there. */
function draft4(): AnySchemaObject {
  const flag = { type: "boolean" };
  const properties = { ...(draft6()["properties"] as object), exclusiveMinimum: flag, exclusiveMaximum: flag };
  return { ...draft6(), properties };
}

function plain(json: Json): unknown {
  if (json instanceof JsonNumber) return json.value;
  if (isJsonArray(json)) return json.map(plain);
  return isJsonObject(json) ? Object.fromEntries([...json].map(([key, value]) => [key, plain(value)])) : json;
}
