/** Parses setting values such as `7d`, `1h30m`, `10MiB` and `1_000_000`. The setting's name determines its unit. */
import { exactDurationText, parseDuration, unitMs } from "./durations.js";
import { plainNumber } from "./parse-plain-numbers.js";
import { exactSizeText, parseSize } from "./sizes.js";

const TEXT_MAX = 60;
/** Kafka's value for "no limit", and the float that Helm and JavaScript round it to, in any notation. */
const LONG_MAX = "9223372036854775807";
const ROUNDED_LONG_MAX = 2 ** 63;

/** The setting's unit in milliseconds, or null if the setting is not a duration. */
function unitMsOf(name: string): number | null {
  return unitMs(/\.(ms|millis|secs|seconds|minutes|hours)$/.exec(name)?.[1] ?? "");
}

/** Some Kafka settings are in bytes although their names do not say so. */
const isSize = (name: string): boolean =>
  /(^|[._])bytes?([._]|$)|\.(buffer\.size|receive\.size|throttled\.rate)$/.test(name);

/** The plural name of the setting's unit, or null if it is neither a duration nor a size. */
export function unitOf(name: string): string | null {
  const ms = unitMsOf(name);
  if (ms === null) return isSize(name) ? "bytes" : null;
  return ms === 1 ? "milliseconds" : ms === 1_000 ? "seconds" : ms === 60_000 ? "minutes" : "hours";
}

/** `1.000` may be one or a thousand, so a number without a unit has no fraction, except `.0`. */
const hasFraction = (text: string): boolean => /^\d+\.(?!0$)\d+\s*(b|\/|$)/i.test(text);

/** @returns the integer as a decimal string, or null */
export function wholeNumber(given: string): string | null {
  const text = given.trim();
  const plain = hasFraction(text) ? null : plainNumber(text);
  if (plain === null) return null;
  if (text !== String(ROUNDED_LONG_MAX) && /^-?\d+$/.test(plain)) return plain;
  return Number(plain) === ROUNDED_LONG_MAX ? LONG_MAX : digits(Number(plain));
}

/** Converts a setting or quota value to the unit that its name implies. @returns a decimal string, or null */
export function amountOf(name: string, given: string): string | null {
  const text = given.trim();
  if (text.length > TEXT_MAX) return null;
  if (/^(log\.)?retention\./.test(name) && /^(forever|unlimited|infinite)$/i.test(text)) return "-1";
  if (plainNumber(text) !== null || hasFraction(text)) return wholeNumber(text);
  const unit = unitMsOf(name);
  const amount = unit !== null ? parseDuration(text) : isSize(name) ? parseSize(text) : null;
  return amount === null ? null : digits(amount / (unit ?? 1));
}

/** Converts a duration or size to the plain number that brokers accept. Other values are unchanged. */
export function withoutUnit(name: string, given: string): string {
  return (unitOf(name) === null ? null : amountOf(name, given)) ?? given;
}

/** Describes the valid values, to follow "must be" in an error message. */
export function expectedAmount(name: string): string {
  if (unitMsOf(name) !== null) return "a whole number, or a time such as 30s, 5min, 12h or 7d";
  return isSize(name) ? "a whole number of bytes, or a size such as 10MiB or 1GB" : "a whole number";
}

/** Formats the value with a unit if that is exact, so that `amountOf` can parse it back. */
export function amountText(name: string, value: string): string {
  const n = Number(value);
  if (!/^[1-9]\d*$/.test(value) || !Number.isSafeInteger(n)) return value;
  return (unitMsOf(name) === 1 ? exactDurationText(n) : isSize(name) ? exactSizeText(n) : null) ?? value;
}

/** `604800000 (7d)`, or the value alone where no unit makes it shorter. */
export function valueWithAmount(name: string, value: string): string {
  const amount = amountText(name, value);
  return amount === value ? value : `${value} (${amount})`;
}

const digits = (n: number): string | null => (Number.isSafeInteger(n) ? String(n) : null);
