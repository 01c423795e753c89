/**
 * The log in memory: the entries after its base. The snapshot's index is at or after the base, so that followers which
 * are a little behind still get entries. Snapshot and entries determine the membership.
 */
import { assert } from "../../../platform/base/assert.js";
import { decodeMembership } from "../membership-codec-and-majority.js";
import { NO_MEMBERS, ORIGIN, type Entry, type Index, type LogPoint, type Membership, type Term } from "../types.js";

export class InMemoryLog {
  /** The index and term of the entry that precedes the first entry in memory. */
  #base: LogPoint;
  /** Consecutive entries: `#list[i]` has the index `#base.index + 1 + i`. */
  #list: Entry[] = [];
  /** Memberships by the index of their entry, ascending; the first is the snapshot's. */
  #members: { readonly index: Index; readonly members: Membership }[];

  /** @param known the membership as of an index at or after the base: entries up to there do not change it */
  constructor(
    base: LogPoint = ORIGIN,
    known: { readonly index: Index; readonly members: Membership } = { index: base.index, members: NO_MEMBERS },
  ) {
    this.#base = base;
    this.#members = [known];
  }

  get base(): LogPoint {
    return this.#base;
  }

  get last(): LogPoint {
    const entry = this.#list.at(-1);
    return entry === undefined ? this.#base : { index: entry.index, term: entry.term };
  }

  /** The effective membership: the newest in the log, whether or not it is committed. */
  get members(): Membership {
    return this.#members.at(-1)?.members ?? NO_MEMBERS;
  }

  get membersIndex(): Index {
    return this.#members.at(-1)?.index ?? 0;
  }

  /** The effective membership at `index`. */
  membersAt(index: Index): Membership {
    return this.#members.findLast((change) => change.index <= index)?.members ?? NO_MEMBERS;
  }

  /** Returns an entry's term, or null outside the log. An unknown term must not be confused with term 0. */
  termAt(index: Index): Term | null {
    if (index === this.#base.index) return this.#base.term;
    return this.#list[index - this.#base.index - 1]?.term ?? null;
  }

  entry(index: Index): Entry | null {
    return this.#list[index - this.#base.index - 1] ?? null;
  }

  /** Entries in [from, end), as many as fit into `maxBytes`, at least one. */
  slice(from: Index, end: Index, maxBytes = Infinity): readonly Entry[] {
    assert(from > this.#base.index, "compacted entries cannot be read");
    const out: Entry[] = [];
    let bytes = 0;
    for (let i = from; i < end; i++) {
      const entry = this.entry(i);
      if (entry === null) break;
      bytes += entry.payload.length + 32;
      if (bytes > maxBytes && out.length > 0) break;
      out.push(entry);
    }
    return out;
  }

  /**
   * The last index at or before `from` with a term <= `term`, up to which a diverging log may agree. Stops at the base.
   */
  lastWithin(from: Index, term: Term): Index {
    let index = Math.min(from, this.last.index);
    while (index > this.#base.index && (this.termAt(index) ?? 0) > term) index--;
    return index;
  }

  append(entry: Entry): void {
    const { last } = this;
    assert(entry.index === last.index + 1, `entry ${entry.index} follows ${last.index}`);
    assert(entry.term >= last.term, "terms never fall along a log");
    this.#list.push(entry);
    if (entry.kind === "members" && entry.index > this.membersIndex)
      this.#members.push({ index: entry.index, members: decodeMembership(entry.payload) });
  }

  truncate(from: Index): void {
    assert(from > this.#base.index, "compacted entries are never truncated");
    this.#list.length = Math.max(0, from - this.#base.index - 1);
    while (this.#members.length > 1 && this.membersIndex >= from) this.#members.pop();
  }

  /** Discards the entries up to and including `to`, which a snapshot covers. */
  compact(to: LogPoint): void {
    assert(to.index >= this.#base.index, "a base only rises");
    assert(this.termAt(to.index) === to.term, "a snapshot agrees with the log");
    const members = this.membersAt(to.index);
    this.#list = this.#list.slice(to.index - this.#base.index);
    this.#base = to;
    const later = this.#members.filter((change) => change.index > to.index);
    this.#members = this.#members.some((change) => change.index <= to.index)
      ? [{ index: to.index, members }, ...later]
      : later;
  }

  /** Discards all entries, and restarts the log after a snapshot from the leader. */
  reset(to: LogPoint, members: Membership): void {
    this.#list = [];
    this.#base = to;
    this.#members = [{ index: to.index, members }];
  }
}

/** Whether log end `a` is at least as complete as `b`. The Raft paper, §5.4.1. */
export function isAsComplete(a: LogPoint, b: LogPoint): boolean {
  return a.term !== b.term ? a.term > b.term : a.index >= b.index;
}
