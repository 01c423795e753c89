/** Builds a message from proto3's JSON mapping. @see https://protobuf.dev/programming-guides/json/ */

import { hasLoneSurrogate, LONE_SURROGATE, RAW_ADVICE, roundingOf } from "../lossless-conversions.js";
import { type EncodeOptions, SchemaError } from "../schema-format-interface.js";
import { describeJson, isJsonArray, isJsonObject, JsonNumber, type Json, type JsonObject } from "../parse-json.js";
import { messageOfUrl } from "./load-with-imports.js";
import { mapOf, type Field, type FieldType, type Message } from "./model.js";
import type { Symbols } from "./symbols.js";
import { MessageValue, narrow, writeMessage, type Scalar, type Value } from "./message-value.js";
import { isAny, specialFormOf } from "./well-known-json.js";
import { decimalFields, flawOf, isConfluentDecimal, misleadingDecimal } from "./well-known-type-validation.js";
import { checkDepth } from "./wire.js";

const DECIMAL = /^(-?)(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/;

/** @throws SchemaError with the value's path, such as `items[2].price` */
export function fromJson(root: Message, rootJson: Json, symbols: Symbols, options: EncodeOptions = {}): MessageValue {
  return read(root, rootJson, "", 1);

  function read(type: Message, json: Json, path: string, depth: number, holder: Field | null = null): MessageValue {
    checkDepth(depth);
    const plain = isConfluentDecimal(type)
      ? readDecimal(json, path, holder)
      : (specialFormOf(type)?.read(json) ?? json);
    if (!isJsonObject(plain)) throw invalid(path, `${describeJson(json)} is not a ${type.fullName}`);
    const message = new MessageValue(type);
    const given = new Set<Field>();
    for (const [key, value] of isAny(type) && plain.has("@type") ? packAny(plain, path, depth) : plain) {
      const location = path === "" ? key : `${path}.${key}`;
      const field = type.fieldsByKey.get(key) ?? extensionNamed(type, key);
      if (field === undefined) throw invalid(location, `${type.fullName} has no such field`);
      if (given.has(field)) throw invalid(location, `${field.name} is already set`);
      given.add(field);
      if (value === null && !takesNull(field)) continue;
      const other = message.occupant(field);
      if (other !== undefined) throw invalid(location, `${other.name} is already set`);
      for (const item of readField(field, value, location, depth)) message.add(field, item);
    }
    const missing = type.fields.find((field) => field.label === "required" && message.occupant(field) === undefined);
    if (missing !== undefined) throw invalid(path, `the required field ${missing.name} is missing`);
    rejectFlaw(path, flawOf(message));
    return message;
  }

  function readDecimal(json: Json, path: string, holder: Field | null): JsonObject {
    const plain = isJsonObject(json) ? json : decimalFields(json, holder);
    if (plain === undefined) throw invalid(path, `${describeJson(json)} is not a number that fits the decimal's scale`);
    const reason = plain === json ? misleadingDecimal(plain)?.reason : undefined;
    rejectFlaw(path, reason && `${reason}: write a number such as 12.30 instead of the object`);
    return plain;
  }

  function rejectFlaw(path: string, flaw: string | undefined): void {
    if (flaw !== undefined && !options.rawValues) throw invalid(path, `${flaw}; ${RAW_ADVICE}`);
  }

  function readField(field: Field, json: Json, path: string, depth: number): Value[] {
    const [map, entry] = [mapOf(field), field.message];
    if (map !== null && entry !== null) {
      if (!isJsonObject(json)) throw invalid(path, `${describeJson(json)} is not an object`);
      const keys = new Set<Value>();
      return [...json].map(([key, value]) => {
        const keyJson = map.key.type === "bool" && /^(true|false)$/.test(key) ? key === "true" : key;
        const keyValue = readValue(map.key, keyJson, `${path}.${key}`, depth + 1);
        // "1" and "01" are different keys only in JSON.
        if (keys.has(keyValue)) throw invalid(path, `duplicate key ${describeJson(key)}`);
        keys.add(keyValue);
        return new MessageValue(entry)
          .add(map.key, keyValue)
          .add(map.value, readValue(map.value, value, `${path}.${key}`, depth + 1));
      });
    }
    if (field.label !== "repeated") return [readValue(field, json, path, depth)];
    if (!isJsonArray(json)) throw invalid(path, `${describeJson(json)} is not an array`);
    return json.map((item, index) => readValue(field, item, `${path}[${index}]`, depth));
  }

  function readValue(field: Field, json: Json, path: string, depth: number): Value {
    if (field.message !== null) return read(field.message, json, path, depth + 1, field);
    if (field.type === null) throw invalid(path, `the type ${field.typeName} is not declared`);
    const named =
      typeof json === "string" ? field.enum?.numbers.get(json) : json === null && takesNull(field) ? 0 : undefined;
    const value = named === undefined ? scalarOf(field.type, json) : BigInt(named);
    if (value === null)
      throw invalid(path, `${describeJson(json)} is not a valid ${field.enum?.fullName ?? field.type}`);
    if (field.enum?.isClosed && !field.enum.names.has(Number(value)))
      rejectFlaw(
        path,
        `readers ignore ${describeJson(json)}, which the closed enum ${field.enum.fullName} does not declare`,
      );
    if (typeof json === "string" && hasLoneSurrogate(json)) throw invalid(path, LONE_SURROGATE);
    if ((field.type === "float" || field.type === "double") && Number.isFinite(value)) {
      const rounding = roundingOf(numberText(json), field.type);
      if (rounding?.isError) throw invalid(path, rounding.reason);
      if (rounding !== null) options.warn?.(`${field.fullName}: ${rounding.reason}`);
    }
    return value;
  }

  /** Converts an Any from its `@type` form to its two fields, with the inner message serialized to bytes. */
  function packAny(any: JsonObject, path: string, depth: number): JsonObject {
    const url = any.get("@type") ?? null;
    const type = typeof url === "string" ? messageOfUrl(url, symbols) : null;
    if (type === null) throw invalid(path, `the schema does not declare the type ${describeJson(url)}`);
    const isSpecial = isAny(type) || specialFormOf(type) !== undefined;
    if (isSpecial && (any.size !== 2 || !any.has("value")))
      throw invalid(path, `an Any with a ${type.fullName} must have exactly the keys "@type" and "value"`);
    const inner = isSpecial ? (any.get("value") ?? null) : new Map([...any].filter(([key]) => key !== "@type"));
    const value = writeMessage(read(type, inner, path, depth + 1), depth + 1).toString("base64");
    return new Map(Object.entries({ type_url: url, value }));
  }

  function extensionNamed(type: Message, key: string): Field | undefined {
    const found = key.startsWith("[") && key.endsWith("]") ? symbols.get(key.slice(1, -1)) : undefined;
    return found?.kind === "extension" && found.field.extendee === `.${type.fullName}` ? found.field : undefined;
  }
}

/** Whether JSON null is a value of the field's type. For other types, null means unset. */
function takesNull({ typeName }: Field): boolean {
  return typeName === ".google.protobuf.Value" || typeName === ".google.protobuf.NullValue";
}

function scalarOf(type: FieldType, json: Json): Scalar | null {
  if (type === "bool") return typeof json === "boolean" ? BigInt(json) : null;
  if (type === "string") return typeof json === "string" ? Buffer.from(json) : null;
  if (type === "bytes") return typeof json === "string" && isBase64(json) ? Buffer.from(json, "base64") : null;
  const text = numberText(json);
  if (type === "float" || type === "double") {
    if (/^(NaN|-?Infinity)$/.test(text)) return Number(text);
    const value = type === "float" ? Math.fround(Number(text)) : Number(text);
    return DECIMAL.test(text) && Number.isFinite(value) ? value : null;
  }
  const value = exactInteger(text);
  return value !== null && narrow(type, value) === value ? value : null;
}

function numberText(json: Json): string {
  return json instanceof JsonNumber ? json.text : typeof json === "string" ? json : "";
}

/** Parses an integer, including forms such as `1.0` and `1e3`, without rounding it through a double. */
function exactInteger(text: string): bigint | null {
  const match = text.length > 100 ? null : DECIMAL.exec(text);
  if (match === null) return null;
  const [, sign, whole, fraction = "", exponent = "0"] = match;
  const shift = Number(exponent) - fraction.length;
  if (Math.abs(shift) > 100) return null;
  const [digits, scale] = [BigInt(`${sign}${whole}${fraction}`), 10n ** BigInt(Math.abs(shift))];
  return shift >= 0 ? digits * scale : digits % scale === 0n ? digits / scale : null;
}

/** Accepts standard or URL-safe base64, padded or not. Non-zero trailing bits indicate that the text is not base64. */
function isBase64(text: string): boolean {
  const digits = /^([\w+/-]*)={0,2}$/.exec(text)?.[1];
  return (
    digits !== undefined &&
    Buffer.from(digits, "base64").toString("base64url") === digits.replaceAll("+", "-").replaceAll("/", "_")
  );
}

function invalid(path: string, reason: string): SchemaError {
  return new SchemaError(path === "" ? reason : `${path}: ${reason}`);
}
