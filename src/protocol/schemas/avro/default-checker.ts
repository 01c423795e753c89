/** Checks that a field's default matches its type. As in Java, any string is accepted for an enum or a fixed. */

import { SCHEMA_LIMITS, SchemaError } from "../schema-format-interface.js";
import { isJsonArray, isJsonObject, type Json, JsonNumber } from "../parse-json.js";
import { integerOf } from "./json-number-conversion.js";
import type { AvroType, RecordType } from "./types.js";

/** The maximum number of values checked per schema. Large unions and records multiply this count. */
const MAX_STEPS = 5_000_000;

export class DefaultChecker {
  /** Memoized results. Without them, checking unions of records would take exponential time. */
  readonly #records = new Map<RecordType, Map<Json, boolean>>();
  #steps = 0;

  /** A default that recursively includes itself, through the defaults of omitted fields, fails the depth limit. */
  fits(type: AvroType, json: Json | undefined, depth = 0): boolean {
    if (++this.#steps > MAX_STEPS) throw new SchemaError("The schema's defaults are too complex to be checked");
    if (json === undefined || depth > SCHEMA_LIMITS.depth) return false;
    switch (type.kind) {
      case "null":
        return json === null;
      case "boolean":
        return typeof json === "boolean";
      case "int":
      case "long":
        return integerOf(json, type.kind) !== undefined;
      case "float":
      case "double":
        return json instanceof JsonNumber;
      case "bytes":
      case "string":
      case "enum":
      case "fixed":
        return typeof json === "string";
      case "array":
        return isJsonArray(json) && json.every((item) => this.fits(type.element, item, depth + 1));
      case "map":
        return isJsonObject(json) && [...json.values()].every((value) => this.fits(type.element, value, depth + 1));
      case "union":
        return type.branches.some((branch) => this.fits(branch, json, depth));
      case "record":
        return this.#fitsRecord(type, json, depth);
    }
  }

  #fitsRecord(type: RecordType, json: Json, depth: number): boolean {
    if (!isJsonObject(json)) return false;
    const known = this.#records.get(type) ?? new Map<Json, boolean>();
    this.#records.set(type, known);
    const fits =
      known.get(json) ??
      [...type.fields.values()].every((field) => {
        const value = json.has(field.name) ? json.get(field.name) : field.default;
        const isFloat = field.type.kind === "float" || field.type.kind === "double";
        const isNotFinite = isFloat && typeof value === "string" && !json.has(field.name);
        return isNotFinite || this.fits(field.type, value, depth + 1);
      });
    known.set(json, fits);
    return fits;
  }
}
