/** The fetcher's state of one partition: its delay after a failure, and its pending sync. */
import type { NodeId } from "../../../platform/base/ids.js";
import type { Logger } from "../../../platform/world/logger.js";
import type { ReplicaSignal } from "../replica-signal.js";
import type { Replica, Role } from "../replica.js";
import type { InFlight } from "../tail-window.js";
import type { FetchPosition } from "./next-fetch.js";
import { WriteBacklog } from "./write-backlog.js";

/** How long a partition is left out after the leader rejected it, or its records could not be appended. */
const DELAY_MS = 50;
/** The delay after a first rejection: a new leader may learn of its election a moment later than its followers. */
const FIRST_DELAY_MS = 5;
/** How often a replica without room asks for the leader's log start. It is followed anew as soon as there is room. */
const NO_ROOM_DELAY_MS = 500;
/** A warning is logged after so many rejections in a row, which take about a second. */
const REJECTIONS_PER_WARNING = 20;

/** Its place in the tail (tail.ts). */
export interface TailSlot {
  readonly id: number;
  readonly followed: FollowedPartition;
  /** Another leader epoch has another one. */
  readonly role: Role & { readonly name: "follower" };
  /** As the leader knows it. */
  readonly logStart: number;
  readonly unsynced: InFlight;
  /** The log end after the latest delivery. The next delivery continues there. */
  appended: number;
  /** The synced end in the latest report. */
  reported: number;
}

export class FollowedPartition {
  /** Left out until then, on the monotonic clock. */
  delayedUntilMs = -Infinity;
  /** Since when it cannot be fetched: its log is not synced to the end, or is being truncated. Null while it can. */
  unreadySinceMs: number | null = null;
  /** The records of the last response were not appended, for lack of room. */
  hasDropped = false;
  /** Set while the tail has it in place of the fetch session. */
  slot: TailSlot | null = null;
  detachedMs = -Infinity;
  /** The log start offset in the last fetch that the leader counted. */
  reportedStart = -1;
  #rejections = 0;
  #hasLeft = false;
  /** Set while the replica catches up without waiting for its syncs. */
  #isSyncDeferred = false;
  /** The write or sync that the fetcher waits for. */
  #wait: { readonly isOver: () => boolean; readonly done: () => void } | null = null;
  readonly #unsubscribe: () => void;

  /** @param onMove called each time that the replica moves, until `leave` */
  constructor(
    readonly replica: Replica,
    signal: ReplicaSignal,
    onMove: (moved: FollowedPartition) => void,
    readonly backlog = new WriteBacklog(),
  ) {
    this.#unsubscribe = signal.on(replica.key, () => {
      onMove(this);
      if (!this.#hasLeft) backlog.update(replica.log);
      if (this.#wait?.isOver() === true) this.#endWait();
    });
  }

  get isRejected(): boolean {
    return this.#rejections > 0;
  }

  /** It is no longer followed from this leader. */
  leave(): void {
    this.#unsubscribe();
    this.#hasLeft = true;
    this.backlog.remove(this.replica.log);
    if (this.#isSyncDeferred) this.requireSync();
    this.#endWait();
  }

  delay(nowMs: number): void {
    const forMs = this.#rejections === 0 ? DELAY_MS : Math.min(DELAY_MS, FIRST_DELAY_MS * 2 ** (this.#rejections - 1));
    this.delayedUntilMs = nowMs + forMs;
  }

  /** Records came, and were dropped. */
  waitForRoom(nowMs: number): void {
    this.delayedUntilMs = nowMs + NO_ROOM_DELAY_MS;
    this.hasDropped = true;
  }

  /** Resolves when everything below `end` is synced, or the partition is no longer followed. */
  synced(end: number): Promise<void> {
    this.requireSync();
    return this.#until(() => this.replica.countedEnd >= end);
  }

  /** The partition is not fetched again until its log is synced to the end. */
  requireSync(): void {
    this.#isSyncDeferred = false;
    if (!this.#hasLeft) this.backlog.update(this.replica.log);
    if (this.replica.rules.durable) this.replica.log.requestSync();
  }

  /** The partition may be fetched again without a sync. @returns what to wait for if the disk is too far behind */
  deferSync(): Promise<void> | null {
    this.#isSyncDeferred = true;
    this.backlog.update(this.replica.log);
    return this.#isBacklogged ? this.#until(() => !this.#isBacklogged) : null;
  }

  /** Where to fetch ahead of the sync; null if the next fetch has to wait for the disk. Ends a deferral that is over. */
  fetchAhead(): FetchPosition | null {
    if (!this.#isSyncDeferred || this.#isBacklogged) return null;
    const { busy, isCorrupt, lacksCommitted, epoch, log } = this.replica;
    if (busy || isCorrupt || !lacksCommitted) {
      this.requireSync();
      return null;
    }
    return { offset: log.end, epoch, lastEpoch: log.intact.lastEpoch, logStart: log.durableStart, isUnsynced: true };
  }

  get #isBacklogged(): boolean {
    return this.backlog.isFull && this.replica.log.queuedBytes > 0;
  }

  /** Logs a warning if the leader keeps rejecting the partition. */
  onRejected(logger: Logger, leader: NodeId, error: string): void {
    const { topic, partition, log } = this.replica;
    const count = ++this.#rejections;
    if (count % REJECTIONS_PER_WARNING === 0)
      logger.warn(
        { leader, topic, partition, from: log.end, error, count },
        "leader keeps rejecting fetches of this partition",
      );
  }

  onAccepted(): void {
    this.#rejections = 0;
  }

  #until(isOver: () => boolean): Promise<void> {
    this.#endWait(); // the fetcher no longer waits for the one before
    return isOver() ? Promise.resolve() : new Promise((done) => (this.#wait = { isOver, done }));
  }

  #endWait(): void {
    const wait = this.#wait;
    this.#wait = null;
    wait?.done();
  }
}
