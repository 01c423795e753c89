/** The operators and functions of filters. */
import { isBytes } from "../../../platform/base/cross-realm-type-checks.js";
import { parseDuration } from "../../../platform/format/durations.js";
import { JsonNumber } from "../../../protocol/schemas/parse-json.js";
import type { LinearRegex } from "../../../protocol/security/linear-regex.js";
import { builtIn, Failure, type Operation } from "./cel.js";
import {
  Ambiguous,
  asNumber,
  asText,
  asTime,
  commonType,
  convertedLike,
  isList,
  isMap,
  parseNumber,
  plain,
  resolved,
  typeName,
  type Warn,
} from "./conversions.js";

/** Counts evaluation steps, and throws when a record has used too many. */
export type Charge = (steps: number) => void;

const CHARACTERS_PER_STEP = 16;
/** The library reports a failure with an exception, which is slow. */
const FAILURE_STEPS = 100;
/** V8 searches for longer strings in quadratic time, in the worst case. */
const LINEAR_SEARCH_MAX_LENGTH = 250;
/** A regular expression has one state for each pair of pattern step and text position. */
const REGEX_STATES_PER_STEP = 4;
const DURATION = /^-?(\d{1,12}(\.\d{1,9})?(h|m|s|ms|us|ns)){1,6}$/;
const DURATION_MAX_LENGTH = 150;

const lengthOf = (value: unknown) => (typeof value === "string" || isBytes(value) ? value.length : 0);

/** Charges for reading a value, and converts a JSON number. */
export function operand(value: unknown, charge: Charge): unknown {
  charge(1 + lengthOf(value instanceof JsonNumber ? value.text : value) / CHARACTERS_PER_STEP);
  return value instanceof JsonNumber ? parseNumber(value.text) : value;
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

export function binaryOperator(operator: string, charge: Charge, warn: Warn): Operation {
  const isEquality = ["==", "!=", "in"].includes(operator);
  const apply = scalarOperation(`a ${isEquality ? "==" : operator} b`, charge);
  const read = (value: unknown, other: unknown) =>
    value instanceof Ambiguous ? operand(resolved(value, other), charge) : value;
  if (!isEquality) return ([a, b]) => apply(commonType(operator, read(a, b), read(b, a), warn));
  /** Values of different types are unequal, but comparing them is usually a mistake. */
  const equals = (left: unknown, right: unknown): boolean | Failure => {
    const [x, y] = [operand(left, charge), operand(right, charge)];
    if (x === null || y === null) return x === y;
    const [first, second] = [read(x, y), read(y, x)];
    const [a, b] = [convertedLike(first, second, warn), convertedLike(second, first, warn)];
    if (a === null || b === null) return a === b;
    if (a instanceof Failure || b instanceof Failure || typeName(a) !== typeName(b))
      return new Failure(`it compares ${typeName(first)} with ${typeName(second)}`);
    if (isList(a)) return isList(b) && a.length === b.length && a.every((one, i) => equals(one, b[i]) === true);
    if (!isMap(a)) return apply([a, b]) === true;
    if (!isMap(b) || a.size !== b.size) return false;
    for (const [name, one] of a) if (!b.has(operand(name, charge)) || equals(one, b.get(name)) !== true) return false;
    return true;
  };
  const isAmong = (value: unknown, items: readonly unknown[]): boolean => {
    let [mismatch, isComparable]: [Failure | null, boolean] = [null, false];
    for (const item of items) {
      const result = equals(value, item);
      if (result === true) return true;
      if (result === false) isComparable = true;
      else mismatch = result;
    }
    if (mismatch !== null && !isComparable) warn(mismatch.reason, "found different types");
    return false;
  };
  if (operator !== "in") return ([a, b]) => isAmong(a, [b]) === (operator === "==");
  return ([a, container]) => {
    const b = plain(container);
    if (isList(b)) return isAmong(a, b);
    if (!isMap(b)) return new Failure("expected a list or an object");
    if (typeof plain(a) !== "string") warn("the name of a field is text", "found different types");
    return b.has(plain(a));
  };
}

/** The library's `matches` is not used, because its regular expressions backtrack. */
export function regexSearch(regex: LinearRegex, charge: Charge): Operation {
  return ([a]) => {
    const text = asText(plain(a));
    if (typeof text !== "string") return new Failure("expected text");
    charge(text.length * (1 + regex.size / REGEX_STATES_PER_STEP));
    return regex.find(Array.from(text), 0) !== null;
  };
}

/** The calls whose cost is known. */
export const CALLS: readonly string[] = [
  ...["a.contains(b)", "a.startsWith(b)", "a.endsWith(b)", "a.matches(b)", "a.lowerAscii()", "a.upperAscii()"],
  ...["a.trim()", "a.substring(b)", "a.substring(b, c)", "a.size()", "size(a)", "int(a)", "double(a)", "string(a)"],
  ...["timestamp(a)", "duration(a)"],
];

/** Rewrites the durations that options accept, such as `7d`, in CEL's units. Returns null for other text. */
function celDuration(text: unknown): string | null {
  if (typeof text !== "string" || text.length > DURATION_MAX_LENGTH) return null;
  if (DURATION.test(text)) return text;
  const ms = parseDuration(text.replace(/^-/, ""));
  const inSeconds = `${text.startsWith("-") ? "-" : ""}${(ms ?? NaN) / 1_000}s`;
  return DURATION.test(inSeconds) ? inSeconds : null;
}

/** @param form one of `CALLS` except `matches`, `!a` or `-a` */
export function callOf(form: string, charge: Charge, warn: Warn): Operation {
  const apply = scalarOperation(form, charge);
  const read = (value: unknown, like: unknown = "") =>
    value instanceof Ambiguous ? operand(resolved(value, like), charge) : value;
  switch (form) {
    case "-a":
    case "int(a)":
    case "double(a)":
      return ([a]) => apply([asNumber(read(a, 0n))]);
    case "timestamp(a)":
      return ([a]) => asTime(read(a, new Date(0)), warn);
    case "duration(a)":
      return ([a]) => apply([celDuration(plain(a)) ?? new Failure('expected a duration such as "7d" or "1h30m"')]);
    case "size(a)":
    case "a.size()":
      return ([value]) => {
        const a = read(value);
        return isList(a) ? BigInt(a.length) : isMap(a) ? BigInt(a.size) : apply([a]);
      };
    default:
      return (operands) => {
        const texts = operands.map((one) => asText(read(one)));
        const [length = 0, soughtLength = 0] = form === "a.contains(b)" ? texts.map(lengthOf) : [];
        charge((length * Math.max(0, soughtLength - LINEAR_SEARCH_MAX_LENGTH)) / LINEAR_SEARCH_MAX_LENGTH);
        return apply(texts);
      };
  }
}
