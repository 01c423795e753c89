/** Formats figures and names, for the table and the page. */
import { measuredDurationText } from "../../../../platform/format/durations.js";
import { thousands } from "../../../../platform/base/plurals.js";
import type { FaultArm } from "../benchmark-result-types.js";
import type { Figures, Row, Versus } from "./metric-comparison-row.js";
import type { Metric } from "./measurement-groups.js";

export const ARM_NAMES: { readonly [arm in FaultArm]: string } = {
  raft: "Raft",
  "raft-separate": "Raft, separate controllers",
  zookeeper: "ZooKeeper",
  "zookeeper-design": "ZooKeeper\u2019s design",
};

export function valueText(value: number, unit: Metric["unit"]): string {
  return unit === "ms" ? measuredDurationText(value) : `${digits(value)}${suffix(unit)}`;
}

/** Formats a range such as "2.9-3.3 s" in the median's unit. Empty if all rounds had the same value. */
export function rangeText({ min, median, max }: Pick<Figures, "min" | "median" | "max">, unit: Metric["unit"]): string {
  const isInSeconds = unit === "ms" && median >= 1_000;
  const [from, to] = [min, max].map((value) => digits(isInSeconds ? value / 1_000 : value));
  return from === to ? "" : `${from}-${to}${isInSeconds ? " s" : suffix(unit)}`;
}

function suffix(unit: Metric["unit"]): string {
  return unit === "1/s" ? "/s" : unit === "" ? "" : ` ${unit}`;
}

/** Formats about three significant digits, because a few rounds give no more precision. */
export function digits(n: number): string {
  if (n >= 100) return thousands(Math.round(n));
  return n.toFixed(n >= 10 ? 1 : n >= 1 ? 2 : 3).replace(/\.?0+$/, "");
}

export function percentText(part: number): string {
  return `${thousands(Math.round(part * 100))} %`;
}

/** Formats a comparison such as "13x worse" or "tie", or "1.3x worse?" if there are too few rounds to decide. */
export function versusText({ ratio, result }: Versus, { better }: Pick<Metric, "better">): string {
  if (result === "tie") return "tie";
  if (result !== "open") return ratio === null ? result : `${factorText(ratio)} ${result}`;
  if (ratio === null) return "?";
  return `${factorText(ratio)} ${ratio > 1 === (better === "more") ? "better" : "worse"}?`;
}

export const VERSUS_LEGEND =
  'A ratio is the quotient of two medians. "tie" means that the difference is within the noise, and "?" that there were too few rounds to tell it from noise.';

/** Formats a ratio as a factor, inverted if it is below 1. */
export function factorText(ratio: number): string {
  const factor = ratio < 1 ? 1 / ratio : ratio;
  return `${factor >= 10 ? thousands(Math.round(factor)) : factor.toFixed(factor < 1.1 ? 2 : 1)}x`;
}

/** "2026-12-21 14:30 UTC"; other text is returned unchanged. */
export function momentText(iso: string): string {
  return iso.replace(/^(\d{4}-\d\d-\d\d)T(\d\d:\d\d)(:[\d.]+)?Z$/, "$1 $2 UTC");
}

/** "frozen, 1,000 partitions"; empty if the metric has one row only. */
export function caseText(row: Pick<Row, "case" | "partitions">): string {
  const partitions = row.partitions === null ? "" : `${thousands(row.partitions)} partitions`;
  return [row.case, partitions].filter((part) => part !== "").join(", ");
}
