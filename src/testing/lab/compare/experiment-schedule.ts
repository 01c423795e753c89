/** The experiments of a comparison, the order in which arms run them, and when they have been repeated enough. */
import { groupBy } from "../../../platform/base/group-by.js";
import {
  type Configuration,
  configurations,
  onceMore,
  type Profile,
  withoutOneThing,
} from "./benchmarked-configurations.js";
import { chosenExperiments, experiments } from "./experiment-list.js";
import type { Fault } from "./experiments/fault-list.js";
import type { Experiment } from "./experiment-context.js";
import type { FaultArm, FaultOutcome, MetricId, Measurement } from "./benchmark-result-types.js";
import { median } from "./summary/statistics.js";

export interface Wanted {
  readonly arms: readonly FaultArm[];
  readonly rounds: number;
  /** Whether a default comparison repeats all its metric experiments instead of only the main ones. */
  readonly isRepeated?: boolean;
  readonly isFull: boolean;
  /** The metrics to measure. Null means all, unless `faults` or `kills` is given. */
  readonly metrics: readonly MetricId[] | null;
  /** The faults to inject in every round. */
  readonly faults?: readonly Fault[];
  /** The number of controller kills per round, each in a small cluster. */
  readonly kills?: number;
  /** The partition counts for failovers, shutdowns and restarts, ascending. */
  readonly sizes?: readonly number[];
}

/** The experiments of one turn share a coordination service. */
export interface PlannedTurn extends Turn<Configuration> {
  readonly experiments: readonly Experiment[];
}

/**
 * Plans all turns. A full comparison repeats some experiments with an unmodified arm to measure noise, and with one
 * feature disabled to explain performance gaps.
 */
export function planned(wanted: Wanted, profile: Profile): readonly PlannedTurn[] {
  const { rounds, isRepeated = false, isFull, metrics } = wanted;
  const chosen = chosenExperiments(wanted, profile);
  const isWanted = (experiment: Experiment): boolean =>
    metrics === null ? chosen.length === 0 : experiment.metrics.some((metric) => metrics.includes(metric));
  const all = [...chosen, ...experiments(isFull, profile, isRepeated, wanted.sizes).filter(isWanted)];
  const arms = wanted.arms.filter((arm) => arm !== "raft-separate");
  const shares: readonly (readonly [readonly Configuration[], readonly Experiment[]])[] = [
    [configurations(wanted.arms), all],
    [isFull ? withoutOneThing(arms) : [], all.flatMap((experiment) => experiment.forCauses ?? [])],
    [isFull ? onceMore(arms) : [], all.flatMap((experiment) => experiment.forNoise ?? [])], // noise runs come last
  ];
  return shares
    .flatMap(([some, share]) => turns(some, rounds).map((turn) => ({ ...turn, experiments: share })))
    .map((turn) => ({
      ...turn,
      experiments: turn.experiments
        .filter((experiment) => turn.round <= (experiment.rounds ?? rounds))
        .filter((experiment) => experiment.isFault === true || turn.arm.isSeparate !== true),
    }))
    .filter((turn) => turn.experiments.length > 0)
    .sort((a, b) => a.round - b.round); // the sort is stable, so unmodified arms come first within a round
}

/**
 * The order of measurements. Arms take turns, and each round begins with the next one, so that a machine that slows
 * down affects all alike.
 *
 *     round 1  A B C     round 2  B C A     round 3  C A B
 */
export interface Turn<Contender> {
  readonly round: number;
  readonly arm: Contender;
}

export function turns<Contender>(arms: readonly Contender[], rounds: number): readonly Turn<Contender>[] {
  return Array.from({ length: rounds }, (_, i) => {
    const first = i % arms.length;
    return [...arms.slice(first), ...arms.slice(0, first)].map((arm) => ({ round: i + 1, arm }));
  }).flat();
}

/** Estimates the remaining time from the pace so far. @param plannedMs the estimated duration of each step, in order */
export function timeLeftMs(plannedMs: readonly number[], done: number, elapsedMs: number): number {
  const sum = (some: readonly number[]) => some.reduce((all, value) => all + value, 0);
  const [past, coming] = [sum(plannedMs.slice(0, done)), sum(plannedMs.slice(done))];
  const pace = past === 0 ? 1 : elapsedMs / past;
  return Math.round(coming * pace);
}

// An experiment stops repeating once all its medians are stable. If individual rounds differ by 20 %, that takes about
// seven rounds and yields a median within 8 % of the true value.

/** A median is stable if it changed by at most the fraction `share` over the last `rounds` rounds. */
const STEADY = { share: 0.1, rounds: 2 };

/**
 * Returns the experiments of a turn that need another round. Only earlier rounds count, so that all arms run the same
 * experiments. Only unmodified arms count, and runs with a disabled feature stop when those arms do.
 */
export function unsteady(
  { round, experiments }: Pick<PlannedTurn, "round" | "experiments">,
  found: readonly {
    readonly experiment: string;
    readonly measurements: readonly Measurement[];
    readonly faults?: readonly FaultOutcome[];
  }[],
  minRounds: number,
): readonly Experiment[] {
  if (round <= minRounds) return experiments;
  return experiments.filter(({ title, isFault }) => {
    const runs = found.filter(({ experiment }) => experiment === title);
    if (isFault === true)
      return !hasSteadyGaps(
        runs.flatMap((run) => run.faults ?? []),
        round,
      );
    const measurements = runs.flatMap((run) => run.measurements);
    return !isSteady(measurements.filter((measurement) => measurement.without === null && measurement.round < round));
  });
}

/** @param outcomes the outcomes of one fault in all arms */
function hasSteadyGaps(outcomes: readonly FaultOutcome[], beforeRound: number): boolean {
  const gaps = outcomes.map(({ arm, round = 1, gapMs }) => ({ arm, round, value: gapMs }));
  const earlier = gaps.filter(({ round }) => round < beforeRound);
  return [...groupBy(earlier, ({ arm }) => arm).values()].every(hasSteadyMedian);
}

/** @param measurements the measurements of one experiment in all arms */
export function isSteady(measurements: readonly Measurement[]): boolean {
  const groups = groupBy(measurements, (measurement) =>
    JSON.stringify([
      measurement.metric,
      measurement.arm,
      measurement.without,
      measurement.case,
      measurement.partitions,
    ]),
  );
  return groups.size > 0 && [...groups.values()].every(hasSteadyMedian);
}

function hasSteadyMedian(measurements: readonly Pick<Measurement, "round" | "value">[]): boolean {
  const last = Math.max(...measurements.map(({ round }) => round));
  const medianUntil = (round: number): number | null => {
    const values = measurements.filter((measurement) => measurement.round <= round).map(({ value }) => value);
    return values.length === 0 ? null : median(values);
  };
  const now = medianUntil(last) ?? 0;
  return Array.from({ length: STEADY.rounds }, (_, i) => medianUntil(last - i - 1)).every(
    (before) => before !== null && Math.abs(before - now) <= STEADY.share * now,
  );
}
