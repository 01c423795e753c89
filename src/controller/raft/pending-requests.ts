/** Calls that wait until an entry is committed and applied, or until this node stops leading. */
import type { ChangeResult, ReadPoint } from "./quorum-interfaces.js";
import type { Index, LogPoint, Term } from "./types.js";

/** The pending linearizable reads, by id. The Raft core limits their number. */
export class PendingReads {
  readonly #waiting = new Map<number, (point: ReadPoint) => void>();
  #confirmed: { readonly id: number; readonly index: Index }[] = [];
  #next = 1;

  get size(): number {
    return this.#waiting.size;
  }

  add(resolve: (point: ReadPoint) => void): number {
    const id = this.#next++;
    this.#waiting.set(id, resolve);
    return id;
  }

  /** A quorum has confirmed the index. The read waits until the state machine reaches it. */
  confirm(id: number, index: Index): void {
    this.#confirmed.push({ id, index });
  }

  fail(id: number): void {
    this.#settle(id, { ok: false });
  }

  reached(applied: Index): void {
    if (this.#confirmed.length === 0) return;
    const due = this.#confirmed.filter((read) => read.index <= applied);
    this.#confirmed = this.#confirmed.filter((read) => read.index > applied);
    for (const { id, index } of due) this.#settle(id, { ok: true, index });
  }

  failAll(): void {
    this.#confirmed = [];
    for (const id of [...this.#waiting.keys()]) this.fail(id);
  }

  #settle(id: number, point: ReadPoint): void {
    const resolve = this.#waiting.get(id);
    this.#waiting.delete(id);
    resolve?.(point);
  }
}

/** The pending membership changes. There are few, because Raft allows only one at a time. */
export class PendingChanges {
  #waiting: { readonly index: Index; readonly term: Term; readonly resolve: (result: ChangeResult) => void }[] = [];

  get size(): number {
    return this.#waiting.length;
  }

  add(index: Index, term: Term, resolve: (result: ChangeResult) => void): void {
    this.#waiting.push({ index, term, resolve });
  }

  /**
   * Resolves the changes up to `applied`. If the entry at a change's index has another term, its outcome is unknown.
   */
  reached(applied: LogPoint): void {
    if (this.#waiting.length === 0) return;
    const due = this.#waiting.filter((one) => one.index <= applied.index);
    this.#waiting = this.#waiting.filter((one) => one.index > applied.index);
    for (const { index, term, resolve } of due)
      resolve(index === applied.index && term === applied.term ? { ok: true, index } : UNKNOWN);
  }

  /** Resolves all changes with an unknown outcome, after leadership was lost. */
  giveUp(): void {
    const all = this.#waiting;
    this.#waiting = [];
    for (const { resolve } of all) resolve(UNKNOWN);
  }
}

const UNKNOWN: ChangeResult = {
  ok: false,
  error: "unknown",
  message: "leadership was lost before the change was known to be committed",
};
