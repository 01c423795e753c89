/** Converts JSON numbers to Avro's numeric types, and formats them as Java does. */

import { isJsonArray, isJsonObject, type Json, JsonNumber } from "../parse-json.js";

/** The length of the minimum long value, including its sign. */
const LONG_MAX_CHARACTERS = 20;

/** Undefined unless `json` is written as an integer and is in the type's range. */
export function integerOf(json: Json, kind: "int" | "long"): bigint | undefined {
  if (!(json instanceof JsonNumber) || !json.isIntegral || json.text.length > LONG_MAX_CHARACTERS) return undefined;
  const value = BigInt(json.text);
  return BigInt.asIntN(kind === "int" ? 32 : 64, value) === value ? value : undefined;
}

/** Formats like `Double.toString` since Java 19. NaN and infinities become strings. */
export function javaDouble(value: number): Json {
  if (!Number.isFinite(value)) return String(value);
  if (value === 0) return new JsonNumber(Object.is(value, -0) ? "-0.0" : "0.0");
  const size = Math.abs(value);
  if (size >= 1e-3 && size < 1e7) return new JsonNumber(Number.isInteger(value) ? `${value}.0` : String(value));
  const shortest = value.toExponential();
  return new JsonNumber((shortest.includes(".") ? shortest : value.toExponential(1)).replace(/e\+?/, "E"));
}

/** Java keeps the digits of an integer, and reads every other number as a double. */
export function withJavaNumbers(json: Json): Json {
  if (isJsonArray(json)) return json.map(withJavaNumbers);
  if (isJsonObject(json)) return new Map([...json].map(([key, value]) => [key, withJavaNumbers(value)]));
  if (!(json instanceof JsonNumber)) return json;
  if (!json.isIntegral) return javaDouble(json.value);
  return json.text === "-0" ? new JsonNumber("0") : json;
}
