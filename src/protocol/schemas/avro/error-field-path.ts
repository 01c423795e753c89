/** Formats the location of a value within a record, for error messages. */

import { SchemaError } from "../schema-format-interface.js";

const STEPS_SHOWN = 12;

/** The fields, keys and indexes that lead to a value. Its length is the value's depth. */
export type ValuePath = (string | number)[];

export function valueError(path: ValuePath, reason: string): SchemaError {
  return new SchemaError(atPath(path, reason));
}

export function atPath(path: ValuePath, reason: string): string {
  const steps = path
    .slice(0, STEPS_SHOWN)
    .map((step) => (typeof step === "number" ? `[${step}]` : `.${step.slice(0, 100)}`));
  return `At $${steps.join("")}${path.length > STEPS_SHOWN ? "…" : ""}: ${reason}`;
}
