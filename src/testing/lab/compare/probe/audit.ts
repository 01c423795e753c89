/** The effect of a fault on a client, from when its requests succeeded; and whether an acknowledged record is missing. */
import type { FaultOutcome } from "../results.js";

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
  /** The broker that answered. */
  readonly by: number;
}

/** Sequences that were acknowledged and are not there. A record that was written twice, since its first answer was lost, is there. */
export function missing(acknowledged: readonly Acknowledged[], found: ReadonlySet<number>): readonly number[] {
  return acknowledged.filter(({ sequence }) => !found.has(sequence)).map(({ sequence }) => sequence);
}

/** The longest time without a success; the last one may end after the span. @param successes in order */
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

/** When a record was acknowledged by another than that broker, after that moment. */
export function firstByAnother(
  acknowledged: readonly Acknowledged[],
  broker: number,
  afterMs: number,
): Acknowledged | null {
  return acknowledged.find(({ by, atMs }) => by !== broker && atMs >= afterMs) ?? null;
}
