/**
 * Summarizes the measurements: for each metric, case and size the median and range of each arm, how it compares with
 * the first arm, and the causes of the gap.
 *
 *     measurements ──▶ rows: figures of each arm ──▶ compared with the first arm ──▶ better, worse, tie
 *                 └──▶ with a property turned off ──▶ causes: its share of the gap
 *
 * The order of measurements does not matter.
 */
import {
  ARMS,
  type Arm,
  FAULT_ARMS,
  type FaultArm,
  type Measurement,
  type MetricId,
  PHASES,
  type Results,
} from "./benchmark-result-types.js";
import { type Cause, causesOf } from "./summary/performance-gap-attribution.js";
import { type Group, grouped, measured, type Metric, metricScatters, NOTHING } from "./summary/measurement-groups.js";
import {
  byRound,
  compare,
  type Comparison,
  median,
  range,
  type Scatter,
  UNKNOWN_SCATTER,
} from "./summary/statistics.js";
import type { Row, Figures, PhaseTime, ComparisonResult, Versus } from "./summary/metric-comparison-row.js";

export interface Summary {
  /** The measured arms. The others are compared with the first one. */
  readonly arms: readonly Arm[];
  /** The other arms; or the first one, if it was measured alone and twice. */
  readonly compared: readonly Arm[];
  readonly rows: readonly Row[];
  readonly causes: readonly Cause[];
}

/**
 * The number of rounds from which non-overlapping ranges are significant. For equal arms, they occur by chance in 1 of
 * 35 comparisons with four rounds, but in 1 of 10 with three.
 */
export const DECIDING_ROUNDS = 4;

/** Returns all arms in the results, including those that ran only fault experiments. */
export function measuredArms({ measurements, faults, timelines }: Results): readonly FaultArm[] {
  const seen = new Set([...measurements, ...faults, ...timelines].map(({ arm }) => arm));
  return FAULT_ARMS.filter((arm) => seen.has(arm));
}

export function summarize(results: Results): Summary {
  const { measurements } = results;
  const arms = measuredArms(results).filter((arm) => arm !== "raft-separate");
  const groups = grouped(measurements);
  const scatters = metricScatters(groups);
  const rows = groups.map((group) => rowOf(group, arms, scatters.get(group.metric) ?? UNKNOWN_SCATTER));
  const isAlone = arms.length === 1 && rows.some(({ itself }) => itself.length > 0);
  return {
    arms,
    compared: isAlone ? arms : arms.slice(1),
    rows: rows.filter(({ figures }) => figures.length > 0),
    causes: causesOf(groups, rows, scatters),
  };
}

export function rowsOf(summary: Summary, metric: MetricId): readonly Row[] {
  return summary.rows.filter((row) => row.metric.id === metric);
}

function rowOf(group: Group, [first, ...others]: readonly Arm[], scatter: Scatter): Row {
  const { metric, case: name, partitions } = group;
  const figures = ARMS.flatMap((arm) => figuresOf(arm, measured(group, arm, null), measured(group, arm, NOTHING)));
  const copies = ARMS.flatMap((arm) => figuresOf(arm, measured(group, arm, NOTHING)));
  const noise = ARMS.flatMap((arm) => ratiosToItself(group, arm));
  const itself = copies.flatMap((copy) => {
    const one = figures.find(({ arm }) => arm === copy.arm);
    return one === undefined ? [] : [versusOf(metric, one, copy, [], scatter)];
  });
  const base = figures.find(({ arm }) => arm === first);
  const versus = figures
    .filter(({ arm }) => others.includes(arm))
    .flatMap((one) => (base === undefined ? [] : [versusOf(metric, base, one, noise, scatter)]));
  const isAlone = others.length === 0;
  return { metric, case: name, partitions, figures, base: base?.arm, versus: isAlone ? itself : versus, itself };
}

/** Metrics that are exact counts, for which one round is enough. */
const COUNTED: readonly MetricId[] = ["processes", "effort"];

function versusOf(metric: Metric, base: Figures, one: Figures, noise: readonly number[], scatter: Scatter): Versus {
  const { arm } = one;
  const rounds = Math.min(...[base, one].map(({ samples }) => byRound(samples).size));
  if (COUNTED.includes(metric.id) && base.median > 0 && one.median > 0) {
    const ratio = one.median / base.median;
    const outcome = ratio === 1 ? "alike" : ratio > 1 ? "more" : "less";
    return { arm, ratio, noise: 0, rounds, result: resultOf(metric, outcome) };
  }
  const { outcome, ...found } = compare(base.samples, one.samples, noise, scatter);
  // The rounds decide whether a difference is significant, but readers must be able to check the ratio.
  const ratio = found.ratio === null ? null : one.median / base.median;
  const isConsistent = outcome === "open" || outcome === (one.median > base.median ? "more" : "less");
  const decided = isConsistent ? outcome : byRanges(base, one, rounds);
  return { arm, ...found, ratio, rounds, result: resultOf(metric, decided) };
}

/**
 * Reports a tie only if the ranges overlap, regardless of the computed noise, because the report displays the ranges.
 */
function byRanges(base: Figures, one: Figures, rounds: number): Comparison["outcome"] {
  if (one.min <= base.max && base.min <= one.max) return "alike";
  if (rounds < DECIDING_ROUNDS) return "open";
  return one.min > base.max ? "more" : "less";
}

function resultOf(metric: Metric, outcome: Comparison["outcome"]): ComparisonResult {
  if (outcome === "open") return "open";
  if (outcome === "alike") return "tie";
  return outcome === metric.better ? "better" : "worse";
}

/** Logarithms of the ratios between two runs of one arm in one round. */
function ratiosToItself(group: Group, arm: Arm): readonly number[] {
  const again = byRound(measured(group, arm, NOTHING));
  return [...byRound(measured(group, arm, null))].flatMap(([round, value]) => {
    const other = again.get(round) ?? 0;
    return value > 0 && other > 0 ? [Math.log(other / value)] : [];
  });
}

function figuresOf(
  arm: Arm,
  measurements: readonly Measurement[],
  again: readonly Measurement[] = [],
): readonly Figures[] {
  if (measurements.length === 0) return [];
  const samples = measurements
    .map(({ round, value }) => ({ round, value }))
    .sort((a, b) => a.round - b.round || a.value - b.value);
  const values = samples.map(({ value }) => value);
  const middle = median(values);
  const { min, max } = range([...values, ...again.map(({ value }) => value)]);
  return [{ arm, median: middle, min, max, samples, phases: phasesOf(measurements, middle) }];
}

/** Returns the median of each phase, scaled so that the phases add up to the median total time. */
function phasesOf(measurements: readonly Measurement[], whole: number): readonly PhaseTime[] {
  const split = measurements.flatMap(({ phases }) => (phases === undefined ? [] : [phases]));
  if (split.length === 0) return [];
  const medians = PHASES.map((phase) => ({ phase, ms: median(split.map((one) => one[phase] ?? 0)) }));
  const sum = medians.reduce((total, { ms }) => total + ms, 0);
  return medians.filter(({ ms }) => ms > 0).map(({ phase, ms }) => ({ phase, ms: (ms * whole) / sum }));
}
