/**
 * Decides when a connection's small Produce requests begin. Requests that begin in the same turn of the event loop form
 * a round: they share one delivery to each follower and one fsync on each replica. A round costs about as much CPU for
 * one record as for four, so where a commit takes several milliseconds anyway, small requests wait for each other.
 *
 *   requests   a   b   c   d   e   f   g   h   i
 *   rounds     a               bcde            fghi
 *
 * A request waits only while an earlier one of its connection is unanswered when it arrives. A client that sends after
 * a pause, or awaits each response, is therefore never delayed, and no client is delayed by another.
 */

/** A round starts with this many requests. Idempotent producers send at most five, so a fifth may be in flight. */
export const ROUND_REQUESTS = 4;
/** A round starts with this many bytes. The cost of a larger write depends on its size more than on the round. */
export const ROUND_BYTES = 8 * 1024;
/** Faster commits show that the replicas are close, and any wait would multiply the latency. */
export const COMMIT_MIN_MS = 2.5;
export const INTERVAL_MAX_MS = 8;
/** The resolution of timers. */
const DELAY_MIN_MS = 1;
/** The estimate of the commit time falls immediately, but closes only this share of the gap to a slower commit. */
const RISE = 1 / 64;

/** The requests of a connection that have not begun. */
export interface Waiting {
  readonly requests: number;
  readonly bytes: number;
  /** False if any of them is not a Produce request. */
  readonly areWrites: boolean;
  /** Whether the connection has an earlier request that is unanswered. */
  readonly isPipelined: boolean;
}

/**
 * The minimum time between two rounds. A commit waits for a running fsync and then for its own, on the slowest of
 * several replicas. If that explains its time, the disks are slow, and writes already accumulate during each fsync.
 */
export function intervalMs(commitMs: number, syncMs: number): number {
  return commitMs < Math.max(COMMIT_MIN_MS, 3 * syncMs) ? 0 : Math.min(2 * commitMs, INTERVAL_MAX_MS);
}

export class GroupCommit {
  /** The time of this connection's fast commits. Slow ones result from load and stalls rather than from distance. */
  #commitMs = 0;
  #intervalMs = 0;
  #roundMs = -Infinity;
  /** The requests of the current round that have not begun. */
  #roundLeft = 0;
  #isGathering = false;

  /** Whether requests may have to wait at all. */
  get isActive(): boolean {
    return this.#intervalMs > 0 || this.#isGathering || this.#roundLeft > 0;
  }

  /**
   * @param tookMs from the beginning of a Produce request to its response
   * @param syncMs the usual time of an fsync on this broker
   */
  onCommit(tookMs: number, syncMs: number): void {
    const slowerMs = Math.min(tookMs - this.#commitMs, INTERVAL_MAX_MS);
    this.#commitMs = slowerMs < 0 ? tookMs : this.#commitMs + RISE * slowerMs;
    this.#intervalMs = intervalMs(this.#commitMs, syncMs);
  }

  /** How long the first waiting request has to wait unless more arrive. After 0, the caller must begin it. */
  delayMs(nowMs: number, { requests, bytes, areWrites, isPipelined }: Waiting): number {
    if (this.#roundLeft === 0) {
      const isSmall = areWrites && requests < ROUND_REQUESTS && bytes < ROUND_BYTES;
      const leftMs = this.#roundMs + this.#intervalMs - nowMs;
      this.#isGathering = isSmall && (isPipelined || this.#isGathering) && leftMs >= DELAY_MIN_MS;
      if (this.#isGathering) return leftMs;
      this.#roundMs = nowMs;
      this.#roundLeft = requests;
    }
    this.#roundLeft--;
    return 0;
  }
}
