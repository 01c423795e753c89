/**
 * Requests that wait for partitions. Each is an offset to compare with a high watermark, and a deadline: all share one timer, and those that may be complete look in the
 * pass at the end of the turn. They also end with their client's connection.
 */
import { Later } from "../../platform/base/later.js";
import type { Timer } from "../../platform/world/clock.js";
import type { World } from "../../platform/world/world.js";
import type { Replica, Role } from "./replica.js";

/** The request looks again once the replica's high watermark is at `end`, or its role is another. */
export interface Awaited {
  readonly replica: Replica;
  readonly end: number;
}

/** As an `end`: the request looks each time that the replica moves. */
export const ANY_MOVE = 0;

export interface DelayedOperation<Result> {
  /** The result once it is complete, else null. */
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
  readonly result: Later<unknown>;
  readonly deadlineMs: number;
  readonly watches: Watch[];
  /** Those with the same timeout. */
  readonly peers: Set<Entry>;
}

interface Watch {
  readonly entry: Entry;
  readonly end: number;
  /** The set of its replica that it is in. */
  readonly peers: Set<Watch>;
}

/** Of one replica. Most of its moves change neither its role nor its high watermark, and concern few requests. */
interface Watched {
  role: Role;
  highWatermark: number;
  readonly byOffset: Set<Watch>;
  readonly anyMove: Set<Watch>;
}

/** Clients have few different timeouts. Beyond so many, one is forgotten with its last request. */
const TIMEOUTS_KEPT = 16;

/** One record may complete thousands of fetches. A turn of the event loop handles those of this many partitions. */
const TURN_WATCHES = 10_000;
/** A response costs as much as looking up this many partitions. */
const RESPONSE_WATCHES = 50;

export class Purgatory {
  #count = 0;
  readonly #watched = new WeakMap<Replica, Watched>();
  /** By timeout, so that each set is in the order of its deadlines. */
  readonly #byTimeout = new Map<number, Set<Entry>>();
  #timer: { readonly atMs: number; readonly timer: Timer } | null = null;
  #due = new Set<Entry>();
  readonly #completeSoon: () => void;

  constructor(readonly world: World) {
    this.#completeSoon = world.pass.step("answer", () => this.#completeDue());
  }

  get count(): number {
    return this.#count;
  }

  until<Result>(operation: DelayedOperation<Result>): Later<Result> {
    const { timeoutMs } = operation;
    const nowMs = this.world.clock.nowMs();
    const result = new Later<Result>();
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

  /** Called each time that a replica moves. */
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

  /** All requests that wait for the replica look again, though it has not moved. */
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

  /** The timer stays when its request is answered: that costs one idle wake-up for all that were answered meanwhile. */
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
