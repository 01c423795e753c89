/** Helpers for formatting and ordering findings. */
import { counted, thousands } from "../../platform/base/plurals.js";
import type { ClusterEvent } from "../../platform/base/cluster-event-types.js";
import type { Finding, Remedy, Severity } from "../../protocol/reports/diagnosis-types.js";
import { eventText } from "../events/event-text.js";
import { durationText } from "../../platform/format/durations.js";

/** The maximum number of similar evidence lines, such as one per partition or member. */
const LINES_MAX = 5;

export const ago = (atMs: number, nowMs: number): string => `${durationText(nowMs - atMs)} ago`;

export const pastEvent = (event: ClusterEvent, nowMs: number): string =>
  `${ago(event.atMs, nowMs)}: ${eventText(event)}`;

export const remedy = (text: string, command: string | null = null): Remedy => ({ text, command });

export const records = (count: number): string => counted(count, "record");

/** Formats a rate, such as `0.2 records/s` or `1,500 records/s`. */
export function rateText(perSecond: number): string {
  return `${perSecond < 10 ? Number(perSecond.toPrecision(2)) : thousands(Math.round(perSecond))} records/s`;
}

/** Truncates a long list, and appends the number of omitted lines. */
export function someLines(lines: readonly string[]): readonly string[] {
  const more = lines.length - LINES_MAX;
  return more > 1 ? [...lines.slice(0, LINES_MAX), `and ${thousands(more)} more like these`] : lines;
}

export const sumOf = <T>(items: readonly T[], value: (item: T) => number): number =>
  items.reduce((sum, item) => sum + value(item), 0);

const GRAVITY: { readonly [severity in Severity]: number } = { error: 2, warning: 1, ok: 0 };

/** Sorts by descending severity. The sort is stable. */
export function gravestFirst(findings: readonly (Finding | null)[]): readonly Finding[] {
  return findings.filter((one) => one !== null).sort((a, b) => GRAVITY[b.severity] - GRAVITY[a.severity]);
}
