/** The fetcher's state of one partition: its delay after a failure, and its pending sync. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { Logger } from "../../../platform/world/logger.js";
import type { ReplicaChangeNotifier } from "../replica-change-notifier.js";
import type { Replica, Role } from "../replica.js";
import type { PushWindow } from "../push-window.js";
import type { FetchPosition } from "./partition-fetch-readiness.js";
import { WriteBacklog } from "./write-backlog.js";

/** How long a partition is omitted from fetches after the leader rejected it or its records could not be appended. */
const DELAY_MS = 50;
/** The delay after a first rejection: a new leader may learn of its election a moment later than its followers. */
const FIRST_DELAY_MS = 5;
/**
 * How often a replica without disk space polls the leader's log start offset. Normal fetching resumes as soon as space
 * is available.
 */
const NO_SPACE_DELAY_MS = 500;
/** A warning is logged after this many consecutive rejections, which take about a second. */
const REJECTIONS_PER_WARNING = 20;

/** A partition's tail replication state (tail.ts). */
export interface TailSlot {
  readonly id: number;
  readonly followed: FollowedPartition;
  /** The replica's role when the slot was attached. A different object means that the leader epoch changed. */
  readonly role: Role & { readonly name: "follower" };
  /** The log start offset that was reported to the leader. */
  readonly logStart: number;
  readonly unsynced: PushWindow;
  /** The log end after the latest delivery. The next delivery continues there. */
  appended: number;
  /** The synced end in the latest report. */
  reported: number;
}

export class FollowedPartition {
  /** The partition is omitted from fetches until this monotonic time. */
  delayedUntilMs = -Infinity;
  /** When fetching became blocked by a pending sync or truncation. Null if the partition can be fetched. */
  unreadySinceMs: number | null = null;
  /** Whether the records of the last response were dropped for lack of disk space. */
  hasDropped = false;
  /** Set while the partition uses tail replication instead of the fetch session. */
  slot: TailSlot | null = null;
  detachedMs = -Infinity;
  /** The log start offset in the last fetch that counted as an acknowledgement. */
  reportedStart = -1;
  #rejections = 0;
  #hasLeft = false;
  /** Set while the replica catches up without waiting for its syncs. */
  #isSyncDeferred = false;
  /** The write or sync that the fetcher waits for. */
  #wait: { readonly isOver: () => boolean; readonly done: () => void } | null = null;
  readonly #unsubscribe: () => void;

  /** @param onMove called whenever the replica's offsets or role change, until `leave` is called */
  constructor(
    readonly replica: Replica,
    signal: ReplicaChangeNotifier,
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

  /** Cleans up when the partition is no longer followed from this leader. */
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

  /** Delays the next fetch after fetched records were dropped for lack of disk space. */
  waitForSpace(nowMs: number): void {
    this.delayedUntilMs = nowMs + NO_SPACE_DELAY_MS;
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

  /** Allows the next fetch without a sync. @returns a promise to await if the write backlog is full */
  deferSync(): Promise<void> | null {
    this.#isSyncDeferred = true;
    this.backlog.update(this.replica.log);
    return this.#isBacklogged ? this.#until(() => !this.#isBacklogged) : null;
  }

  /**
   * Returns the position for a fetch that does not wait for the sync, or null if the fetch must wait for the disk.
   * Stops deferring syncs if the replica has caught up, is busy or is corrupt.
   */
  fetchAhead(): FetchPosition | null {
    if (!this.#isSyncDeferred || this.#isBacklogged) return null;
    const { busy, hasReportedLoss, lacksCommitted, epoch, log } = this.replica;
    if (busy || hasReportedLoss || !lacksCommitted) {
      this.requireSync();
      return null;
    }
    return { offset: log.end, epoch, lastEpoch: log.lastEpoch, logStart: log.durableStart, isUnsynced: true };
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
    this.#endWait(); // the fetcher has abandoned the previous wait
    return isOver() ? Promise.resolve() : new Promise((done) => (this.#wait = { isOver, done }));
  }

  #endWait(): void {
    const wait = this.#wait;
    this.#wait = null;
    wait?.done();
  }
}
