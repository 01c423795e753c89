/**
 * When a follower's response waits for more produce requests. Pure.
 *
 * Producers at full speed send a request for each one that is acknowledged. Left alone, their requests settle into two groups that take turns, and each group pays for
 * a fetch, a write to each file and a sync on every replica. If the response waits for the successors of the requests that its fetch has acknowledged, there is one group.
 *
 *   without   ──AAAA──BBBB──AAAA──BBBB──▶        with   ────AAAABBBB────AAAABBBB──▶
 *
 * Producers that send at their own pace would only be delayed. Their requests do not come in time, and the waits become rare.
 */
import type { ProduceCounts } from "../../replication/replicas.js";

/** With fewer there is little to share. */
const REQUESTS_MIN = 4;
/** A wait is no longer than the follower's last round, nor than this. */
const WAIT_MAX_MS = 8;
/** Timers cannot keep a shorter one. */
const WAIT_MIN_MS = 1;
/** A round with more is limited by its bytes. */
const ROUND_MAX_BYTES = 2 * 1024 * 1024;
/** After so many waits in a row that have run out, waits are left out: twice as many after each further one, up to SKIPS_MAX. */
const MISSES_MAX = 4;
const SKIPS_MAX = 64;

export interface Wait {
  /** It ends once `ProduceCounts.begun` is so much. */
  readonly begun: number;
  readonly untilMs: number;
}

/** Of one follower's session. */
export class Gathering {
  /** The last response, if it had records. */
  #round: { readonly atMs: number; readonly begun: number } | null = null;
  #skips = 0;
  #misses = 0;

  /** @param counts from before this fetch has acknowledged anything. @returns null: the response does not wait */
  onFetch(nowMs: number, { begun, waiting }: ProduceCounts): Wait | null {
    const round = this.#round;
    if (round === null || waiting < REQUESTS_MIN || begun >= round.begun + waiting) return null;
    const ms = Math.min(WAIT_MAX_MS, nowMs - round.atMs);
    if (ms < WAIT_MIN_MS) return null;
    if (this.#skips === 0) return { begun: round.begun + waiting, untilMs: nowMs + ms };
    this.#skips--;
    return null;
  }

  onWaited(wait: Wait, { begun }: ProduceCounts): void {
    this.#misses = begun >= wait.begun ? 0 : this.#misses + 1;
    if (this.#misses >= MISSES_MAX) this.#skips = Math.min(SKIPS_MAX, 2 ** (this.#misses - MISSES_MAX + 1));
  }

  onResponse(nowMs: number, { begun }: ProduceCounts, bytes: number): void {
    this.#round = bytes > 0 && bytes <= ROUND_MAX_BYTES ? { atMs: nowMs, begun } : null;
  }
}
