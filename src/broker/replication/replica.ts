/** One replica on this broker: its log, its role, its high watermark. Decisions are in leader-view.ts; this joins them with the log. */
import { assert } from "../../platform/base/assert.js";
import {
  epoch as toEpoch,
  offset as toOffset,
  type Epoch,
  type NodeId,
  type Offset,
  type Uuid,
} from "../../platform/base/ids.js";
import type { PartitionImage } from "../../controller/metadata/image.js";
import { slowReplicas } from "../../controller/metadata/replica-condition.js";
import { demandsSchema, type EffectiveTopicSettings } from "../../controller/metadata/topic-settings.js";
import type { CodecName } from "../../protocol/records/batch.js";
import type { LogSettings, PartitionLog } from "../log/partition-log.js";
import {
  advanceHighWatermark,
  checkLeader,
  makeLeaderView,
  onOwnAppend,
  settleIsr,
  type LeaderView,
} from "./leader/leader-view.js";
import { countIsrChange, type TopicTraffic } from "./traffic.js";

/** The topic's settings that replication needs, read again only when they change. */
export interface TopicRules {
  readonly log: LogSettings;
  readonly durable: boolean;
  readonly compacted: boolean;
  readonly keyNeedsSchema: boolean;
  readonly valueNeedsSchema: boolean;
  readonly logAppendTime: boolean;
  readonly timestampBeforeMaxMs: number;
  readonly timestampAfterMaxMs: number;
  readonly compression: "producer" | CodecName;
}

export type Role =
  /** `since`: the first of the consecutive leader epochs that this broker has led, which began at `sinceMs`. The log was not truncated during them. */
  | { readonly name: "leader"; readonly view: LeaderView; readonly since: Epoch; readonly sinceMs: number }
  | { readonly name: "follower"; readonly leader: NodeId; readonly epoch: Epoch }
  | { readonly name: "offline"; readonly epoch: Epoch };

export interface ReplicaInspection {
  readonly topic: string;
  readonly partition: number;
  readonly role: "leader" | "follower" | "offline";
  readonly epoch: number;
  /** Of a leader; -1 otherwise. It rises with each change of the ISR. */
  readonly partitionEpoch: number;
  readonly start: number;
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
  readonly nowMs: () => number;
  /** Awaits work on the log; null if its disk fails and the broker goes on. */
  readonly onDisk: (work: Promise<void>) => Promise<void | null>;
  readonly knowsConditions: () => boolean;
  readonly traffic: TopicTraffic;
}

export class Replica {
  /** The topic's counters. */
  readonly traffic: TopicTraffic;

