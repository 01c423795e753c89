/** Exact comparison of JSON numbers. As doubles, 2^63 - 1 equals 2^63, and 0.3 is not a multiple of 0.1. */
import type { JsonNumber } from "../parse-json.js";

/** sign × digits × 10^exponent. The digits neither start nor end with a zero. */
interface Decimal {
  readonly sign: number;
  readonly digits: string;
  readonly exponent: number;
}

/** Numbers with more digits are not divided, and count as multiples only of themselves. */
const DIVIDED_MAX_DIGITS = 1_000;

/** Returns a canonical string, which is identical for equal numbers. */
export function canonicalNumber(number: JsonNumber): string {
  const { sign, digits, exponent } = decimalOf(number);
  return `${sign < 0 ? "-" : ""}${digits}e${exponent}`;
}

/** Negative if `a` is less than `b`, zero if they are equal. */
export function compareNumbers(a: JsonNumber, b: JsonNumber): number {
  const [x, y] = [decimalOf(a), decimalOf(b)];
  if (x.sign !== y.sign) return x.sign - y.sign;
  const magnitude = x.digits.length + x.exponent - (y.digits.length + y.exponent);
  return x.sign * (magnitude || Number(x.digits > y.digits) - Number(x.digits < y.digits));
}

export function isMultiple(number: JsonNumber, { of }: { readonly of: JsonNumber }): boolean {
  if (compareNumbers(number, of) === 0) return true;
  const [x, y] = [decimalOf(number), decimalOf(of)];
  if (y.sign === 0 || !(x.exponent - y.exponent >= 0)) return false;
  if (Math.max(x.digits.length, y.digits.length) > DIVIDED_MAX_DIGITS) return false;
  // More zeros would add only factors 2 and 5 that the divisor does not have.
  const zeros = Math.min(x.exponent - y.exponent, 4 * y.digits.length);
  return BigInt(x.digits + "0".repeat(zeros)) % BigInt(y.digits) === 0n;
}

function decimalOf({ text }: JsonNumber): Decimal {
  const [mantissa = "", exponent = "0"] = text.split(/[eE]/);
  const [whole = "", fraction = ""] = mantissa.split(".");
  const all = (whole + fraction).replace(/^-?0*/, "");
  let end = all.length;
  while (all[end - 1] === "0") end--;
  if (end === 0) return { sign: 0, digits: "0", exponent: 0 };
  return {
    sign: text.startsWith("-") ? -1 : 1,
    digits: all.slice(0, end),
    exponent: Number(exponent) - fraction.length + all.length - end,
  };
}
