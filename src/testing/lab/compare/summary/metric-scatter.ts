/** The scatter between rounds of a metric, over all cases, sizes and contenders, each relative to the first one of its group. */
import { groupBy } from "../../../../platform/base/group-by.js";
import type { Group, Metric } from "./groups.js";
import { differences, logarithms, type Scatter, scatterOf } from "./statistics.js";

/** Of logarithms: times scatter by factors. */
export function metricScatters(groups: readonly Group[]): ReadonlyMap<Metric, Scatter> {
  const byMetric = groupBy(groups, ({ metric }) => metric);
  return new Map([...byMetric].map(([metric, ones]) => [metric, scatterOf(ones.flatMap(comparisons))]));
}

function comparisons({ measurements }: Group): readonly (readonly number[])[] {
  const positive = measurements.filter(({ value }) => value > 0);
  const contenders = groupBy(positive, ({ arm, without }) => `${arm} ${without ?? ""}`);
  const [first = [], ...others] = [...contenders].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, samples]) => samples);
  return others.map((one) => differences(logarithms(first), logarithms(one)));
}
