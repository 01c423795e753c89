/** Compares JSON by value, with all digits of long numbers. Pure. */
import { SCHEMA_LIMITS, SchemaError } from "../../protocol/schemas/schema-format-interface.js";
import {
  isJsonArray,
  isJsonObject,
  type Json,
  JsonNumber,
  parseJson,
  printJson,
} from "../../protocol/schemas/parse-json.js";

/** @returns undefined if the text is not JSON. A record's JSON may lie two levels deep in a saved line. */
export function jsonIn(text: string, lenient = false): Json | undefined {
  try {
    return parseJson(text, { maxDepth: SCHEMA_LIMITS.depth + 2, lenient });
  } catch (error) {
    if (error instanceof SchemaError) return undefined;
    throw error;
  }
}

/** The order of fields and the notation of numbers do not matter, because tools such as jq change them. */
export function isSameJson(a: Json | undefined, b: Json | undefined): boolean {
  if (isJsonArray(a)) return isJsonArray(b) && a.length === b.length && a.every((one, i) => isSameJson(one, b[i]));
  if (isJsonObject(a))
    return isJsonObject(b) && a.size === b.size && [...a].every(([name, one]) => isSameJson(one, b.get(name)));
  if (a instanceof JsonNumber && b instanceof JsonNumber) return normalized(a) === normalized(b);
  return a !== undefined && a === b;
}

/** The nearest double gives the sign and magnitude, and the significant digits give the rest. */
function normalized(number: JsonNumber): string {
  const text = printJson(number);
  return `${Number(text)} ${/[1-9](\d*[1-9])?/.exec(text.replace(/e.*|\./gi, ""))?.[0] ?? ""}`;
}
