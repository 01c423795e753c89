/**
 * One replica on this broker: its log, role and high watermark. It applies the rules in isr-and-watermark-rules.ts to
 * the log.
 */
import { pendingFrom, type TierRow } from "../../controller/metadata/tier-table.js";
import { assert } from "../../platform/base/assert.js";
import {
  epoch as toEpoch,
  offset as toOffset,
  type Epoch,
  type NodeId,
  type Offset,
  type Uuid,
} from "../../platform/base/branded-id-types.js";
import type { PartitionImage } from "../../controller/metadata/image-interfaces.js";
import type { PartitionLog } from "../log/partition-log.js";
import { LeaderVerification } from "./follower/leader-verification.js";
import {
  advanceHighWatermark,
  checkLeader,
  makeLeaderView,
  onOwnAppend,
  onPartitionState,
  type LeaderView,
} from "./leader/isr-and-watermark-rules.js";
import { countIsrChange, type TopicTraffic } from "./topic-client-traffic-counters.js";
import type { TopicRules } from "./topic-rules.js";

export { topicRules, type TopicRules } from "./topic-rules.js";

export type Role =
  /**
   * `since`: the first of the consecutive leader epochs that this broker has led, which began at `sinceMs`. The log was
   * not truncated during them.
   */
  | { readonly name: "leader"; readonly view: LeaderView; readonly since: Epoch; readonly sinceMs: number }
  | { readonly name: "follower"; readonly leader: NodeId; readonly epoch: Epoch }
  | { readonly name: "offline"; readonly epoch: Epoch };

export interface ReplicaInspection {
  readonly topic: string;
  readonly partition: number;
  readonly role: "leader" | "follower" | "offline";
  readonly epoch: number;
  /** The partition epoch, which increases with each ISR change. -1 unless this replica is the leader. */
  readonly partitionEpoch: number;
  readonly start: number;
  /** The first offset on this disk, if the partition is tiered. */
  readonly localStart?: number | undefined;
  readonly highWatermark: number;
  readonly durableEnd: number;
  readonly end: number;
  readonly isr: readonly number[];
}

const CORRUPTION_LOG_INTERVAL_MS = 10_000;

export interface ReplicaParts {
  readonly signal: { emit(replica: Replica): void };
  /** Reports to the controller that the disk has lost or corrupted a part of this log. */
  readonly onLost: () => void;
  /** Whether this replica is in the ISR or the ELR. */
  readonly isElectable: () => boolean;
  readonly nowMs: () => number;
  /** Awaits work on the log. Resolves to null if the disk fails and the broker continues without it. */
  readonly onDisk: (work: Promise<void>) => Promise<void | null>;
  readonly knowsConditions: () => boolean;
  readonly traffic: TopicTraffic;
}

export class Replica {
  /** The topic's counters. */
  readonly traffic: TopicTraffic;

  role: Role = { name: "offline", epoch: toEpoch(-1) };
  /** A follower whose disk is full but that must stay in the ISR, or null. */
  markedFull: NodeId | null = null;
  /** The partition's committed state in tiered storage, or null for an untiered topic. */
  tier: { readonly prefix: string; readonly row: TierRow } | null = null;
  /** A leader epoch in which this replica was elected, but has truncated records since, or cannot repair them. */
  declinedEpoch = -1;
  /** The offset at which the repair waits for the producer state of another replica, or -1. */
  awaitedProducersAt = -1;
  /** A follower's high watermark; a leader's is in its view. */
  #mark: number;
  /** The leader's latest high watermark in this epoch, or -1 if none has arrived. It may exceed our synced end. */
  #leaderHighWatermark = -1;
  #writtenEnd: number; // at the last call of `progressed`
  #busy: Promise<void> | null = null;
  /** The leader epoch in which a loss was last reported to the controller. Reset to -1 by a repair. */
  #reportedInEpoch = -1;
  /** A corrupt range was reported as a loss, at startup or later, and is not repaired yet. */
  #isLost: boolean;
  readonly verification = new LeaderVerification(() => this.parts.nowMs());
  #corruptionLoggedMs = -Infinity;
  /** Rules of a topic that has become durable. They apply once everything committed is synced. */
  #stricter: TopicRules | null = null;

