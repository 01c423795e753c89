/**
 * The operators and functions of filters. CEL is strictly typed, but records are not: JSON writes 7.0 as 7, and
 * headers, Protobuf's int64, decimals and times are strings. Operands are therefore converted to a common type first.
 */
import { isBytes } from "../../../platform/base/cross-realm-type-checks.js";
import { JsonNumber } from "../../../protocol/schemas/lossless-json.js";
import { builtIn, Failure, type Operation } from "./cel.js";

/** Counts evaluation steps, and throws when a record has used too many. */
export type Charge = (steps: number) => void;

const CHARACTERS_PER_STEP = 16;
/** The library reports a failure with an exception, which is slow. */
const FAILURE_STEPS = 100;
/** V8 searches for longer strings in quadratic time, in the worst case. */
const LINEAR_SEARCH_MAX_LENGTH = 250;
const NUMBER = /^-?\d{1,80}(\.\d{1,80})?(e[+-]?\d{1,3})?$/i;
const TIME = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)?)(Z|[+-]\d\d:?\d\d)?)?$/;
const DURATION = /^-?(\d{1,12}(\.\d{1,9})?(h|m|s|ms|us|ns)){1,6}$/;
const NOT_TIME = new Failure('expected a time such as "2026-12-31T23:59:59Z", or milliseconds since 1970');

const hasTag = (value: unknown, tag: string) =>
  typeof value === "object" && Object.prototype.toString.call(value) === tag;
export const isList = (value: unknown): value is readonly unknown[] => Array.isArray(value);
export const isMap = (value: unknown): value is ReadonlyMap<unknown, unknown> => hasTag(value, "[object Map]");
const isDate = (value: unknown): value is Date => hasTag(value, "[object Date]");
const isNumber = (value: unknown) => typeof value === "bigint" || typeof value === "number";
const lengthOf = (value: unknown) => (typeof value === "string" || isBytes(value) ? value.length : 0);

function parseNumber(text: string): bigint | number {
  const digits = /^(-?\d{1,80})(\.0{1,80})?$/.exec(text)?.[1];
  return digits === undefined ? Number(text) : BigInt(digits);
}

/** Charges for reading a value, and converts a JSON number. */
export function operand(value: unknown, charge: Charge): unknown {
  charge(1 + lengthOf(value instanceof JsonNumber ? value.text : value) / CHARACTERS_PER_STEP);
  return value instanceof JsonNumber ? parseNumber(value.text) : value;
}

/** Bytes are read as Kafka's IntegerSerializer and LongSerializer write them. Other values are returned unchanged. */
function asNumber(value: unknown): unknown {
  if (typeof value === "string") return NUMBER.test(value) ? parseNumber(value) : value;
  if (!Buffer.isBuffer(value)) return value;
  return value.length === 8 ? value.readBigInt64BE() : value.length === 4 ? BigInt(value.readInt32BE()) : value;
}

/** A time without a zone is in UTC, so that the console and the command agree. */
function asTime(value: unknown): Date | Failure {
  if (isDate(value)) return value;
  const [, day, time = "00:00", zone = "Z"] = (typeof value === "string" ? TIME.exec(value) : null) ?? [];
  const ms = asNumber(value);
  const date = new Date(day !== undefined ? `${day}T${time}${zone}` : isNumber(ms) ? Number(ms) : NaN);
  // `Date` rolls 30 February over into March.
  const isValid = !Number.isNaN(date.getTime()) && (!day || new Date(day).getUTCDate() === Number(day.slice(-2)));
  return isValid ? date : NOT_TIME;
}

/** Rejects a year or Unix seconds, which would be read as a time in the early 1970s. */
export function asRecordTime(value: unknown): Date | Failure {
  const ms = asNumber(value);
  return isNumber(ms) && ms > 0 && ms < 1e11 ? NOT_TIME : asTime(value);
}

/** Times with different zones or precisions do not sort as text. Returns null for other values. */
function nanosecondsOf(value: unknown): bigint | null {
  if (typeof value !== "string" || !TIME.test(value)) return null;
  const [date, rest = ""] = [asTime(value), /\.\d{3}(\d+)/.exec(value)?.[1]];
  return isDate(date) ? BigInt(date.getTime()) * 1_000_000n + BigInt(rest.padEnd(6, "0")) : null;
}

