/** The experiments of a comparison, the order in which arms run them, and when they have been repeated enough. */
import { groupBy } from "../../../platform/base/group-by.js";
import { type Contender, contenders, onceMore, type Profile, withoutOneThing } from "./contender.js";
import { chosenExperiments, experiments } from "./experiments.js";
import type { Fault } from "./experiments/fault-list.js";
import type { Experiment } from "./lab.js";
import type { FaultArm, FaultOutcome, MetricId, Measurement } from "./results.js";
import { median } from "./summary/statistics.js";

export interface Wanted {
  readonly arms: readonly FaultArm[];
  readonly rounds: number;
  /** Without it the quick comparison repeats only its main experiments. */
  readonly isRepeated?: boolean;
  readonly isFull: boolean;
  /** Null means all metrics, unless faults or kills are wanted. */
  readonly metrics: readonly MetricId[] | null;
  /** These faults, in every round. */
  readonly faults?: readonly Fault[];
  /** Kills of the controller of a small cluster, in every round. */
  readonly kills?: number;
}

/** The experiments of one turn share a coordination service. */
export interface PlannedTurn extends Turn<Contender> {
  readonly experiments: readonly Experiment[];
}

/**
 * A full comparison repeats some experiments with an arm as shipped, which shows the noise, and with one property
 * turned off, which shows causes.
 */
export function planned(wanted: Wanted, profile: Profile): readonly PlannedTurn[] {
  const { rounds, isRepeated = false, isFull, metrics } = wanted;
  const chosen = chosenExperiments(wanted, profile);
  const isWanted = (experiment: Experiment): boolean =>
    metrics === null ? chosen.length === 0 : experiment.metrics.some((metric) => metrics.includes(metric));
  const all = [...chosen, ...experiments(isFull, profile, isRepeated).filter(isWanted)];
  const arms = wanted.arms.filter((arm) => arm !== "raft-separate");
  const shares: readonly (readonly [readonly Contender[], readonly Experiment[]])[] = [
    [contenders(wanted.arms), all],
    [isFull ? withoutOneThing(arms) : [], all.flatMap((experiment) => experiment.forCauses ?? [])],
    [isFull ? onceMore(arms) : [], all.flatMap((experiment) => experiment.forNoise ?? [])], // last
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
    .sort((a, b) => a.round - b.round); // within a round the arms as shipped come first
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

/** Estimates the remaining time from the pace so far. @param plannedMs of each step, in order */
export function timeLeftMs(plannedMs: readonly number[], done: number, elapsedMs: number): number {
  const sum = (some: readonly number[]) => some.reduce((all, value) => all + value, 0);
  const [past, coming] = [sum(plannedMs.slice(0, done)), sum(plannedMs.slice(done))];
  const pace = past === 0 ? 1 : elapsedMs / past;
  return Math.round(coming * pace);
}

// An experiment has been repeated enough once no median of it moves any more. Where single rounds lie 20 % apart, that
// takes about seven rounds, and leaves a median within 8 % of the true one.

/** The share by which a median may still have moved over the last rounds. */
const STEADY = { share: 0.1, rounds: 2 };

/**
 * The experiments of a turn that have to be repeated. Earlier rounds decide, so that all arms have the same ones, and
 * only the arms as shipped: runs with a property turned off end with them.
 */
export function unsteady(
  { round, experiments }: Pick<PlannedTurn, "round" | "experiments">,
  found: readonly {
    readonly experiment: string;
    readonly measurements: readonly Measurement[];
    readonly faults?: readonly FaultOutcome[];
  }[],
  leastRounds: number,
): readonly Experiment[] {
  if (round <= leastRounds) return experiments;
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

/** @param outcomes of one fault, all arms */
function hasSteadyGaps(outcomes: readonly FaultOutcome[], beforeRound: number): boolean {
  const gaps = outcomes.map(({ arm, round = 1, gapMs }) => ({ arm, round, value: gapMs }));
  const earlier = gaps.filter(({ round }) => round < beforeRound);
  return [...groupBy(earlier, ({ arm }) => arm).values()].every(hasSteadyMedian);
}

/** @param measurements of one experiment, all arms */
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
