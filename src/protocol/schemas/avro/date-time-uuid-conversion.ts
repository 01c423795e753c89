/**
 * Parses and formats dates, times and UUIDs as text. A value without a text form, such as a date after the year 9999,
 * remains a number.
 */

import { toHex } from "../../../platform/base/bytes.js";
import { wrongUnit } from "../lossless-conversions.js";
import type { Temporal } from "./logical-types.js";

const DAY_SECONDS = 86_400n;
/** 0000-01-01 and 10000-01-01. */
const FIRST_SECOND = -62_167_219_200n;
const END_SECOND = 253_402_300_800n;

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

/** Returns undefined if the text is invalid or more precise than the type. */
export function parseTemporal(text: string, { name, digits }: Temporal): bigint | undefined {
  const parts = TEMPORAL_FORMS[name].exec(text)?.groups;
  if (parts === undefined) return undefined;
  const { date = "1970-01-01", time = "00:00:00", fraction = "", zone = "Z" } = parts;
  const ms = Date.parse(`${date}T${time}${zone}`);
  if (Number.isNaN(ms) || /[1-9]/.test(fraction.slice(digits))) return undefined;
  // Date.parse accepts 30 February and 24:00:00, so check that the value round-trips.
  if (!new Date(`${date}T${time}Z`).toISOString().startsWith(`${date}T${time}`)) return undefined;
  const seconds = BigInt(ms / 1_000);
  if (name === "date") return seconds / DAY_SECONDS;
  return seconds * 10n ** BigInt(digits) + BigInt(fraction.slice(0, digits).padEnd(digits, "0"));
}

/** Returns a warning if the number is implausible for the type's unit. */
export function temporalFlaw(value: bigint, { name, digits }: Temporal): string | undefined {
  if (name === "time")
    return value < 0n || value > DAY_SECONDS * 10n ** BigInt(digits) ? `${value} is not a time of day` : undefined;
  if (name !== "date") return wrongUnit(value, digits);
  // This range catches dates written as YYYYMMDD or in seconds. The maximum int is a common marker for "never".
  return value >= 10_000_000n && value < 2n ** 31n - 1n
    ? `${value} is not a plausible count of days since 1970`
    : undefined;
}

export function printUuid(bytes: Uint8Array): string {
  return toHex(bytes).replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

export function parseUuid(text: string): Uint8Array | undefined {
  return /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i.test(text)
    ? Buffer.from(text.replaceAll("-", ""), "hex")
    : undefined;
}
