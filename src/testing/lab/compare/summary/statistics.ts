/**
 * Statistics for small samples of 3 to 12 rounds per arm.
 *
 * - Arms take turns, so temporary load slows a whole round. Values are therefore paired by round, and the variation of
 *   the per-round ratios is the noise.
 * - Timing noise is multiplicative, so significance is tested on the geometric mean of those ratios.
 * - The noise is the half width of the 95 % Student's t interval around that mean. It is infinite for a single round,
 *   so one round is never significant.
 * - Two or three rounds are too few to estimate a variance, so it is pooled over all cases, sizes and arms of a metric.
 *   A case with a higher variance keeps its own.
 * - Rounds that agree by chance would make any difference significant. The noise therefore has two lower bounds: 2 %,
 *   and the difference between two runs of the same arm, if measured.
 *
 * One in twenty comparisons between equal arms shows a difference by chance.
 */
import { assert } from "../../../../platform/base/assert.js";
import { groupBy } from "../../../../platform/base/group-by.js";

/** One value of a round. */
export interface Sample {
  readonly round: number;
  readonly value: number;
}

/** Smaller differences are irrelevant. */
export const MIN_RATIO = 1.02;

/**
 * Two-sided 95 % critical values of Student's t for 1 to 20 degrees of freedom. The last value is also used above 20.
 */
const STUDENT_95: readonly number[] = [
  ...[12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262, 2.228],
  ...[2.201, 2.179, 2.16, 2.145, 2.131, 2.12, 2.11, 2.101, 2.093, 2.086],
];

/** Returns the critical value, or Infinity for zero degrees of freedom. */
function student95(freedom: number): number {
  return freedom < 1 ? Infinity : (STUDENT_95[freedom - 1] ?? 2.086);
}

/** Sums in sorted order, so that floating-point rounding does not depend on the input order. */
export function mean(values: readonly number[]): number {
  assert(values.length > 0, "a mean needs values");
  return sorted(values).reduce((sum, value) => sum + value, 0) / values.length;
}

export function median(values: readonly number[]): number {
  return mean(sorted(values).slice(Math.ceil(values.length / 2) - 1, Math.floor(values.length / 2) + 1));
}

export function range(values: readonly number[]): { readonly min: number; readonly max: number } {
  const inOrder = sorted(values);
  return { min: inOrder[0] ?? 0, max: inOrder[inOrder.length - 1] ?? 0 };
}

function sorted(values: readonly number[]): readonly number[] {
  return [...values].sort((a, b) => a - b);
}

/** The variance between rounds, and the number of independent differences that it was estimated from. */
export interface Scatter {
  readonly variance: number;
  readonly freedom: number;
}

export const UNKNOWN_SCATTER: Scatter = { variance: 0, freedom: 0 };

/** Returns the pooled variance. @param comparisons series with one value per round */
export function scatterOf(comparisons: readonly (readonly number[])[]): Scatter {
  const known = comparisons.filter((values) => values.length > 1);
  const freedom = known.reduce((sum, values) => sum + values.length - 1, 0);
  const squares = known.reduce((sum, values) => sum + values.length * spread(values) ** 2, 0);
  return freedom === 0 ? UNKNOWN_SCATTER : { variance: squares / freedom, freedom };
}

function spread(values: readonly number[]): number {
  const middle = mean(values);
  return Math.sqrt(mean(values.map((value) => (value - middle) ** 2)));
}

/** A 95 % confidence interval for the mean: `middle` ± `halfWidth`. */
export interface Interval {
  readonly middle: number;
  readonly halfWidth: number;
}

export function interval(values: readonly number[], { variance, freedom } = UNKNOWN_SCATTER): Interval {
  const middle = mean(values);
  const own = standardError(values);
  if (values.length < 2 || freedom < values.length) return { middle, halfWidth: student95(values.length - 1) * own };
  return { middle, halfWidth: student95(freedom) * Math.max(own, Math.sqrt(variance / values.length)) };
}

