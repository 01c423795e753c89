/**
 * When an experiment has been repeated enough: once no median of it moves any more. Where single rounds lie 20 % apart, that takes about seven rounds, and leaves a median within 8 %
 * of the true one.
 */
import { groupBy } from "../../../platform/base/group-by.js";
import type { Experiment } from "./lab.js";
import type { PlannedTurn } from "./plan.js";
import type { Measurement } from "./results.js";
import { median } from "./summary/statistics.js";

/** The share by which a median may still have moved over the last rounds. */
export const STEADY = { share: 0.1, rounds: 2 };

/**
 * The experiments of a turn that have to be repeated. Earlier rounds decide, so that all arms have the same ones, and only the arms as shipped: runs with a property turned off end
 * with them.
 */
export function unsteady(
  { round, experiments }: Pick<PlannedTurn, "round" | "experiments">,
  found: readonly { readonly experiment: string; readonly measurements: readonly Measurement[] }[],
  leastRounds: number,
): readonly Experiment[] {
  if (round <= leastRounds) return experiments;
  return experiments.filter(({ title }) => {
    const measurements = found.filter(({ experiment }) => experiment === title).flatMap((one) => one.measurements);
    return !isSteady(measurements.filter((one) => one.without === null && one.round < round));
  });
}

/** @param measurements of one experiment, all arms */
export function isSteady(measurements: readonly Measurement[]): boolean {
  const groups = groupBy(measurements, (one) =>
    JSON.stringify([one.metric, one.arm, one.without, one.case, one.partitions]),
  );
  return groups.size > 0 && [...groups.values()].every(hasSteadyMedian);
}

function hasSteadyMedian(measurements: readonly Measurement[]): boolean {
  const last = Math.max(...measurements.map(({ round }) => round));
  const medianUntil = (round: number): number | null => {
    const values = measurements.filter((one) => one.round <= round).map(({ value }) => value);
    return values.length === 0 ? null : median(values);
  };
  const now = medianUntil(last) ?? 0;
  return Array.from({ length: STEADY.rounds }, (_, i) => medianUntil(last - i - 1)).every(
    (before) => before !== null && Math.abs(before - now) <= STEADY.share * now,
  );
}
