/** Avro's logical types. Unknown or invalid logical types are ignored, as the specification requires. */

import { integerOf } from "./json-number-conversion.js";
import type { AvroType, FixedType, PrimitiveType } from "./types.js";

export interface Decimal {
  readonly name: "decimal";
  readonly precision: number;
  readonly scale: number;
}

export interface Temporal {
  readonly name: "date" | "time" | "timestamp" | "local-timestamp";
  /** The number of fractional-second digits. */
  readonly digits: number;
}

export type LogicalType = Decimal | Temporal | { readonly name: "uuid" | "duration" | "big-decimal" };

/** Keyed by the underlying type and the logical type's name. */
const WITHOUT_PARAMETERS: ReadonlyMap<string, LogicalType> = new Map<string, LogicalType>([
  ["int date", { name: "date", digits: 0 }],
  ["int time-millis", { name: "time", digits: 3 }],
  ["long time-micros", { name: "time", digits: 6 }],
  ["long timestamp-millis", { name: "timestamp", digits: 3 }],
  ["long timestamp-micros", { name: "timestamp", digits: 6 }],
  ["long timestamp-nanos", { name: "timestamp", digits: 9 }],
  ["long local-timestamp-millis", { name: "local-timestamp", digits: 3 }],
  ["long local-timestamp-micros", { name: "local-timestamp", digits: 6 }],
  ["long local-timestamp-nanos", { name: "local-timestamp", digits: 9 }],
  ["string uuid", { name: "uuid" }],
  ["fixed(16) uuid", { name: "uuid" }],
  ["fixed(12) duration", { name: "duration" }],
  ["bytes big-decimal", { name: "big-decimal" }],
]);

export const isTemporal = (logical: LogicalType | undefined): logical is Temporal =>
  logical !== undefined && "digits" in logical;

export function logicalTypeOf(type: AvroType): LogicalType | undefined {
  const name = type.kind === "union" ? undefined : type.properties.get("logicalType");
  if (typeof name !== "string") return undefined;
  if (name === "decimal" && (type.kind === "bytes" || type.kind === "fixed")) return decimalOf(type);
  return WITHOUT_PARAMETERS.get(`${type.kind === "fixed" ? `fixed(${type.size})` : type.kind} ${name}`);
}

function decimalOf(type: PrimitiveType | FixedType): Decimal | undefined {
  const parameter = (key: string) => Number(integerOf(type.properties.get(key) ?? null, "int") ?? -1);
  const precision = parameter("precision");
  const scale = type.properties.has("scale") ? parameter("scale") : 0;
  const maxPrecision = type.kind === "fixed" ? Math.floor(Math.log10(2) * (8 * type.size - 1)) : Infinity;
  const valid = precision > 0 && precision <= maxPrecision && scale >= 0 && scale <= precision;
  return valid ? { name: "decimal", precision, scale } : undefined;
}
