/** The result of an endurance run, and its text report. */
import { table } from "../../../../src/platform/base/terminal-table.js";
import { clock, verdict } from "../report.js";
import type { Period } from "./plot.js";
import { isRising, LEAST_TREND_RUN_MS, type Sample, type Trend } from "./trends.js";

/** The period ends when the cluster and all clients have recovered. */
export interface HealedFault extends Period {
  readonly kind: string;
  readonly nodes: readonly number[];
  /** From the end of the fault until `kontiki status` reported no problem; null if it never did. */
  readonly healthyAfterMs: number | null;
  readonly effect: string | null;
}

export interface EnduranceResult {
  readonly seed: string;
  readonly description: string;
  readonly faults: readonly HealedFault[];
  /** The ledger's counts. */
  readonly counts: { readonly [name: string]: number };
  /** The errors that nodes logged, and how often. */
  readonly errors: { readonly [message: string]: number };
  /** Null if the run was too short, or had a violation. */
  readonly trends: readonly Trend[] | null;
  readonly isRestored: boolean;
  readonly violations: readonly { readonly rule: string; readonly atMs: number; readonly text: string }[];
  /** Reasons why the run is inconclusive. */
  readonly invalid: readonly string[];
  readonly samples: readonly Sample[];
}

export function enduranceText(result: EnduranceResult): string {
  const { faults, counts, errors, trends, isRestored, violations, invalid } = result;
  const faultRows = [...new Set(faults.map(({ kind }) => kind))].sort().map((kind) => {
    const ours = faults.filter((one) => one.kind === kind);
    const slowestMs = Math.max(...ours.map(({ healthyAfterMs }) => healthyAfterMs ?? Infinity));
    const slowest = slowestMs === Infinity ? "never" : `${(slowestMs / 1_000).toFixed(1)} s`;
    return [kind, ours.length, ours.filter(({ effect }) => effect !== null).length, slowest];
  });
  const trendRows = (trends ?? []).map((trend) => [
    trend.name,
    ...[trend.median, trend.growth, trend.allowed].map((value) => value.toFixed(1)),
    isRising(trend) ? "RISING" : "ok",
  ]);
  const countRows = Object.entries(counts).map(([name, count]) => [name, count.toLocaleString("en")]);
  return [
    table(["FAULT", "INJECTED", "TOOK EFFECT", "HEALTHY WITHIN"], faultRows),
    "",
    table(["CLIENT EVENT", "COUNT"], countRows.sort()),
    "",
    trends === null
      ? `trends are not checked: that requires ${LEAST_TREND_RUN_MS / 60_000} minutes without a violation`
      : table(["QUANTITY", "MEDIAN", "GROWTH", "ALLOWED", "TREND"], trendRows),
    "",
    ...Object.entries(errors).map(([message, count]) => `nodes logged ${count} times: ${message}`),
    isRestored ? "the last backup was restored into an empty cluster and compared" : "the restore was not completed",
    ...violations.map(({ rule, atMs, text }) => `VIOLATION ${rule} at ${clock(atMs)}: ${text}`),
    ...invalid.map((why) => `INVALID: ${why}`),
    `seed ${result.seed}: ${verdict(result)}`,
  ].join("\n");
}
