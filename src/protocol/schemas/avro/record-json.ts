/** What the decoder and the encoder of records agree on. */

import { SchemaError } from "../format.js";
import { isJsonObject, type Json } from "../json-text.js";
import type { UnionType } from "./types.js";

const STEPS_SHOWN = 12;

/** The fields, keys and indexes that lead to a value. Its length is the value's depth. */
export type ValuePath = (string | number)[];

/** Reads `{"long": 5}`, the form in which Avro's JSON encoding names the branch of a union. */
export function unwrap(union: UnionType, json: Json): { readonly index: number; readonly value: Json } | undefined {
  if (!isJsonObject(json) || json.size !== 1) return undefined;
  for (const [name, value] of json) {
    const index = union.indexes.get(name);
    if (index !== undefined && name !== "null") return { index, value };
  }
  return undefined;
}

export function valueError(path: ValuePath, reason: string): SchemaError {
  const steps = path
    .slice(0, STEPS_SHOWN)
    .map((step) => (typeof step === "number" ? `[${step}]` : `.${step.slice(0, 100)}`));
  return new SchemaError(`At $${steps.join("")}${path.length > STEPS_SHOWN ? "…" : ""}: ${reason}`);
}
