/**
 * Groups comparable measurements: of one metric, case and size. Arm, round and the property that was turned off differ
 * within a group.
 */
import { groupBy } from "../../../../platform/base/group-by.js";
import { type Arm, type Measurement, METRICS } from "../benchmark-result-types.js";
import { differences, logarithms, type Scatter, scatterOf } from "./statistics.js";

export type Metric = (typeof METRICS)[number];

export interface Group {
  readonly metric: Metric;
  readonly case: string;
  readonly partitions: number | null;
  readonly measurements: readonly Measurement[];
}

/** The `without` value that marks a repeated run of an unmodified arm, which measures noise. */
export const NOTHING = "nothing";

/** The groups in the order of the metrics, then by case and size. */
export function grouped(measurements: readonly Measurement[]): readonly Group[] {
  const groups = groupBy(measurements, (measurement) =>
    JSON.stringify([measurement.metric, measurement.case, measurement.partitions]),
  );
  const inOrder = [...groups.values()].flatMap((group): Group[] => {
    const [one] = group;
    const metric = METRICS.find(({ id }) => id === one?.metric);
    if (one === undefined || metric === undefined) return [];
    return [{ metric, case: one.case, partitions: one.partitions, measurements: group }];
  });
  return inOrder.sort(
    (a, b) =>
      METRICS.indexOf(a.metric) - METRICS.indexOf(b.metric) ||
      compareCases(a.case, b.case) ||
      (a.partitions ?? 0) - (b.partitions ?? 0),
  );
}

/** "8 in flight" comes before "64 in flight". */
function compareCases(a: string, b: string): number {
  const [first, second] = [a, b].map((name) => Number.parseInt(name, 10) || 0);
  return (first ?? 0) - (second ?? 0) || (a < b ? -1 : a > b ? 1 : 0);
}

/** @param without the disabled feature, or null for the unmodified arm */
export function measured(group: Group, arm: Arm, without: string | null): readonly Measurement[] {
  return group.measurements.filter((measurement) => measurement.arm === arm && measurement.without === without);
}

/**
 * Returns each metric's variance between rounds, pooled over all cases, sizes and configurations, each relative to the
 * first configuration in its group. It uses logarithms, because timing noise is multiplicative.
 */
export function metricScatters(groups: readonly Group[]): ReadonlyMap<Metric, Scatter> {
  const byMetric = groupBy(groups, ({ metric }) => metric);
  return new Map([...byMetric].map(([metric, ones]) => [metric, scatterOf(ones.flatMap(comparisons))]));
}

function comparisons({ measurements }: Group): readonly (readonly number[])[] {
  const positive = measurements.filter(({ value }) => value > 0);
  const contenders = groupBy(positive, ({ arm, without }) => `${arm} ${without ?? ""}`);
  const [first = [], ...others] = [...contenders].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, samples]) => samples);
  return others.map((other) => differences(logarithms(first), logarithms(other)));
}
