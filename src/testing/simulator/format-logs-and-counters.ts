/** Prepares the log lines and the counters of a run for its result. */
import type { TraceLine } from "../sim-host/event-trace.js";
import { count } from "./map-helpers.js";

const LINES_MAX = 60; // the limit for each node in the timeline of a violation

/** Formats the latest log lines of each node in chronological order. */
export function timeline(all: readonly TraceLine[]): readonly string[] {
  const counts = new Map<string, number>();
  const newest = [...all].reverse().filter(({ where }) => count(counts, where) <= LINES_MAX);
  return newest
    .reverse()
    .map(({ atMs, where, text }) => `${(atMs / 1000).toFixed(3).padStart(9)} s  ${where.padEnd(4)} ${text}`);
}

export function sorted(counts: ReadonlyMap<string, number>): { readonly [name: string]: number } {
  return Object.fromEntries([...counts].sort(([a], [b]) => (a < b ? -1 : 1)));
}
