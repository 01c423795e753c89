/**
 * Clamps configured delays to the range of a timer. Kafka accepts nearly any value, but 0 or less would make a loop
 * spin, and a huge value that means "never" overflows the timer. The caller checks again after the maximum delay.
 */
const LONGEST_MS = 2 ** 31 - 1;

export function boundedDelayMs(ms: number, minMs = 0): number {
  return Math.min(LONGEST_MS, Math.max(minMs, ms));
}