  role: Role = { name: "offline", epoch: toEpoch(-1) };
  /** Another member of the ISR, which has no room and cannot be done without. */
  markedFull: NodeId | null = null;
  /** A follower's high watermark; a leader's is in its view. */
  #mark: number;
  /** The latest that the leader sent in this leader epoch; -1 before the first. It may lie above the end of our disk. */
  #leaderHighWatermark = -1;
  #writtenEnd: number; // at the last call of `progressed`
  #busy: Promise<void> | null = null;
  /** Leader epoch in which the corruption was reported to the controller; -1 once it is truncated. */
  #reportedInEpoch = -1;
  #corruptAt: number | null = null;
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
    log.onProgress(() => this.progressed());
  }

  /** Notifies everything that waits for this replica to change: see replica-signal.ts. */
  notifyMoved(): void {
    this.parts.signal.emit(this);
  }

  /** `markedFull`, while the controller keeps that up to date. */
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
    return (this.role.name === "leader" ? this.role.view.highWatermark : this.#mark) as Offset; // one of the logs' ends
  }

  /** The last stable offset: the end of what read_committed consumers receive. */
  get lastStable(): Offset {
    const open = this.log.unstableFrom(this.highWatermark);
    return open === null ? this.highWatermark : toOffset(Math.min(open, this.highWatermark));
  }

  get epoch(): number {
    return this.role.name === "leader" ? this.role.view.epoch : this.role.epoch;
  }

  /** The end of what this broker acknowledges: the synced end, or the written end on non-durable topics. */
  get countedEnd(): Offset {
    return this.rules.durable ? this.log.durableEnd : this.log.keptEnd;
  }

  /** The next fetch offset, and the epoch of the record before it; null while the log is not synced to its end. */
  get nextFetch(): { readonly offset: Offset; readonly lastEpoch: Epoch } | null {
    if (this.countedEnd < this.log.end) return null;
    const { end, lastEpoch } = this.log.intact;
    return { offset: end, lastEpoch };
  }

  /** Of a follower: it has everything up to the leader's latest high watermark. */
  get isCaughtUp(): boolean {
    return this.#leaderHighWatermark >= 0 && this.#leaderHighWatermark <= this.log.end;
  }

  /** This follower lacks records that its leader has reported as committed in this epoch, so it is not in the ISR. */
  get lacksCommitted(): boolean {
    return this.role.name === "follower" && this.log.end < this.#leaderHighWatermark;
  }

  /** The log has a corrupt range with more records behind it. */
  get isCorrupt(): boolean {
    return this.log.isDamaged && this.log.intact.end < this.log.end;
  }

  /** The first corrupt offset that is known. Closed segments are not checked before they are read. */
  get corruptFrom(): Offset | null {
    const { intact, start, end } = this.log;
    const found = this.#corruptAt !== null && this.#corruptAt >= start && this.#corruptAt < end ? this.#corruptAt : end;
    const first = Math.min(found, intact.end);
    return first < end ? toOffset(first) : null;
  }

  /** A read has found a wrong checksum. */
  noteCorruption(at: Offset): void {
    if (this.#corruptAt === null || this.#corruptAt < this.log.start || at < this.#corruptAt) this.#corruptAt = at;
  }

  /** The damaged records were given up. */
  forgetCorruption(): void {
    this.#corruptAt = null;
    this.#reportedInEpoch = -1;
  }

  /** True once in an interval: clients retry the same corrupt batch 20 times a second. */
  shouldLogCorruption(): boolean {
    const nowMs = this.parts.nowMs();
    if (nowMs - this.#corruptionLoggedMs < CORRUPTION_LOG_INTERVAL_MS) return false;
    this.#corruptionLoggedMs = nowMs;
    return true;
  }

  /** Reports it to the controller, once in a leader epoch. It is marked on the disk first, so that after a crash the next start reports it. */
  async reportCorruption(at: Offset): Promise<void> {
    if (this.#reportedInEpoch === this.epoch) return;
    this.#reportedInEpoch = this.epoch;
    if ((await this.parts.onDisk(this.log.markDamaged(at))) !== null) this.parts.onLost();
  }

  /** True while the log is truncated or reset. Meanwhile there are no appends and fetches, and this replica cannot become leader. */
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

  /** Applies new settings. A topic that becomes durable is so once everything committed is synced. */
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
      if (this.log.durableEnd < this.log.end) this.log.requestSync(); // appended under the old rules
    }
    if (this.role.name === "leader") {
      if (this.log.writtenEnd > this.#writtenEnd) onOwnAppend(this.role.view, this.#writtenEnd, this.parts.nowMs());
      advanceHighWatermark(this.role.view, this.countedEnd);
      this.log.unstableFrom(this.highWatermark);
      this.check();
    } else this.#advanceFollower();
    this.#writtenEnd = this.log.writtenEnd;
    this.notifyMoved();
  }

  /** Becomes leader in the image's epoch. The epoch's start is synced before any record of it is acknowledged. */
  lead(self: NodeId, image: PartitionImage, minIsr: number, nowMs: number): void {
    assert(!this.busy, "a log that is being truncated has no leader");
    const mark = this.highWatermark;
    this.log.beginEpoch(image.leaderEpoch);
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
    if (this.log.durableEnd < this.log.end) this.log.requestSync(); // the fetch offset is the synced end, so that has to reach the end
    this.notifyMoved();
  }

  goOffline(epoch: Epoch): void {
    this.#mark = this.highWatermark;
    this.#leaderHighWatermark = -1;
    this.role = { name: "offline", epoch };
    this.notifyMoved();
  }

  /** Takes the leader's high watermark. Ours never passes our synced end and rises with it, since the leader may not send the same one again. */
  onLeaderHighWatermark(mark: number): void {
    assert(this.role.name === "follower", "only a follower takes a leader's high watermark");
    const isFirst = this.#leaderHighWatermark < 0; // from now on consumers may read here
    this.#leaderHighWatermark = mark;
    if (this.#advanceFollower() || isFirst) this.notifyMoved();
  }

  #advanceFollower(): boolean {
    const next = Math.min(this.#leaderHighWatermark, this.countedEnd);
    if (next <= this.#mark) return false;
    this.#mark = next;
    this.log.unstableFrom(toOffset(next));
    return true;
  }

  /** After a truncation the high watermark cannot lie above the end. */
  #onTruncated(): void {
    this.#leaderHighWatermark = -1;
    this.#mark = Math.max(this.log.start, Math.min(this.#mark, this.log.end));
    if (this.#corruptAt === null || this.#corruptAt < this.log.end) return;
    this.#corruptAt = null; // truncated, and fetched again
    this.#reportedInEpoch = -1;
  }

  /** Takes the ISR that the controller has decided on. */
  onIsr(image: PartitionImage): void {
    assert(this.role.name === "leader", "only a leader has an ISR");
    const before = this.role.view.isr.length;
    settleIsr(this.role.view, image, slowReplicas(image));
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
      start: log.start,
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

/** @param settings in force for the topic */
export function topicRules(settings: EffectiveTopicSettings, producerExpirationMs: number): TopicRules {
  const cleanup = settings.list("cleanup.policy");
  const compression = settings.text("compression.type") ?? "producer";
  return {
    log: {
      segmentBytes: settings.number(
        settings.text("internal.segment.bytes") === null ? "segment.bytes" : "internal.segment.bytes",
      ), // below 1 MiB only for tests, as in Kafka
      segmentMs: Math.min(
        settings.number("segment.ms"),
        cleanup.includes("compact") ? settings.number("max.compaction.lag.ms") : Infinity, // only closed segments are compacted
      ),
      segmentIndexBytes: settings.number("segment.index.bytes"),
      indexIntervalBytes: settings.number("index.interval.bytes"),
      retentionMs: settings.number("retention.ms"),
      retentionBytes: settings.number("retention.bytes"),
      fileDeleteDelayMs: settings.number("file.delete.delay.ms"),
      cleanupDelete: cleanup.includes("delete"),
      cleanupCompact: cleanup.includes("compact"),
      deleteRetentionMs: settings.number("delete.retention.ms"),
      minCompactionLagMs: settings.number("min.compaction.lag.ms"),
      maxCompactionLagMs: settings.number("max.compaction.lag.ms"),
      minCleanableDirtyRatio: settings.number("min.cleanable.dirty.ratio"),
      flushMessages: settings.number("flush.messages"),
      flushMs: settings.number("flush.ms"),
      maxMessageBytes: settings.number("max.message.bytes"),
      producerExpirationMs,
    },
    durable: settings.flag("kontiki.acks.durable"),
    compacted: cleanup.includes("compact"),
    keyNeedsSchema: demandsSchema(settings, "key"),
    valueNeedsSchema: demandsSchema(settings, "value"),
    logAppendTime: settings.text("message.timestamp.type") === "LogAppendTime",
    timestampBeforeMaxMs: settings.number("message.timestamp.before.max.ms"),
    timestampAfterMaxMs: settings.number("message.timestamp.after.max.ms"),
    compression:
      compression === "producer" ? "producer" : compression === "uncompressed" ? "none" : (compression as CodecName), // validated when it was set
  };
}
