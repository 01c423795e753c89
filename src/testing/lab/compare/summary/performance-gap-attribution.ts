/**
 * Estimates how much of the performance gap between two arms one feature causes. The arm is measured with the feature
 * disabled, and the change is divided by the gap. Shares need not add up to 100 %, because causes interact and some may
 * not have been measured.
 */
import type { Arm } from "../benchmark-result-types.js";
import type { Row } from "./metric-comparison-row.js";
import { type Group, measured, type Metric, NOTHING } from "./measurement-groups.js";
import { difference, logarithms, median, type Scatter } from "./statistics.js";
import { ARM_NAMES, caseText, valueText } from "./format-values-and-labels.js";

export interface Cause {
  readonly metric: Metric;
  readonly case: string;
  readonly partitions: number | null;
  /** The arm that ran with the feature `without` disabled, which changed its median from `before` to `after`. */
  readonly arm: Arm;
  readonly without: string;
  readonly before: number;
  readonly after: number;
  /** The arm against which the gap is measured. */
  readonly against: Arm;
  /** The fraction of the gap that the feature explains. Negative if disabling the feature widens the gap. */
  readonly share: number;
  /** The margin of error of `share`, or null after a single round. */
  readonly noise: number | null;
}

/** Attributes causes only to statistically significant gaps. */
export function causesOf(
  groups: readonly Group[],
  rows: readonly Row[],
  scatters: ReadonlyMap<Metric, Scatter>,
): readonly Cause[] {
  return groups.flatMap((group, i) => {
    const base = rows[i]?.base;
    const gaps = (rows[i]?.versus ?? [])
      .filter(({ arm }) => arm !== base)
      .filter(({ result }) => result === "better" || result === "worse");
    if (base === undefined || gaps.length === 0) return [];
    return switches(group).flatMap(({ arm, without }) => {
      const others = arm === base ? gaps.map((gap) => gap.arm) : gaps.some((gap) => gap.arm === arm) ? [base] : [];
      return others.map((against) => cause(group, { arm, without, against }, scatters.get(group.metric)));
    });
  });
}

/** Returns the distinct pairs of arm and disabled feature in the group. */
function switches(group: Group): readonly { readonly arm: Arm; readonly without: string }[] {
  const found = new Map<string, { readonly arm: Arm; readonly without: string }>();
  for (const { arm, without } of group.measurements) {
    if (without !== null && without !== NOTHING) found.set(`${arm} ${without}`, { arm, without });
  }
  return [...found].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, one]) => one);
}

function cause(
  group: Group,
  of: { readonly arm: Arm; readonly without: string; readonly against: Arm },
  scatter: Scatter | undefined,
): Cause {
  const shipped = measured(group, of.arm, null);
  const changed = measured(group, of.arm, of.without);
  const gap = difference(shipped, measured(group, of.against, null)).middle;
  const change = difference(shipped, changed);
  const [before, after] = [shipped, changed].map((some) => median(some.map(({ value }) => value))) as [number, number];
  const scale = Math.sqrt(before * after); // converts ratios to differences
  const noise = Math.abs((difference(logarithms(shipped), logarithms(changed), scatter).halfWidth * scale) / gap);
  return {
    metric: group.metric,
    case: group.case,
    partitions: group.partitions,
    ...of,
    before,
    after,
    share: change.middle / gap,
    noise: Number.isFinite(noise) ? noise : null,
  };
}

/** Whether the change is more than noise. */
export function isClear({ share, noise }: Cause): boolean {
  return noise !== null && Math.abs(share) > noise;
}

// ---- formatting

/** Names the metric and case in which the gap was measured. */
export function causeCaseText(cause: Cause | undefined): string {
  return cause === undefined ? "" : [cause.metric.title, caseText(cause)].filter((one) => one !== "").join(", ");
}

/** Formats a cause as one line, shown below the heading from `causeCaseText`. */
export function causeText(cause: Cause): string {
  const { arm, without, before, after, metric } = cause;
  const change = `${valueText(after, metric.unit)} instead of ${valueText(before, metric.unit)}`;
  return `${ARM_NAMES[arm]} without ${without}: ${change}, ${shareText(cause)}`;
}

export function shareText(cause: Cause): string {
  const { share, noise } = cause;
  const gap = `the gap to ${ARM_NAMES[cause.against]}`;
  if (noise === null) return "one round, not significant";
  if (!isClear(cause)) return `no part of ${gap}: within the noise`;
  const part = `${Math.round(Math.abs(share) * 100)} \u00b1 ${Math.round(noise * 100)} %`;
  return share < 0 ? `widens ${gap} by ${part}` : `${part} of ${gap}`;
}
