/**
 * Decides when the high watermark waits for a follower outside the ISR. To join, a follower must have every committed
 * record. Under continuous writes, one that is slower than the ISR is always a fetch behind, so it can join only if
 * commits pause for it. Kafka's rule is `shouldWaitForReplicaToJoinIsr`; test/harness/models/isr-join.pml models ours.
 *
 * The wait delays producers, so it needs evidence from this leader epoch, and it lasts a few fetches rather than
 * replica.lag.time.max.ms. It only ever holds the high watermark back, so safety does not depend on it.
 */

/** A follower that reaches the previous high watermark this quickly is waited for immediately. */
const QUICK_ROUND_MS = 1_000;
/** A slower follower is waited for once its rounds no longer shrink below this fraction of the previous round. */
const SHRINKING = 0.9;
const WAIT = { rounds: 3, minMs: 1_000 };

/** The interval between two fetches, in which a follower synced everything that was committed at the first. */
export interface CatchUpRound {
  readonly endMs: number;
  readonly tookMs: number;
  /** Duration of the preceding round; Infinity if the follower did not complete one. */
  readonly previousMs: number;
}

/** Until when the high watermark waits for a follower after this round; -Infinity if it does not wait. */
export function joinDeadlineMs(round: CatchUpRound | null, lagMaxMs: number): number {
  if (round === null || round.tookMs > lagMaxMs) return -Infinity;
  const { endMs, tookMs, previousMs } = round;
  // The follower is still closing the gap by itself, so a later wait will be shorter.
  if (tookMs > QUICK_ROUND_MS && tookMs < SHRINKING * previousMs) return -Infinity;
  return endMs + Math.min(lagMaxMs, Math.max(WAIT.minMs, WAIT.rounds * tookMs));
}