  constructor(
    readonly key: string,
    readonly log: PartitionLog,
    public rules: TopicRules,
    highWatermark: number,
    readonly parts: ReplicaParts,
  ) {
    this.traffic = parts.traffic;
    this.#mark = Math.min(Math.max(highWatermark, log.start), log.durableEnd);
    this.#writtenEnd = log.writtenEnd;
    this.#isLost = log.recovery.damagedAt !== null && log.isCorrupt;
    log.onProgress(() => this.progressed());
  }

  /** Notifies everything that waits for this replica to change: see replica-change-notifier.ts. */
  notifyMoved(): void {
    this.parts.signal.emit(this);
  }

  /** Returns `markedFull`, or null if the controller does not keep replica conditions up to date. */
  get fullFollower(): NodeId | null {
    return this.markedFull !== null && this.parts.knowsConditions() ? this.markedFull : null;
  }

  get topic(): string {
    return this.log.topic;
  }

  get topicId(): Uuid {
    return this.log.topicId;
  }

  get partition(): number {
    return this.log.partition;
  }

  get highWatermark(): Offset {
    // The cast is safe, because a high watermark is always some replica's log end offset.
    return (this.role.name === "leader" ? this.role.view.highWatermark : this.#mark) as Offset;
  }

  /**
   * The log end offset to report to an election. A replica that has just declined because it cannot repair a torn write
   * reports half a record less, so that the copy that it has verified wins, but no shorter log.
   */
  reportedEnd(end: number): number {
    return this.declinedEpoch >= 0 && this.declinedEpoch === this.epoch - 1 && this.log.repair.tornFrom !== null
      ? end - 0.5
      : end;
  }

  /** The last stable offset: the end of what read_committed consumers receive. */
  get lastStable(): Offset {
    const open = this.log.producers.unstableFrom(this.highWatermark);
    return open === null ? this.highWatermark : toOffset(Math.min(open, this.highWatermark));
  }

  /** Whether `lastStable` may be too high, because a repair is yet to reveal the transactions of skipped batches. */
  get mayHideTransaction(): boolean {
    return this.log.repair.isExpected && this.log.repair.lacksProducers;
  }

  get epoch(): number {
    return this.role.name === "leader" ? this.role.view.epoch : this.role.epoch;
  }

  /** The offset up to which this replica acknowledges: the synced end, or the written end on non-durable topics. */
  get countedEnd(): Offset {
    return this.rules.durable ? this.log.durableEnd : this.log.keptEnd;
  }

  /**
   * The next fetch offset, and the epoch of the record before it. Null while the log is not synced to its end, or a
   * reported loss awaits its repair.
   */
  get nextFetch(): { readonly offset: Offset; readonly lastEpoch: Epoch } | null {
    const { log } = this;
    if (this.countedEnd < log.end) return null;
    if (!this.#isLost || !this.hasReportedLoss) return { offset: log.end, lastEpoch: log.lastEpoch };
    return this.isRefetching ? { offset: log.intact.end, lastEpoch: log.intact.lastEpoch } : null;
  }

  /** Whether this follower has all records up to the leader's latest high watermark. */
  get isCaughtUp(): boolean {
    return this.#leaderHighWatermark >= 0 && this.#leaderHighWatermark <= this.log.end;
  }

  /** This follower lacks records that its leader has reported as committed in this epoch, so it is not in the ISR. */
  get lacksCommitted(): boolean {
    return this.role.name === "follower" && this.log.end < this.#leaderHighWatermark;
  }

  /** Whether the log has a corrupt range because of which it has left the ISR, and does not fetch at its end. */
  get hasReportedLoss(): boolean {
    return this.#isLost && this.corruptFrom !== null;
  }

  /** Whether this follower fetches from its first corrupt range, to replace the rest of its log with the leader's. */
  get isRefetching(): boolean {
    return this.verification.covers(this.role, this.corruptFrom ?? -1);
  }

  /** The first corrupt offset that is known. Closed segments are not checked before they are read. */
  get corruptFrom(): Offset | null {
    const { intact, end } = this.log;
    return intact.end < end ? intact.end : null;
  }

  /** Rate-limits logging, because clients retry the same corrupt batch 20 times per second. */
  shouldLogCorruption(): boolean {
    const nowMs = this.parts.nowMs();
    if (nowMs - this.#corruptionLoggedMs < CORRUPTION_LOG_INTERVAL_MS) return false;
    this.#corruptionLoggedMs = nowMs;
    return true;
  }

  /**
   * Reports corruption that cannot be repaired in place. A marker is written to disk first, so that the next startup
   * reports it after a crash.
   */
  async reportCorruption(at: Offset): Promise<void> {
    if ((await this.parts.onDisk(this.log.markCorrupt(at, { isUnlocatable: true }))) !== null) this.reportLoss();
  }

  /** Leaves the ISR and the ELR until the log is repaired. A report is a new registration, so none is repeated. */
  reportLoss(): void {
    const isKnown = this.#reportedInEpoch === this.epoch || (this.#isLost && !this.parts.isElectable());
    this.#isLost = this.corruptFrom !== null;
    if (isKnown) return;
    this.#reportedInEpoch = this.epoch;
    this.parts.onLost();
    this.notifyMoved();
  }

  /** Called once the leader has verified the records that this follower will discard. */
  refetch(): void {
    this.verification.note(this.role, this.log.intact.end);
    this.reportLoss();
    this.notifyMoved();
  }

  /** Called when the corrupt ranges may have changed. */
  onRepairProgress(): void {
    if (this.corruptFrom === null) this.#forgetLoss();
    if (!this.log.repair.lacksProducers) this.awaitedProducersAt = -1;
    this.notifyMoved();
  }

  #forgetLoss(): void {
    this.#isLost = false;
    this.verification.forget();
    this.#reportedInEpoch = -1;
  }

  /** For offsets that no replica has, and that can therefore never be replicated. */
  raiseHighWatermark(to: number): void {
    if (this.role.name === "leader") this.role.view.highWatermark = Math.max(this.role.view.highWatermark, to);
    else this.#mark = Math.max(this.#mark, to);
  }

  /** True while the log is truncated, reset or replayed. The replica then cannot append, fetch or become leader. */
  get busy(): boolean {
    return this.#busy !== null;
  }

  /** Runs work that needs exclusive access to the log. One at a time. */
  exclusively(work: () => Promise<void>): Promise<void> {
    assert(this.#busy === null, "a log has one truncation at a time");
    const done = work().then(() => {
      this.#busy = null;
      this.#onTruncated();
      this.notifyMoved();
    });
    this.#busy = done;
    return done;
  }

  /** Resolves when the log is not busy. */
  async idle(): Promise<void> {
    while (this.#busy !== null) await this.#busy;
  }

  /** Applies new settings. A switch to durable mode takes effect once all committed records are synced. */
  configure(rules: TopicRules): void {
    const wait = rules.durable && !this.rules.durable && this.highWatermark > this.log.durableEnd;
    this.#stricter = wait ? rules : null;
    this.rules = wait ? { ...rules, durable: false } : rules;
    this.log.configure(rules.log);
    if (rules.durable) this.log.requestSync();
    this.progressed();
  }

  progressed(): void {
    if (this.#stricter !== null && this.highWatermark <= this.log.durableEnd) {
      this.rules = this.#stricter;
      this.#stricter = null;
      // Sync the records that were appended in non-durable mode.
      if (this.log.durableEnd < this.log.end) this.log.requestSync();
    }
    if (this.role.name === "leader") {
      if (this.log.writtenEnd > this.#writtenEnd) onOwnAppend(this.role.view, this.#writtenEnd, this.parts.nowMs());
      advanceHighWatermark(this.role.view, this.countedEnd);
      this.log.producers.unstableFrom(this.highWatermark);
      this.check();
    } else this.#advanceFollower();
    this.#writtenEnd = this.log.writtenEnd;
    this.notifyMoved();
  }

  /** Becomes leader in the image's epoch. The epoch's start is synced before any record of it is acknowledged. */
  lead(self: NodeId, image: PartitionImage, minIsr: number, nowMs: number): void {
    assert(!this.busy, "a log that is being truncated has no leader");
    // Only committed records are uploaded or deleted.
    const tiered = this.tier === null ? 0 : Math.min(pendingFrom(this.tier.row), this.log.durableEnd);
    const mark = Math.max(this.highWatermark, tiered);
    this.log.beginEpoch(image.leaderEpoch);
    this.log.forgetLoss();
    const { since, sinceMs } = this.role.name === "leader" ? this.role : { since: image.leaderEpoch, sinceMs: nowMs };
    const acknowledgedEnd = this.role.name === "leader" ? this.role.view.acknowledgedEnd : 0;
    this.role = {
      name: "leader",
      since,
      sinceMs,
      view: makeLeaderView(self, image, {
        epochStart: this.log.end,
        highWatermark: mark,
        acknowledgedEnd,
        minIsr,
        nowMs,
      }),
    };
    this.log.requestSync();
    this.progressed();
  }

  follow(leader: NodeId, epoch: Epoch): void {
    this.#mark = this.highWatermark;
    this.#leaderHighWatermark = -1;
    this.role = { name: "follower", leader, epoch };
    this.log.forgetLoss();
    // The fetch offset is the synced end, so the whole log must be synced before fetching.
    if (this.log.durableEnd < this.log.end) this.log.requestSync();
    this.notifyMoved();
  }

  goOffline(epoch: Epoch): void {
    this.#mark = this.highWatermark;
    this.#leaderHighWatermark = -1;
    this.role = { name: "offline", epoch };
    this.notifyMoved();
  }

  /**
   * Stores the leader's high watermark, which the leader may not resend. The local high watermark is capped at the
   * synced end and advances with it.
   */
  onLeaderHighWatermark(mark: number): void {
    assert(this.role.name === "follower", "only a follower takes a leader's high watermark");
    const isFirst = this.#leaderHighWatermark < 0; // consumers can now read from this follower
    this.#leaderHighWatermark = mark;
    if (this.#advanceFollower() || isFirst) this.notifyMoved();
  }

  #advanceFollower(): boolean {
    const next = Math.min(this.#leaderHighWatermark, this.countedEnd);
    if (next <= this.#mark) return false;
    this.#mark = next;
    this.log.producers.unstableFrom(toOffset(next));
    return true;
  }

  /** After a truncation the high watermark cannot lie above the end. */
  #onTruncated(): void {
    this.#leaderHighWatermark = -1;
    this.#mark = Math.max(this.log.start, Math.min(this.#mark, this.log.end));
    if (this.corruptFrom === null) this.#forgetLoss();
  }

  /** Applies an ISR that the controller has committed. */
  onIsr(image: PartitionImage): void {
    assert(this.role.name === "leader", "only a leader has an ISR");
    const before = this.role.view.isr.length;
    onPartitionState(this.role.view, image);
    countIsrChange(this.traffic, before, this.role.view.isr.length);
    this.progressed();
  }

  check(): void {
    if (this.role.name === "leader") checkLeader(this.role.view, this.log, this.rules.durable);
  }

  inspect(): ReplicaInspection {
    const { topic, partition, role, epoch, highWatermark, log } = this;
    const { isr, partitionEpoch } = role.name === "leader" ? role.view : { isr: [], partitionEpoch: -1 };
    return {
      topic,
      partition,
      role: role.name,
      epoch,
      partitionEpoch,
      start: log.visibleStart,
      localStart: this.tier === null ? undefined : log.start,
      highWatermark,
      durableEnd: log.durableEnd,
      end: log.end,
      isr,
    };
  }
}

/** Identifies a partition. A topic that was deleted and created again has another id. */
export function keyOf(topicId: Uuid, partition: number): string {
  return `${topicId}/${partition}`;
}
