/** Decides which Avro types a JSON value fits, and converts it. A conversion returns undefined if it does not fit. */

import { bigDecimalOf, roundingOf } from "../lossless-conversions.js";
import { isJsonArray, isJsonObject, type Json, JsonNumber } from "../parse-json.js";
import { parseLogicalBytes } from "./binary-logical-types.js";
import { isTemporal, logicalTypeOf } from "./logical-types.js";
import { parseTemporal, printTemporal } from "./date-time-uuid-conversion.js";
import { integerOf } from "./json-number-conversion.js";
import { type AvroType, describeType, typeName, type UnionType } from "./types.js";

const NOT_FINITE: readonly Json[] = ["NaN", "Infinity", "-Infinity"];

/** Reads `{"long": 5}`, the form in which Avro's JSON encoding names the branch of a union. */
export function unwrap(union: UnionType, json: Json): { readonly index: number; readonly value: Json } | undefined {
  if (!isJsonObject(json) || json.size !== 1) return undefined;
  for (const [name, value] of json) {
    const index = union.indexes.get(name);
    if (index !== undefined && name !== "null") return { index, value };
  }
  return undefined;
}

/** Chooses among several branches that fit. Undefined if they give the value different meanings. */
export function equivalentBranch(fitting: readonly AvroType[], json: Json): AvroType | undefined {
  const ofKind = (...kinds: AvroType["kind"][]) => fitting.filter(({ kind }) => kinds.includes(kind));
  if (json instanceof JsonNumber) {
    if (fitting.some((branch) => isTemporal(logicalTypeOf(branch)))) return undefined;
    return fitting.find((branch) => roundingIn(branch, json) === null) ?? ofKind("double")[0];
  }
  if (fitting.some((branch) => logicalTypeOf(branch) !== undefined) || ofKind("record", "enum").length > 1)
    return undefined;
  return fitting[0] === ofKind("string", "enum", "record")[0] ? fitting[0] : undefined;
}

/** @param isRaw whether any string may stand for the bytes of a logical type */
export function fits(type: AvroType, json: Json, isRaw: boolean): boolean {
  switch (type.kind) {
    case "null":
    case "union":
      return false;
    case "boolean":
    case "string":
      return typeof json === type.kind;
    case "int":
    case "long":
      return longOf(type, json) !== undefined;
    case "float":
    case "double":
      return floatBytesOf(type, json) !== undefined;
    case "bytes":
    case "fixed":
      if (logicalBytesOf(type, json) !== undefined) return true;
      return rawBytesOf(type, json) !== undefined && (isRaw || logicalTypeOf(type) === undefined || isBinary(json));
    case "enum":
      return typeof json === "string" && type.ordinals.has(json);
    case "array":
      return isJsonArray(json);
    case "map":
      return isJsonObject(json);
    case "record":
      return (
        isJsonObject(json) &&
        [...json.keys()].every((key) => type.fields.has(key)) &&
        [...type.fields.values()].every((field) => json.has(field.name) || field.default !== undefined)
      );
  }
}

export function longOf(type: AvroType, json: Json): bigint | undefined {
  const logical = logicalTypeOf(type);
  if (typeof json !== "string" || !isTemporal(logical)) return integerOf(json, type.kind === "int" ? "int" : "long");
  const value = parseTemporal(json, logical);
  return value !== undefined && BigInt.asIntN(64, value) === value ? value : undefined;
}

export function floatBytesOf({ kind }: AvroType, json: Json): Uint8Array | undefined {
  if (!(json instanceof JsonNumber) && !NOT_FINITE.includes(json)) return undefined;
  const value = json instanceof JsonNumber ? json.value : Number(json);
  if (json instanceof JsonNumber && !Number.isFinite(kind === "float" ? Math.fround(value) : value)) return undefined;
  const bytes = Buffer.alloc(kind === "float" ? 4 : 8);
  if (kind === "float") bytes.writeFloatLE(value);
  else bytes.writeDoubleLE(value);
  return bytes;
}

export function roundingIn({ kind }: AvroType, json: Json): ReturnType<typeof roundingOf> {
  return json instanceof JsonNumber && (kind === "float" || kind === "double") ? roundingOf(json.text, kind) : null;
}

export function logicalBytesOf(type: AvroType, json: Json): Uint8Array | undefined {
  const logical = logicalTypeOf(type);
  return logical && parseLogicalBytes(json, logical, type.kind === "fixed" ? type.size : undefined);
}

export function rawBytesOf(type: AvroType, json: Json): Uint8Array | undefined {
  if (typeof json !== "string" || (type.kind === "fixed" && json.length !== type.size)) return undefined;
  return /[\u0100-\uffff]/.test(json) ? undefined : Buffer.from(json, "latin1");
}

/**
 * Whether a string has control characters other than whitespace, and so was not typed as text. 0x80 counts as text,
 * because it is the euro sign in Windows-1252.
 */
export function isBinary(json: Json): boolean {
  return typeof json === "string" && /[^\t\n\r -~\x80\xa0-\xff]/.test(json);
}

/** Whether a quoted number might be encoded as the bytes of its characters instead of as a number. */
export function isNumberAsBytes(type: AvroType, json: Json): boolean {
  if (type.kind === "union")
    return type.branches.some((branch) => isNumberAsBytes(branch, unwrap(type, json)?.value ?? json));
  const isPlain = (type.kind === "bytes" || type.kind === "fixed") && logicalTypeOf(type) === undefined;
  return isPlain && typeof json === "string" && bigDecimalOf(json) !== undefined;
}

export function expectation(type: AvroType): string {
  const logical = logicalTypeOf(type);
  if (isTemporal(logical)) return `${type.kind} or a ${logical.name} such as "${printTemporal(0n, logical)}"`;
  if (logical?.name === "decimal")
    return `a number of at most ${logical.precision} digits, ${logical.scale} of them after the point`;
  if (logical?.name === "big-decimal") return "a number";
  if (logical?.name === "duration") return 'a duration such as "P1M2DT3.004S"';
  if (type.kind === "fixed" && logical?.name === "uuid") return "a UUID";
  if (type.kind === "fixed") return `a string of ${type.size} characters up to \\u00ff`;
  if (type.kind === "bytes") return "a string of characters up to \\u00ff";
  if (type.kind === "enum") return `a symbol of ${type.name.full}`;
  return type.kind === "union" ? `one of [${type.branches.map(typeName).join(", ")}]` : describeType(type);
}
