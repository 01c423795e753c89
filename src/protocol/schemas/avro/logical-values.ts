/**
 * Values of logical types as people write them. Each has another JSON form than its underlying type, a string for a
 * number and a number for bytes, so Avro's own JSON encoding stays valid beside it. A value that has no such form, as
 * a date after the year 9999, keeps the underlying one.
 */

import { toHex } from "../../../platform/base/bytes.js";
import type { JsonNumber } from "../json-text.js";
import type { Decimal, Temporal } from "./logical-types.js";

const DAY_SECONDS = 86_400n;
/** 0000-01-01 and 10000-01-01. */
const FIRST_SECOND = -62_167_219_200n;
const END_SECOND = 253_402_300_800n;
/** Converting a longer decimal would take too long. */
const DECIMAL_MAX_DIGITS = 1_000;

const TEMPORAL_FORMS: { readonly [name in Temporal["name"]]: RegExp } = {
  date: /^(?<date>\d{4}-\d\d-\d\d)$/,
  time: /^(?<time>\d\d:\d\d:\d\d)(?:\.(?<fraction>\d{1,9}))?$/,
  timestamp: /^(?<date>\d{4}-\d\d-\d\d)T(?<time>\d\d:\d\d:\d\d)(?:\.(?<fraction>\d{1,9}))?(?<zone>Z|[+-]\d\d:\d\d)$/,
  "local-timestamp": /^(?<date>\d{4}-\d\d-\d\d)T(?<time>\d\d:\d\d:\d\d)(?:\.(?<fraction>\d{1,9}))?$/,
};

export function printTemporal(value: bigint, { name, digits }: Temporal): string | undefined {
  const unit = 10n ** BigInt(digits);
  const fraction = ((value % unit) + unit) % unit;
  const seconds = name === "date" ? value * DAY_SECONDS : (value - fraction) / unit;
  const [first, end] = name === "time" ? [0n, DAY_SECONDS] : [FIRST_SECOND, END_SECOND];
  if (seconds < first || seconds >= end) return undefined;
  const iso = new Date(Number(seconds) * 1_000).toISOString();
  if (name === "date") return iso.slice(0, 10);
  const text = `${iso.slice(name === "time" ? 11 : 0, 19)}.${String(fraction).padStart(digits, "0")}`;
  return name === "timestamp" ? `${text}Z` : text;
}

/** Undefined also if the text is more exact than the type. */
export function parseTemporal(text: string, { name, digits }: Temporal): bigint | undefined {
  const parts = TEMPORAL_FORMS[name].exec(text)?.groups;
  if (parts === undefined) return undefined;
  const { date = "1970-01-01", time = "00:00:00", fraction = "", zone = "Z" } = parts;
  const ms = Date.parse(`${date}T${time}${zone}`);
  if (Number.isNaN(ms) || /[1-9]/.test(fraction.slice(digits))) return undefined;
  // Date.parse takes 30 February and 24:00:00.
  if (!new Date(`${date}T${time}Z`).toISOString().startsWith(`${date}T${time}`)) return undefined;
  const seconds = BigInt(ms / 1_000);
  if (name === "date") return seconds / DAY_SECONDS;
  return seconds * 10n ** BigInt(digits) + BigInt(fraction.slice(0, digits).padEnd(digits, "0"));
}

export function printDecimal(bytes: Uint8Array, { precision, scale }: Decimal): string | undefined {
  if (bytes.length === 0 || bytes.length > DECIMAL_MAX_DIGITS || scale > DECIMAL_MAX_DIGITS) return undefined;
  const unscaled = BigInt.asIntN(bytes.length * 8, BigInt(`0x${toHex(bytes)}`));
  const digits = String(unscaled < 0n ? -unscaled : unscaled);
  if (digits.length > Math.min(precision, DECIMAL_MAX_DIGITS)) return undefined;
  const padded = digits.padStart(scale + 1, "0");
  const text = scale === 0 ? padded : `${padded.slice(0, -scale)}.${padded.slice(-scale)}`;
  return unscaled < 0n ? `-${text}` : text;
}

/** Never rounds. @param size of a fixed; without it, as few bytes as can be */
export function parseDecimal(number: JsonNumber, decimal: Decimal, size?: number): Uint8Array | undefined {
  const unscaled = unscaledOf(number, decimal);
  if (unscaled === undefined || (size ?? 0) > DECIMAL_MAX_DIGITS) return undefined;
  let bytes = size ?? 1;
  while (BigInt.asIntN(bytes * 8, unscaled) !== unscaled) bytes++;
  const hex = BigInt.asUintN(bytes * 8, unscaled).toString(16);
  return Buffer.from(hex.padStart(bytes * 2, "0"), "hex");
}

function unscaledOf({ text }: JsonNumber, { precision, scale }: Decimal): bigint | undefined {
  const [, sign = "", whole = "", fraction = "", exponent = "0"] =
    /^(-?)(\d+)(?:\.(\d+))?(?:e(.+))?$/i.exec(text) ?? [];
  const digits = (whole + fraction).replace(/^0+/, "");
  if (digits === "") return 0n;
  const length = digits.length + Number(exponent) + scale - fraction.length;
  if (length < 1 || length > Math.min(precision, DECIMAL_MAX_DIGITS) || /[1-9]/.test(digits.slice(length)))
    return undefined;
  return BigInt(sign + digits.slice(0, length).padEnd(length, "0"));
}

export function printUuid(bytes: Uint8Array): string {
  return toHex(bytes).replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

export function parseUuid(text: string): Uint8Array | undefined {
  return /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i.test(text)
    ? Buffer.from(text.replaceAll("-", ""), "hex")
    : undefined;
}