function convertedLike(value: unknown, other: unknown): unknown {
  if (isNumber(other)) return asNumber(value);
  if (isDate(other) && typeof value !== "object") return asTime(value);
  if (typeof value !== "string") return value;
  if (typeof other === "boolean") return value === String(other) ? other : value;
  return isBytes(other) ? Buffer.from(value) : value;
}

function commonType(operator: string, a: unknown, b: unknown): readonly unknown[] {
  const times = [a, b].map(nanosecondsOf);
  if (!times.includes(null) && operator !== "+") return /[<>]/.test(operator) ? times : [a, b].map(asTime);
  const [x, y] = [asNumber(a), asNumber(b)];
  if (!isNumber(x) || !isNumber(y)) return [convertedLike(a, b), convertedLike(b, a)];
  if (!"+-*/".includes(operator)) return [x, y];
  const isWhole = typeof x === "bigint" && typeof y === "bigint" && (operator !== "/" || y === 0n || x % y === 0n);
  return isWhole ? [x, y] : [Number(x), Number(y)];
}

/** Lists and objects never reach the library, because it would traverse them without a limit. */
function scalarOperation(form: string, charge: Charge): Operation {
  const operation = builtIn(form);
  return (operands) => {
    if (operands.some((one) => isList(one) || isMap(one))) return new Failure("not defined for a list or an object");
    const result = operands.find((one) => one instanceof Failure) ?? operation(operands);
    if (result instanceof Failure) charge(FAILURE_STEPS);
    return result;
  };
}

export function binaryOperator(operator: string, charge: Charge): Operation {
  const isEquality = ["==", "!=", "in"].includes(operator);
  const apply = scalarOperation(`a ${isEquality ? "==" : operator} b`, charge);
  if (!isEquality) return ([a, b]) => apply(commonType(operator, a, b));
  const equals = (left: unknown, right: unknown): boolean => {
    const [a, b] = [operand(left, charge), operand(right, charge)];
    if (isList(a)) return isList(b) && a.length === b.length && a.every((one, i) => equals(one, b[i]));
    if (!isMap(a)) return apply([convertedLike(a, b), convertedLike(b, a)]) === true;
    if (!isMap(b) || a.size !== b.size) return false;
    for (const [name, one] of a) if (!b.has(operand(name, charge)) || !equals(one, b.get(name))) return false;
    return true;
  };
  if (operator !== "in") return ([a, b]) => equals(a, b) === (operator === "==");
  return ([a, b]) =>
    isList(b) ? b.some((one) => equals(a, one)) : isMap(b) ? b.has(a) : new Failure("expected a list or an object");
}

/** The calls whose cost is known. The library's `matches` is excluded, because its regular expressions backtrack. */
export const CALLS: readonly string[] = [
  ...["a.contains(b)", "a.startsWith(b)", "a.endsWith(b)", "a.lowerAscii()", "a.upperAscii()", "a.trim()"],
  ...["a.substring(b)", "a.substring(b, c)", "a.size()", "size(a)", "int(a)", "double(a)", "string(a)"],
  ...["timestamp(a)", "duration(a)"],
];

/** @param form one of `CALLS`, `!a` or `-a` */
export function callOf(form: string, charge: Charge): Operation {
  const apply = scalarOperation(form, charge);
  switch (form) {
    case "-a":
    case "int(a)":
      return ([a]) => apply([asNumber(a)]);
    case "timestamp(a)":
      return ([a]) => asTime(a);
    case "duration(a)":
      return ([a]) =>
        typeof a === "string" && DURATION.test(a) ? apply([a]) : new Failure('expected a duration such as "48h30m"');
    case "size(a)":
    case "a.size()":
      return ([a]) => (isList(a) ? BigInt(a.length) : isMap(a) ? BigInt(a.size) : apply([a]));
    case "a.contains(b)":
      return ([a, b]) => {
        charge((lengthOf(a) * Math.max(0, lengthOf(b) - LINEAR_SEARCH_MAX_LENGTH)) / LINEAR_SEARCH_MAX_LENGTH);
        return apply([a, b]);
      };
    default:
      return apply;
  }
}
