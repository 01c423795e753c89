/**
 * The progress of one follower over all partitions in which it is outside the ISR. Partitions take turns in its
 * fetches, so a single one may stand still for minutes during a healthy catch-up.
 */
import type { CatchUp } from "../../protocol/wire/internal/describe-replication.js";

/**
 * Rates are averaged over this many samples in which the follower made progress. The window starts at such a sample.
 * Otherwise, a large response would count in full but its transfer time only in part.
 */
const WINDOW = 30;

export interface MeteredLog {
  readonly end: number;
  readonly segments: readonly { readonly base: number; readonly next: number; readonly bytes: number }[];
}

type Positions = Map<MeteredLog, { readonly followerEnd: number; readonly leaderEnd: number }>;

export class CatchUpMeter {
  /** The progress as of the last complete sample. */
  report: Omit<CatchUp, "follower"> = { partitions: 0, lagBytes: 0, bytesPerSecond: 0, remainingMs: -1, idleMs: 0 };
  #previous: Positions = new Map();
  #current: Positions = new Map();
  #lagBytes = 0;
  #hasAdvanced = false;
  /** Running totals of bytes: fetched by the follower, and appended by the leader. */
  readonly #totals = { copied: 0, appended: 0 };
  readonly #history: { readonly atMs: number; readonly copied: number; readonly appended: number }[] = [];

  constructor(private advancedMs: number) {}

  /** Adds a partition to the current sample. @param followerEnd -1 before the first fetch in this leader epoch */
  add(log: MeteredLog, followerEnd: number): void {
    this.#current.set(log, { followerEnd, leaderEnd: log.end });
    if (followerEnd < 0) return;
    this.#lagBytes += bytesBetween(log, followerEnd, log.end);
    const before = this.#previous.get(log);
    if (before === undefined) return;
    if (followerEnd > before.followerEnd) this.#hasAdvanced = true;
    if (before.followerEnd < 0) return;
    this.#totals.copied += bytesBetween(log, before.followerEnd, followerEnd);
    this.#totals.appended += bytesBetween(log, before.leaderEnd, log.end);
  }

  /**
   * Records that a partition has joined the ISR. A small partition can join between two samples, without showing any
   * other progress.
   */
  joined(log: MeteredLog): void {
    const before = this.#previous.get(log);
    if (before === undefined) return;
    this.#hasAdvanced = true;
    if (before.followerEnd >= 0) this.#totals.copied += bytesBetween(log, before.followerEnd, before.leaderEnd);
  }

  finishSample(nowMs: number): void {
    if (this.#hasAdvanced) this.advancedMs = nowMs;
    const last = { atMs: nowMs, ...this.#totals };
    const first = this.#history[0] ?? last;
    if (this.#hasAdvanced || first === last) this.#history.push(last);
    if (this.#history.length > WINDOW) this.#history.shift();
    const spanMs = nowMs - first.atMs;
    const copied = last.copied - first.copied;
    const gained = copied - (last.appended - first.appended);
    this.report = {
      partitions: this.#current.size,
      lagBytes: this.#lagBytes,
      bytesPerSecond: spanMs > 0 ? Math.round((copied * 1_000) / spanMs) : 0,
      remainingMs: gained > 0 ? Math.round((this.#lagBytes * spanMs) / gained) : -1,
      idleMs: nowMs - this.advancedMs,
    };
    this.#previous = this.#current;
    this.#current = new Map();
    this.#lagBytes = 0;
    this.#hasAdvanced = false;
  }
}

/** Estimates the bytes between two offsets without I/O, assuming that all records of a segment have the same size. */
function bytesBetween({ segments }: MeteredLog, from: number, end: number): number {
  let sum = 0;
  for (let i = segments.length - 1; from < end; i--) {
    const segment = segments[i];
    if (segment === undefined || segment.next <= from) break;
    const { base, next, bytes } = segment;
    const offsets = Math.min(end, next) - Math.max(from, base);
    if (offsets > 0) sum += (bytes * offsets) / (next - base);
  }
  return Math.round(sum);
}
