/** The earliest true time by which a time span may have passed on wall clocks that drift and jump. */
import type { ClockSegment, MachineClock } from "../sim-host/clock.js";

const ROUNDING_MS = 1; // clocks show whole milliseconds

/**
 * The first true time at which one of these clocks may show `spanMs` more than one of them has shown since `sinceMs`.
 *
 * @param clocks of nodes that share timestamps: one may compare its clock with a time that another one has stored
 */
export function earliestPassedMs(
  clocks: readonly Pick<MachineClock, "segments">[],
  sinceMs: number,
  spanMs: number,
): number {
  const turns = clocks.flatMap(({ segments }) =>
    segments.map((segment) => segment.sinceMs).filter((atMs) => atMs > sinceMs),
  );
  const times = [sinceMs, ...turns.sort((a, b) => a - b)];
  let least = Infinity;
  for (const [i, fromMs] of times.entries()) {
    const segments = clocks.map((clock) => segmentAt(clock.segments, fromMs));
    least = Math.min(least, ...segments.map((segment) => shown(segment, fromMs))); // all advance between two changes
    const passed = Math.min(
      ...segments.map(
        (segment) => fromMs + Math.max(0, least + spanMs - ROUNDING_MS - shown(segment, fromMs)) / segment.rate,
      ),
    );
    if (passed < (times[i + 1] ?? Infinity)) return passed;
  }
  return Infinity;
}

function shown({ rate, aheadMs }: ClockSegment, trueMs: number): number {
  return trueMs * rate + aheadMs;
}

function segmentAt(segments: readonly ClockSegment[], trueMs: number): ClockSegment {
  return segments.findLast((segment) => segment.sinceMs <= trueMs) ?? { sinceMs: 0, rate: 1, aheadMs: 0 };
}