/** Returns a placeholder of 1 for a single value, because the critical value then makes the interval infinite. */
function standardError(values: readonly number[]): number {
  return values.length < 2 ? 1 : spread(values) / Math.sqrt(values.length - 1);
}

/**
 * Returns the confidence interval of `second` minus `first`. Samples are paired by round if at least two rounds match.
 * Otherwise, they are treated as independent and their variances are added.
 */
export function difference(
  first: readonly Sample[],
  second: readonly Sample[],
  scatter: Scatter = UNKNOWN_SCATTER,
): Interval {
  const [before, after] = [byRound(first), byRound(second)];
  const matched = differences(first, second);
  const [firsts, seconds] = [[...before.values()], [...after.values()]];
  if (matched.length >= 2 || (firsts.length === 1 && seconds.length === 1)) {
    return interval(matched.length > 0 ? matched : [mean(seconds) - mean(firsts)], scatter);
  }
  const freedom = Math.min(firsts.length, seconds.length) - 1; // fewer than by Welch's formula, which is conservative
  return {
    middle: mean(seconds) - mean(firsts),
    halfWidth: student95(freedom) * Math.hypot(standardError(firsts), standardError(seconds)),
  };
}

/** `second` minus `first` in each common round. */
export function differences(first: readonly Sample[], second: readonly Sample[]): readonly number[] {
  const after = byRound(second);
  return [...byRound(first)].flatMap(([round, value]) => {
    const other = after.get(round);
    return other === undefined ? [] : [other - value];
  });
}

/** One value per round, in order, so that the order of the samples does not matter. */
export function byRound(samples: readonly Sample[]): ReadonlyMap<number, number> {
  const rounds = [...groupBy(samples, ({ round }) => round)].sort(([a], [b]) => a - b);
  return new Map(rounds.map(([round, ones]) => [round, median(ones.map(({ value }) => value))]));
}

/** The second of two arms, compared with the first. */
export interface Comparison {
  /** The second arm's value divided by the first's, or null if any sample is 0. */
  readonly ratio: number | null;
  /** The error of the ratio, 0.09 for 9 %; null without a ratio, and after a single round. */
  readonly noise: number | null;
  /** The result is `open` (undecided) after a single round. */
  readonly outcome: "more" | "less" | "alike" | "open";
}

/**
 * @param itself the per-round log ratios between two runs of the same arm, or empty if not measured
 * @param scatter the pooled variance of this metric's log ratios
 */
export function compare(
  first: readonly Sample[],
  second: readonly Sample[],
  itself: readonly number[],
  scatter: Scatter = UNKNOWN_SCATTER,
): Comparison {
  const canDivide = [...first, ...second].every(({ value }) => value > 0);
  const { middle, halfWidth } = canDivide
    ? difference(logarithms(first), logarithms(second), scatter)
    : difference(first, second);
  const rounds = Math.min(byRound(first).size, byRound(second).size);
  const minNoise = canDivide ? Math.max(Math.log(MIN_RATIO), noiseOfItself(itself, rounds)) : 0;
  const noise = Math.max(halfWidth, minNoise);
  const isOpen = !Number.isFinite(noise);
  return {
    ratio: canDivide ? Math.exp(middle) : null,
    noise: canDivide && !isOpen ? Math.expm1(noise) : null,
    outcome: isOpen ? "open" : Math.abs(middle) <= noise ? "alike" : middle > 0 ? "more" : "less",
  };
}

export function logarithms(samples: readonly Sample[]): readonly Sample[] {
  return samples.map(({ round, value }) => ({ round, value: Math.log(value) }));
}

/** Estimates noise from two runs of one arm. The true ratio is known to be 1, so no degree of freedom is lost. */
function noiseOfItself(logs: readonly number[], rounds: number): number {
  if (logs.length < 2) return 0;
  return (student95(logs.length) * Math.sqrt(mean(logs.map((one) => one * one)))) / Math.sqrt(rounds);
}
