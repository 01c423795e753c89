/** Numbers as people write them: `7d`, `1h30m`, `10MiB`, `1_000_000`. The name of a setting says what it counts. */
import { exactDurationText, parseDuration, unitMs } from "../../platform/format/durations.js";
import { plainNumber } from "../../platform/format/numbers.js";
import { exactSizeText, parseSize } from "../../platform/format/sizes.js";

const TEXT_MAX = 60;
/** Kafka's value for "no limit", and the float that Helm and JavaScript round it to, however they write that. */
const LONG_MAX = "9223372036854775807";
const ROUNDED_LONG_MAX = 2 ** 63;

/** Milliseconds of one unit of the setting; null where it is no time. */
function unitMsOf(name: string): number | null {
  return unitMs(/\.(ms|seconds|minutes|hours)$/.exec(name)?.[1] ?? "");
}

const isSize = (name: string): boolean => /(^|[._])bytes?([._]|$)/.test(name);

/** `1.000` may be one or a thousand, so a number without a unit has no fraction, except `.0`. */
const hasFraction = (text: string): boolean => /^\d+\.(?!0$)\d+\s*(b|\/|$)/i.test(text);

/** @returns its digits, or null */
export function wholeNumber(given: string): string | null {
  const text = given.trim();
  const plain = hasFraction(text) ? null : plainNumber(text);
  if (plain === null) return null;
  if (text !== String(ROUNDED_LONG_MAX) && /^-?\d+$/.test(plain)) return plain;
  return Number(plain) === ROUNDED_LONG_MAX ? LONG_MAX : digits(Number(plain));
}

/** The value of a setting or a quota in the unit of its name. @returns digits, or null */
export function amountOf(name: string, given: string): string | null {
  const text = given.trim();
  if (text.length > TEXT_MAX) return null;
  if (/^(log\.)?retention\./.test(name) && /^(forever|unlimited|infinite)$/i.test(text)) return "-1";
  if (plainNumber(text) !== null || hasFraction(text)) return wholeNumber(text);
  const unit = unitMsOf(name);
  const amount = unit !== null ? parseDuration(text) : isSize(name) ? parseSize(text) : null;
  return amount === null ? null : digits(amount / (unit ?? 1));
}

/** To follow "must be". */
export function expectedAmount(name: string): string {
  if (unitMsOf(name) !== null) return "a whole number, or a time such as 30s, 5min, 12h or 7d";
  return isSize(name) ? "a whole number of bytes, or a size such as 10MiB or 1GB" : "a whole number";
}

/** With a unit where that is exact: `amountOf` reads it back. */
export function amountText(name: string, value: string): string {
  const n = Number(value);
  if (!/^[1-9]\d*$/.test(value) || !Number.isSafeInteger(n)) return value;
  return (unitMsOf(name) === 1 ? exactDurationText(n) : isSize(name) ? exactSizeText(n) : null) ?? value;
}

const digits = (n: number): string | null => (Number.isSafeInteger(n) ? String(n) : null);
