/** Counts appended entries and times commits, for metrics only: a few comparisons after each step. */
import type { RaftState } from "./core/raft-state.js";
import type { Index } from "./types.js";

export interface LogTotals {
  /** Entries appended as leader, and entries fetched as follower. */
  readonly appended: number;
  readonly fetched: number;
  /** The count and total commit latency of sampled entries. Only one entry is timed at a time. */
  readonly commits: number;
  readonly commitMs: number;
}

export class LogMetrics {
  readonly #totals = { appended: 0, fetched: 0, commits: 0, commitMs: 0 };
  #last: Index | null = null;
  #timed: { readonly index: Index; readonly term: number; readonly atMs: number } | null = null;

  totals(): LogTotals {
    return { ...this.#totals };
  }

  update(raft: RaftState, nowMs: number): void {
    const last = raft.log.last.index;
    const leads = raft.role.name === "leader";
    // Entries in a snapshot do not count.
    const more = this.#last === null || raft.log.base.index > this.#last ? 0 : Math.max(0, last - this.#last);
    this.#last = last;
    if (leads) this.#totals.appended += more;
    else this.#totals.fetched += more;
    if (this.#timed !== null && (!leads || raft.term !== this.#timed.term)) this.#timed = null;
    if (leads && more > 0) this.#timed ??= { index: last, term: raft.term, atMs: nowMs };
    if (this.#timed === null || raft.commit < this.#timed.index) return;
    this.#totals.commits++;
    this.#totals.commitMs += nowMs - this.#timed.atMs;
    this.#timed = null;
  }
}
