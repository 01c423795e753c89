/**
 * Accounts for `producer.id.expiration.ms`. After an idle producer's state has expired, the leader accepts duplicate
 * and out-of-sequence batches. A batch's append time lies between its first send attempt and its acknowledgement or
 * first read.
 */
import type { Write } from "./client-operation-history.js";
import type { Allowances } from "./rule-interface.js";

/** Whether the producer's state may have expired between `last` and the append of `next` at this offset. */
export function mayHaveExpired(allowances: Allowances, last: Write, next: Write, offset: number): boolean {
  return allowances.producerExpiresMs(last.sentMs) <= appendedByMs(next, offset);
}

/**
 * Whether an idempotent batch may be at all of these offsets: the producer's state has to expire before each
 * repetition.
 */
export function mayRepeat(allowances: Allowances, write: Write, baseOffsets: readonly number[]): boolean {
  let sinceMs = write.sentMs;
  for (const offset of [...baseOffsets].sort((a, b) => a - b).slice(1)) {
    sinceMs = allowances.producerExpiresMs(sinceMs);
    if (sinceMs > appendedByMs(write, offset)) return false;
  }
  return true;
}

function appendedByMs(write: Write, offset: number): number {
  const seenMs = write.seenMs[write.baseOffsets.indexOf(offset)] ?? Infinity;
  return write.outcome === "ok" && write.offset === offset ? Math.min(write.endedMs, seenMs) : seenMs;
}
