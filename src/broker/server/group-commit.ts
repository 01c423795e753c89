/**
 * Decides when a connection's small Produce requests begin. Requests that begin in the same event loop iteration form a
 * round: they share one delivery to each follower and one fsync on each replica. A round costs about as much CPU for
 * one record as for four, so where a commit takes several milliseconds anyway, small requests wait for each other.
 *
 *   requests   a   b   c   d   e   f   g   h   i
 *   rounds     a               bcde            fghi
 *
 * Waiting helps only a client that sends at its own pace. A client that needs a response before it sends more would
 * lose throughput. So a request does not wait after a pause or within a burst, and a connection has to show that it
 * keeps sending while a whole round is in flight.
 */

/** A round starts once this many requests wait. Idempotent producers send at most five, so a fifth may be in flight. */
export const ROUND_REQUESTS = 4;
/** A round starts once this many bytes wait. For larger writes, the per-byte cost exceeds the per-round cost. */
export const ROUND_BYTES = 8 * 1024;
/** Faster commits show that the replicas are close, and any wait would multiply the latency. */
export const COMMIT_MIN_MS = 2.5;
export const INTERVAL_MAX_MS = 8;
/** The timer resolution. Requests with shorter gaps form a burst, after which a client usually awaits responses. */
const DELAY_MIN_MS = 1;
/**
 * A connection earns `rounds` delayed rounds whenever it has more than one round outstanding. Without credit, one in
 * `requestsPerTrial` requests is delayed as a trial.
 */
export const CREDIT = { rounds: 8, requestsPerTrial: 128 } as const;
/** The estimate of the commit time falls immediately, but closes only this share of the gap to a slower commit. */
const RISE = 1 / 64;

/** The requests of a connection that have not begun. */
export interface Waiting {
  readonly requests: number;
  readonly bytes: number;
  /** False if one of them is not a Produce request, or the next request cannot be received before they begin. */
  readonly canGrow: boolean;
  /** The number of the connection's earlier requests that have no response yet. */
  readonly inFlight: number;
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
  /** For how many more rounds requests may wait. */
  #credit = 0;
  #arrivedMs = -Infinity;
  /** The time between the last two requests. */
  #gapMs = Infinity;

  /** Whether requests may have to wait at all. */
  get isActive(): boolean {
    return this.#intervalMs > 0 || this.#isGathering || this.#roundLeft > 0;
  }

  onArrival(nowMs: number): void {
    this.#gapMs = nowMs - this.#arrivedMs;
    this.#arrivedMs = nowMs;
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
  delayMs(nowMs: number, { requests, bytes, canGrow, inFlight }: Waiting): number {
    if (this.#roundLeft === 0) {
      if (requests + inFlight > ROUND_REQUESTS) this.#credit = CREDIT.rounds;
      const isSmall = canGrow && requests < ROUND_REQUESTS && bytes < ROUND_BYTES;
      const leftMs = this.#roundMs + this.#intervalMs - nowMs;
      this.#isGathering = isSmall && leftMs >= DELAY_MIN_MS && (this.#isGathering || this.#startsGathering(inFlight));
      if (this.#isGathering) return leftMs;
      this.#roundMs = nowMs;
      this.#roundLeft = requests;
    }
    this.#roundLeft--;
    return 0;
  }

  #startsGathering(inFlight: number): boolean {
    if (inFlight === 0 || this.#gapMs < DELAY_MIN_MS) return false;
    const hasCredit = this.#credit >= 1;
    this.#credit += hasCredit ? -1 : 1 / CREDIT.requestsPerTrial;
    return hasCredit;
  }
}
