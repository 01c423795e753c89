/**
 * Delays from settings, bounded to what a timer takes. Kafka accepts nearly any number there: 0 or less would make a loop spin, and a number that means
 * "never" overflows a timer. After the longest delay the caller checks again.
 */
const LONGEST_MS = 2 ** 31 - 1;

export function boundedDelayMs(ms: number, leastMs = 0): number {
  return Math.min(LONGEST_MS, Math.max(leastMs, ms));
}
