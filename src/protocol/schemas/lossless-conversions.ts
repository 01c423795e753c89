/** Conversions and checks that the Avro and Protobuf codecs share, so that no value changes unnoticed. */

import { toHex } from "../../platform/base/bytes.js";
import { type Json, JsonNumber } from "./parse-json.js";

/** Converting a longer decimal would take too long. */
export const DECIMAL_MAX_DIGITS = 1_000;
export const RAW_ADVICE = "use --raw-values to write the value without this check";
export const LONE_SURROGATE = "the string has an unpaired surrogate, which UTF-8 cannot encode";
export const NOT_UTF8 = "a string is not valid UTF-8, and is shown with U+FFFD";

/** The value is unscaled × 10^-scale, as in Java's BigDecimal. */
export interface BigDecimal {
  readonly unscaled: bigint;
  readonly scale: number;
}

const NUMBER = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i;
const UNITS = ["seconds", "milliseconds", "microseconds", "nanoseconds"] as const;
/** The years 2001 to 2099. In any other unit these numbers are in early 1970, or after the year 30000. */
const RECENT_SECONDS = { first: 1_000_000_000n, end: 4_102_444_800n } as const;

/** Reads a number with or without quotes, and keeps the scale with which it is written. */
export function bigDecimalOf(json: Json): BigDecimal | undefined {
  const text = json instanceof JsonNumber ? json.text : typeof json === "string" ? json : "";
  const match = text.length > 3 * DECIMAL_MAX_DIGITS ? null : NUMBER.exec(text);
  if (match === null) return undefined;
  const [, sign = "", whole = "", fraction = "", exponent = "0"] = match;
  const scale = fraction.length - Number(exponent);
  return Math.abs(scale) > DECIMAL_MAX_DIGITS ? undefined : { unscaled: BigInt(sign + whole + fraction), scale };
}

/** The unscaled value at another scale. Undefined if that would round it. */
export function rescale({ unscaled, scale }: BigDecimal, wanted: number): bigint | undefined {
  if (Math.abs(wanted) > DECIMAL_MAX_DIGITS) return undefined;
  const factor = 10n ** BigInt(Math.abs(wanted - scale));
  if (wanted >= scale) return unscaled * factor;
  return unscaled % factor === 0n ? unscaled / factor : undefined;
}

export const digitsOf = (value: bigint): string => String(value < 0n ? -value : value);

export function decimalText({ unscaled, scale }: BigDecimal): string {
  if (scale === 0) return String(unscaled);
  if (scale < 0 || scale > DECIMAL_MAX_DIGITS) return `${unscaled}e${-scale}`;
  const digits = digitsOf(unscaled).padStart(scale + 1, "0");
  return `${unscaled < 0n ? "-" : ""}${digits.slice(0, -scale)}.${digits.slice(-scale)}`;
}

/** Big-endian, in at least `minBytes` bytes. */
export function toTwosComplement(value: bigint, minBytes = 1): Buffer {
  let bytes = minBytes;
  while (BigInt.asIntN(bytes * 8, value) !== value) bytes++;
  const hex = BigInt.asUintN(bytes * 8, value).toString(16);
  return Buffer.from(hex.padStart(bytes * 2, "0"), "hex");
}

/** Undefined if there are no bytes, or too many. */
export function fromTwosComplement(bytes: Uint8Array): bigint | undefined {
  if (bytes.length === 0 || bytes.length > DECIMAL_MAX_DIGITS) return undefined;
  return BigInt.asIntN(bytes.length * 8, BigInt(`0x${toHex(bytes)}`));
}

/**
 * Describes how a finite number changes as a float or a double. Null if all digits that were written survive.
 * A fraction with too many digits is an ordinary measurement. A changed integer, such as an id, is an error, and so is
 * a number that becomes zero.
 */
export function roundingOf(text: string, type: "float" | "double"): { reason: string; isError: boolean } | null {
  const stored = type === "float" ? Math.fround(Number(text)) : Number(text);
  const given = significantDigits(text);
  const same = (printed: string) => significantDigits(printed) === given;
  if (same(String(stored)) || (given.length <= 100 && same(stored.toPrecision(given.length)))) return null;
  const reason = `a ${type} cannot hold ${text.slice(0, 60)}: the nearest is ${stored}`;
  return { reason, isError: stored === 0 || /^-?\d+$/.test(text) };
}

function significantDigits(text: string): string {
  return /[1-9](?:\d*[1-9])?/.exec(text.replace(/e.*|\./gi, ""))?.[0] ?? "";
}

/**
 * Returns a warning if a timestamp seems to use another unit.
 * @param digits the type's fractional digits: 0, 3, 6 or 9
 */
export function wrongUnit(value: bigint, digits: number): string | undefined {
  const own = UNITS[digits / 3];
  const likely = UNITS.find((_, index) => {
    const seconds = value / 1_000n ** BigInt(index);
    return seconds >= RECENT_SECONDS.first && seconds < RECENT_SECONDS.end;
  });
  if (likely === undefined || likely === own) return undefined;
  return `${value} looks like ${likely} since 1970, but the type counts ${own}`;
}

export const hasLoneSurrogate = (text: string): boolean => /\p{Surrogate}/u.test(text);

/** @param text the result of decoding `bytes` as UTF-8 */
export const hasReplacedBytes = (text: string, bytes: Uint8Array): boolean =>
  text.includes("\ufffd") && !Buffer.from(text).equals(bytes);
