/** Derives a client's outages from the times of its successful requests, and finds lost acknowledged records. */
import type { FaultOutcome } from "../benchmark-result-types.js";

/** A longer pause is an outage. */
const PAUSE_MAX_MS = 500;

/** A request succeeded. */
interface Success {
  readonly atMs: number;
}

interface Span {
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface Acknowledged extends Success {
  readonly sequence: number;
  /** The id of the broker that acknowledged the record. */
  readonly by: number;
}

/** Returns the acknowledged sequence numbers that were not read back. Duplicates caused by retries are ignored. */
export function missing(acknowledged: readonly Acknowledged[], found: ReadonlySet<number>): readonly number[] {
  return acknowledged.filter(({ sequence }) => !found.has(sequence)).map(({ sequence }) => sequence);
}

/** Returns the longest interval without a success, clipped to the span. @param successes in time order */
export function longestGapMs(successes: readonly Success[], { fromMs, untilMs }: Span): number {
  let beforeMs = fromMs;
  let longestMs = 0;
  for (const { atMs } of successes) {
    if (atMs < fromMs || atMs > untilMs) continue;
    longestMs = Math.max(longestMs, atMs - beforeMs);
    beforeMs = atMs;
  }
  return Math.max(longestMs, untilMs - beforeMs);
}

export function courseOf(successes: readonly Success[], span: Span): FaultOutcome["produce"] {
  if (longestGapMs(successes, span) <= PAUSE_MAX_MS) return "goes on";
  const last = successes.findLast(({ atMs }) => atMs >= span.fromMs && atMs <= span.untilMs);
  return last !== undefined && span.untilMs - last.atMs <= PAUSE_MAX_MS ? "comes back" : "stops";
}

/** Returns the first acknowledgement at or after `afterMs` from a broker other than `broker`. */
export function firstByAnother(
  acknowledged: readonly Acknowledged[],
  broker: number,
  afterMs: number,
): Acknowledged | null {
  return acknowledged.find(({ by, atMs }) => by !== broker && atMs >= afterMs) ?? null;
}
