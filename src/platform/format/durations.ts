/**
 * Parses and formats durations. A duration is one or more numbers with a unit each, which are added: `250ms`, `1.5h`,
 * `1h30m`, `7 days`. Spaces and the case of letters do not matter.
 */
import { parseCount } from "./parse-plain-numbers.js";

interface Unit {
  readonly short: string;
  readonly spellings: RegExp;
  readonly ms: number;
}

const SECOND: Unit = { short: "s", spellings: /^(s|secs?|seconds?)$/, ms: 1_000 };
const MINUTE: Unit = { short: "min", spellings: /^(m|mins?|minutes?)$/, ms: 60_000 };
const PRINTED_UNITS: readonly Unit[] = [
  { short: "d", spellings: /^(d|days?)$/, ms: 86_400_000 },
  { short: "h", spellings: /^(h|hrs?|hours?)$/, ms: 3_600_000 },
  MINUTE,
  SECOND,
];
const UNITS: readonly Unit[] = [
  { short: "w", spellings: /^(w|weeks?)$/, ms: 604_800_000 },
  ...PRINTED_UNITS,
  { short: "ms", spellings: /^(ms|millis|milliseconds?)$/, ms: 1 },
];

const PART = /(\d+(?:\.\d+)?)\s*([a-z]+)\s*/gy;
/** Many tools write months as `6M` or `6M15d`. `6M30s` and `6MIN` are unambiguous. */
const LIKE_MONTHS = /[\d\s]M(?:\b|(?=\d)[^M]*[\d\s][dwDW])/;

export interface DurationRules {
  /** The unit of a bare number. If unset, bare numbers are rejected. */
  readonly bareUnit?: "ms" | "s";
  /** The caller accepts only durations under a month, so `6M` means minutes. Otherwise `6M` is rejected. */
  readonly isUnderAMonth?: boolean;
}

/** @returns non-negative whole milliseconds with no upper limit, or null if the text is not a duration */
export function parseDuration(given: string, { bareUnit, isUnderAMonth = false }: DurationRules = {}): number | null {
  const text = given.trim().toLowerCase();
  const bare = parseCount(text);
  if (bare !== null) return bareUnit === undefined ? null : Math.round(bare * (bareUnit === "s" ? SECOND.ms : 1));
  if (text === "" || text.replace(PART, "") !== "") return null;
  if (!isUnderAMonth && LIKE_MONTHS.test(given)) return null;
  let ms = 0;
  for (const [, count, spelling = ""] of text.matchAll(PART)) {
    const unit = unitMs(spelling);
    if (unit === null) return null;
    ms += Number(count) * unit;
  }
  return Math.round(ms);
}

/** The milliseconds of a unit in lower case, such as `h` or `hours`; null for any other word. */
export function unitMs(spelling: string): number | null {
  return UNITS.find(({ spellings }) => spellings.test(spelling))?.ms ?? null;
}

/** For messages and tables: `340 ms`, `4.2 s`, then in the largest unit that fits twice: `90 s`, `36 h`. */
export function durationText(ms: number): string {
  const wholeMs = Math.round(ms);
  if (wholeMs <= 0) return "0 s";
  if (wholeMs < 1_000) return `${wholeMs} ms`;
  if (wholeMs < 10_000) return `${Math.round(wholeMs / 100) / 10} s`;
  const unit = PRINTED_UNITS.find((larger) => wholeMs >= 2 * larger.ms) ?? SECOND;
  return `${Math.floor(wholeMs / unit.ms)} ${unit.short}`;
}

/** For measurements and the axes of plots, with three digits and a sign: `0.42 ms`, `5.02 s`, `12.5 min`. */
export function measuredDurationText(ms: number): string {
  const length = Math.abs(ms);
  const unit = length < 1_000 ? { short: "ms", ms: 1 } : length < 600_000 ? SECOND : MINUTE;
  const value = length / unit.ms;
  return `${ms < 0 ? "\u2212" : ""}${Number(value < 1 ? value.toFixed(3) : value.toPrecision(3))} ${unit.short}`;
}

/** A lossless format, such as `7d` or `90min`. Null unless the duration is a whole number of seconds. */
export function exactDurationText(ms: number): string | null {
  const unit = PRINTED_UNITS.find((larger) => ms % larger.ms === 0);
  return unit === undefined ? null : `${ms / unit.ms}${unit.short}`;
}
