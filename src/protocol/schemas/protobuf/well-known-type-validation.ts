/** Validates the values of well-known types, and converts numbers to Confluent's Decimal message. */

import {
  bigDecimalOf,
  decimalText,
  digitsOf,
  fromTwosComplement,
  rescale,
  toTwosComplement,
  wrongUnit,
} from "../lossless-conversions.js";
import { type Json, JsonNumber, type JsonObject } from "../parse-json.js";
import type { Field, Literal, Message } from "./model.js";
import type { MessageValue } from "./message-value.js";
import { SECONDS, shapeOf } from "./well-known-json.js";
import { utf8 } from "./wire.js";

const NANOS = 999_999_999;

/** Zero means that the year, month or day is unspecified. */
const DATE = { year: [0, 9999], month: [0, 12], day: [0, 31] } as const;
/** Google allows 24:00:00 as a closing time, and leap seconds. */
const TIME = { hours: [0, 24], minutes: [0, 59], seconds: [0, 60], nanos: [0, NANOS] } as const;

/** Says why a message is not a valid value of its well-known type. */
export function flawOf(message: MessageValue): string | undefined {
  switch (message.type.fullName) {
    case "google.protobuf.Timestamp": {
      const flaw = range(message, { seconds: [SECONDS.firstTimestamp, SECONDS.lastTimestamp], nanos: [0, NANOS] });
      const seconds = valueOf(message, "seconds");
      return flaw !== undefined && typeof seconds === "bigint" ? (wrongUnit(seconds, 0) ?? flaw) : flaw;
    }
    case "google.protobuf.Duration":
      return (
        range(message, { seconds: [-SECONDS.longestDuration, SECONDS.longestDuration] }) ?? nanos(message, "seconds")
      );
    case "google.type.Money":
      return nanos(message, "units");
    case "google.type.Date":
      return range(message, DATE) ?? calendar(message);
    case "google.type.DateTime":
      return range(message, { ...DATE, ...TIME }) ?? calendar(message);
    case "google.type.TimeOfDay":
      return range(message, TIME);
    case "google.type.LatLng":
      return range(message, { latitude: [-90, 90], longitude: [-180, 180] });
    case "google.type.Decimal": {
      const text = utf8(bytesOf(message, "value"));
      return text === "" || bigDecimalOf(text) !== undefined ? undefined : 'value is not a number such as "12.30"';
    }
    case "confluent.type.Decimal": {
      const digits = digitsOf(fromTwosComplement(bytesOf(message, "value")) ?? 0n).length;
      const precision = numberOf(message, "precision");
      if (precision === 0 || digits <= precision) return undefined;
      return `the decimal has ${digits} digits, which readers round to its precision of ${precision}`;
    }
    default:
      return undefined;
  }
}

export function isConfluentDecimal(type: Message): boolean {
  return type.fullName === "confluent.type.Decimal" && shapeOf(type) === "1 value,2 precision,3 scale";
}

/**
 * Converts a number to the fields of Confluent's Decimal. Kafka Connect requires the scale that the field's options
 * declare. Returns undefined if `json` is not a number or would be rounded.
 */
export function decimalFields(json: Json, field: Field | null): JsonObject | undefined {
  const number = bigDecimalOf(json);
  if (number === undefined) return undefined;
  const scale = parameterOf(field, "scale") ?? number.scale;
  const unscaled = rescale(number, scale);
  if (unscaled === undefined) return undefined;
  const precision = parameterOf(field, "precision") ?? digitsOf(unscaled).length;
  const value = toTwosComplement(unscaled).toString("base64");
  return new Map(Object.entries({ value, precision: `${precision}`, scale: `${scale}` }));
}

/**
 * Detects a Confluent Decimal whose base64 bytes, such as "1230", look like a number that they do not encode.
 *
 * @returns an explanation, and an unambiguous base64 encoding of the same value
 */
export function misleadingDecimal(plain: JsonObject): { reason: string; value: string } | undefined {
  const [value, scale = "0"] = [plain.get("value"), plain.get("scale")];
  if (typeof value !== "string" || bigDecimalOf(value) === undefined) return undefined;
  const bytes = Buffer.from(value, "base64");
  const unscaled = fromTwosComplement(bytes);
  if (unscaled === undefined) return undefined;
  const number = decimalText({ unscaled, scale: scale instanceof JsonNumber ? scale.value : Number(scale) });
  return {
    reason: `the value "${value}" is base64, and encodes the decimal ${number}`,
    value: toTwosComplement(unscaled, bytes.length + 1).toString("base64"),
  };
}

/** An integer among the `params` of the option `(confluent.field_meta)`. */
function parameterOf(field: Field | null, name: string): number | undefined {
  const member = (literal: Literal | undefined, key: string) =>
    literal?.kind === "message" ? literal.fields.find(([found]) => found === key)?.[1] : undefined;
  const textOf = (literal: Literal | undefined) => (literal?.kind === "string" ? utf8(literal.bytes) : "");
  const meta = field?.options.list.find(({ path }) => /^\(\.?confluent\.field_meta\)$/.test(path.join()));
  const params = member(meta?.value, "params");
  const entry = params?.kind === "list" ? params.items.find((item) => textOf(member(item, "key")) === name) : undefined;
  const text = textOf(member(entry, "value"));
  return /^-?\d+$/.test(text) ? Number(text) : undefined;
}

function range(message: MessageValue, limits: Record<string, readonly [number, number]>): string | undefined {
  for (const [name, [min, max]] of Object.entries(limits)) {
    const value = numberOf(message, name);
    if (!(value >= min && value <= max)) return `${name} must be from ${min} to ${max}, but is ${value}`;
  }
  return undefined;
}

function nanos(message: MessageValue, whole: string): string | undefined {
  if (numberOf(message, whole) * numberOf(message, "nanos") < 0) return `${whole} and nanos must have the same sign`;
  return range(message, { nanos: [-NANOS, NANOS] });
}

function calendar(message: MessageValue): string | undefined {
  const month = numberOf(message, "month");
  // The calendar repeats every 400 years, and Date.UTC reads the years below 100 as 19xx.
  const days = new Date(Date.UTC(numberOf(message, "year") + 400, month, 0)).getUTCDate();
  const day = numberOf(message, "day");
  return day > days ? `month ${month} has no day ${day}` : undefined;
}

function valueOf(message: MessageValue, name: string) {
  const field = message.type.fieldsByKey.get(name);
  return field && message.get(field);
}

function numberOf(message: MessageValue, name: string): number {
  const value = valueOf(message, name);
  return typeof value === "object" ? 0 : Number(value ?? 0);
}

function bytesOf(message: MessageValue, name: string): Uint8Array {
  const value = valueOf(message, name);
  return ArrayBuffer.isView(value) ? value : new Uint8Array(0);
}
