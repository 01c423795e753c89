/**
 * Holds delayed requests, like Kafka's purgatory. Each request waits until partitions reach given offsets, its deadline
 * passes, or its client disconnects. All requests share one timer. Requests that may have become complete are checked
 * at the end of the event loop turn (pass.ts).
 */
import { SyncPromise } from "../../platform/base/sync-promise.js";
import type { Timer } from "../../platform/world/clock.js";
import type { World } from "../../platform/world/world.js";
import type { Replica, Role } from "./replica.js";

/** The request is checked again when the replica's high watermark reaches `end` or its role changes. */
export interface Awaited {
  readonly replica: Replica;
  readonly end: number;
}

/** A value for `end` that has the request checked on every change of the replica's offsets or role. */
export const ANY_MOVE = 0;

export interface DelayedOperation<Result> {
  /** Returns the result if the operation can complete now, otherwise null. */
  tryComplete(): Result | null;
  /** The result after the deadline, or when the client has disconnected. */
  onExpiration(): Result;
  readonly awaited: readonly Awaited[];
  readonly timeoutMs: number;
  /** Receives a function that ends the wait early. */
  readonly onCancel?: (cancel: () => void) => void;
}

interface Entry {
  readonly operation: DelayedOperation<unknown>;
  readonly result: SyncPromise<unknown>;
  readonly deadlineMs: number;
  readonly watches: Watch[];
  /** The set of all entries with the same timeout. An entry is pending as long as it is in this set. */
  readonly peers: Set<Entry>;
}

interface Watch {
  readonly entry: Entry;
  readonly end: number;
  /** The set that contains this watch: the replica's `byOffset` or `anyMove`. */
  readonly peers: Set<Watch>;
}

/**
 * The watches on one replica, with the role and high watermark last seen. Most changes of a replica affect neither
 * value, and then only the few `anyMove` watches have to be checked.
 */
interface Watched {
  role: Role;
  highWatermark: number;
  readonly byOffset: Set<Watch>;
  readonly anyMove: Set<Watch>;
}

/** Clients use few distinct timeouts. Above this number, a timeout's set is deleted as soon as it is empty. */
const TIMEOUTS_KEPT = 16;

/** The limit on watches handled per event loop turn, because one record may complete thousands of fetches. */
const TURN_WATCHES = 10_000;
/** A response costs as much as looking up this many partitions. */
const RESPONSE_WATCHES = 50;

export class Purgatory {
  /** The number of pending operations. */
  #count = 0;
  readonly #watched = new WeakMap<Replica, Watched>();
  /** Pending entries, grouped by timeout so that insertion order in each set is also deadline order. */
  readonly #byTimeout = new Map<number, Set<Entry>>();
  /** The shared timer, which fires at or before the earliest deadline. */
  #timer: { readonly atMs: number; readonly timer: Timer } | null = null;
  /** The entries whose `tryComplete` is called in the next pass. */
  #due = new Set<Entry>();
  readonly #completeSoon: () => void;

  constructor(readonly world: World) {
    this.#completeSoon = world.pass.step("answer", () => this.#completeDue());
  }

  get count(): number {
    return this.#count;
  }

  until<Result>(operation: DelayedOperation<Result>): SyncPromise<Result> {
    const { timeoutMs } = operation;
    const nowMs = this.world.clock.nowMs();
    const result = new SyncPromise<Result>();
    let peers = this.#byTimeout.get(timeoutMs);
    if (peers === undefined) this.#byTimeout.set(timeoutMs, (peers = new Set()));
    const entry: Entry = { operation, result, deadlineMs: nowMs + timeoutMs, watches: [], peers };
    peers.add(entry);
    this.#count++;
    for (const { replica, end } of operation.awaited) {
      const watched = this.#watched.get(replica) ?? this.#watch(replica);
      const watch: Watch = { entry, end, peers: end === ANY_MOVE ? watched.anyMove : watched.byOffset };
      watch.peers.add(watch);
      entry.watches.push(watch);
    }
    if (entry.deadlineMs < (this.#timer?.atMs ?? Infinity)) this.#wakeAt(entry.deadlineMs, nowMs);
    operation.onCancel?.(() => this.#expire(entry));
    return result;
  }

  /** Schedules a check of the affected requests. Called whenever a replica's offsets or role change. */
  onMove(replica: Replica): void {
    const watched = this.#watched.get(replica);
    if (watched === undefined) return;
    const { role, highWatermark } = replica;
    const reached = role === watched.role ? highWatermark : Infinity;
    if (reached !== watched.highWatermark)
      for (const { end, entry } of watched.byOffset) if (end <= reached) this.#due.add(entry);
    for (const { entry } of watched.anyMove) this.#due.add(entry);
    watched.role = role;
    watched.highWatermark = highWatermark;
    if (this.#due.size > 0) this.#completeSoon();
  }

  /** Schedules a check of all requests that wait for the replica, even though the replica has not changed. */
  recheck(replica: Replica): void {
    for (const { entry } of this.#watched.get(replica)?.byOffset ?? []) this.#due.add(entry);
    this.onMove(replica);
  }

  #watch(replica: Replica): Watched {
    const { role, highWatermark } = replica;
    const watched: Watched = { role, highWatermark, byOffset: new Set(), anyMove: new Set() };
    this.#watched.set(replica, watched);
    return watched;
  }

  #completeDue(): void {
    const due = this.#due;
    this.#due = new Set();
    let left = TURN_WATCHES;
    for (const entry of due) {
      if (left <= 0) {
        for (const newer of this.#due) due.add(newer);
        this.#due = due;
        return this.#completeSoon();
      }
      due.delete(entry);
      left -= RESPONSE_WATCHES + entry.watches.length;
      const result = entry.peers.has(entry) ? entry.operation.tryComplete() : null;
      if (result !== null && this.#remove(entry)) entry.result.settle(result);
    }
  }

  #expire(entry: Entry): void {
    if (this.#remove(entry)) entry.result.settle(entry.operation.onExpiration());
  }

  #remove(entry: Entry): boolean {
    if (!entry.peers.delete(entry)) return false;
    this.#count--;
    if (entry.peers.size === 0 && this.#byTimeout.size > TIMEOUTS_KEPT)
      this.#byTimeout.delete(entry.operation.timeoutMs);
    for (const watch of entry.watches) watch.peers.delete(watch);
    return true;
  }

  /** Sets the shared timer. Completed requests do not cancel it, which costs one idle wake-up for all of them. */
  #wakeAt(atMs: number, nowMs: number): void {
    this.#timer?.timer.cancel();
    this.#timer = { atMs, timer: this.world.clock.after(atMs - nowMs, () => this.#onTimer(atMs)) };
  }

  #onTimer(atMs: number): void {
    this.#timer = null;
    const nowMs = Math.max(atMs, this.world.clock.nowMs());
    const late: Entry[] = [];
    let nextMs = Infinity;
    let left = TURN_WATCHES;
    for (const [timeoutMs, entries] of this.#byTimeout) {
      if (entries.size === 0) this.#byTimeout.delete(timeoutMs);
      for (const entry of entries) {
        if (entry.deadlineMs > nowMs || (left <= 0 && late.at(-1)?.peers === entries)) {
          nextMs = Math.min(nextMs, Math.max(nowMs, entry.deadlineMs));
          break;
        }
        late.push(entry);
        left -= RESPONSE_WATCHES + entry.watches.length;
      }
    }
    if (nextMs < Infinity) this.#wakeAt(nextMs, nowMs);
    for (const entry of late) this.#expire(entry);
  }
}
