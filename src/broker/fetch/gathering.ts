/**
 * When a follower's response waits for more produce requests. Pure.
 *
 * Producers at full speed send a request for each one that is acknowledged. Left alone, their requests settle into two groups that take turns, and each group pays for
 * a fetch, a write to each file and a sync on every replica. If the response waits for the successors of the requests that its fetch has acknowledged, there is one group.
 *
 *   without   ──AAAA──BBBB──AAAA──BBBB──▶        with   ────AAAABBBB────AAAABBBB──▶
 *
 * A wait has paid if no request begins during the round after it: all producers are in that round. Those that send at their own pace would only be delayed. They go on
 * sending, and the waits become rare.
 */
import type { ProduceCounts } from "../../replication/replicas.js";

/** With fewer there is little to share. */
const REQUESTS_MIN = 4;
/** A wait is no longer than the follower's last round, nor than this. Timers round up to whole milliseconds. */
const WAIT_MAX_MS = 8;
/** After a shorter round there is none. */
const WAIT_MIN_MS = 1;
/** A round with more is limited by its bytes. */
const ROUND_MAX_BYTES = 2 * 1024 * 1024;
/** After so many waits in a row that have not paid, waits are left out: twice as many after each further one, up to SKIPS_MAX. */
const MISSES_MAX = 4;
const SKIPS_MAX = 64;

export interface Wait {
  /** It ends once `ProduceCounts.written` is so much. */
  readonly written: number;
  readonly forMs: number;
}

/** Of one follower's session. */
export class Gathering {
  /** The last response, if more records would have fitted beside its own. */
  #round: { readonly atMs: number; readonly begun: number; readonly written: number } | null = null;
  #hasWaited = false;
  #skips = 0;
  #misses = 0;

  /** @param counts from before this fetch has acknowledged anything. @returns null: the response does not wait */
  onFetch(nowMs: number, { begun, written, waiting }: ProduceCounts): Wait | null {
    const round = this.#round;
    if (this.#hasWaited) this.#judge({ hasPaid: begun === round?.begun });
    if (round === null || waiting < REQUESTS_MIN || written >= round.written + waiting) return null;
    const forMs = Math.min(WAIT_MAX_MS, nowMs - round.atMs);
    if (forMs < WAIT_MIN_MS) return null;
    this.#hasWaited = this.#skips === 0;
    if (this.#hasWaited) return { written: round.written + waiting, forMs };
    this.#skips--;
    return null;
  }

  /** @param isFull a partition has had no room for all its records, or may not have */
  onResponse(
    nowMs: number,
    { begun, written }: ProduceCounts,
    sent: { readonly bytes: number; readonly isFull: boolean },
  ): void {
    this.#round =
      sent.bytes > 0 && sent.bytes <= ROUND_MAX_BYTES && !sent.isFull ? { atMs: nowMs, begun, written } : null;
  }

  #judge({ hasPaid }: { readonly hasPaid: boolean }): void {
    this.#hasWaited = false;
    this.#misses = hasPaid ? 0 : this.#misses + 1;
    if (this.#misses >= MISSES_MAX) this.#skips = Math.min(SKIPS_MAX, 2 ** (this.#misses - MISSES_MAX + 1));
  }
}
