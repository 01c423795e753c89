/**
 * The log of one partition on one disk, and the way into `log/`. Replicas, ISR and requests are unknown here.
 *
 *   appendAsLeader, appendAsFollower ──▶ write queue ──▶ segment file, or memory ──▶ fdatasync of the file, or of the journal
 *                                        end             writtenEnd                  durableEnd
 *
 * A batch gets its offsets when it is accepted, and can be read once it is written. Batches that come during a sync share the next one: that is the group
 * commit. So start <= durableEnd <= writtenEnd <= end.
 *
 *   append/     from a batch to the disk                    read/      read plans, indexes, searches by time
 *   delete/     truncation, log start offset, retention     recover/   what a start does with the files it finds
 *   producers/  idempotence and transactions                files/     file names, open files, files derived from the segments
 *   journal/    one sync for the small writes of many logs
 *   compact/    keeps the last value of each key            directory/ one `log.dirs` entry: lock, meta.properties, checkpoints, all its logs
 *
 * The parts share one LogState. No call fails for want of room: batches stay in the queue, and truncations wait (log-lane.ts).
 */
import { epoch as epochOf, offset, type Epoch, type Offset, type Uuid } from "../../platform/base/ids.js";
import { ifRoom } from "../../platform/world/full-disk.js";
import type { Slice } from "../../platform/world/slices.js";
import { LogAppender } from "./append/log-appender.js";
import { LogWriter } from "./append/log-writer.js";
import { LogCompaction } from "./compact/log-compaction.js";
import type { CompactionParts } from "./compact/types.js";
import { LogStart } from "./delete/log-start.js";
import { Truncation } from "./delete/truncation.js";
import type { DirectoryServices } from "./directory/directory-services.js";
import type { CheckpointedLog } from "./directory/checkpoints.js";
import type { Room } from "./directory/room.js";
import { DerivedFiles } from "./files/derived-files.js";
import { folderName } from "./files/file-names.js";
import { LogSaver } from "./files/log-saver.js";
import { LogCloser } from "./log-closer.js";
import { LogLane } from "./log-lane.js";
import { LogState, type RecoveredLog } from "./log-state.js";
import type { Pacer } from "./pace/pacer.js";
import type { AbortedTransaction } from "./producers/transactions.js";
import { readNow } from "./read/log-reads.js";
import { findAborted } from "./read/find-aborted.js";
import { IndexChecks } from "./read/index-checks.js";
import type { PlanOptions } from "./read/read-plan.js";
import { ReadPlanner } from "./read/read-planner.js";
import { findMaxTimestamp, findTimestamp } from "./read/timestamps.js";
import { LogRepair } from "./recover/log-repair.js";
import type { Segment } from "./segment.js";
import type { AppendResult, FollowerAppend, LeaderAppend, LentBytes, LogSettings, ReadPlan } from "./types.js";
import type { ProducerState, TransactionEnd, VerificationGuard, VerifiedProducer } from "./types.js";
import type { RecoveryReport, TimestampHit } from "./types.js";

export * from "./types.js";

export interface PartitionLogOptions {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: Uuid;
  readonly settings: LogSettings;
  readonly folder: string;
}

export class PartitionLog implements CheckpointedLog {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: Uuid;
  /** `<topic>-<partition>` */
  readonly key: string;
  /** What recovery found when this process opened the folder. */
  readonly recovery: RecoveryReport;
  readonly compaction: LogCompaction;
  readonly repair: LogRepair;
  /** Internal to log/, which a lint rule enforces. */
  readonly parts: CompactionParts & { readonly appender: LogAppender; readonly logStart: LogStart };
  readonly #services: DirectoryServices;
  readonly #state: LogState;
  readonly #lane: LogLane;
  readonly #saver: LogSaver;
  readonly #writer: LogWriter;
  readonly #appender: LogAppender;
  readonly #logStart: LogStart;
  readonly #truncation: Truncation;
  readonly #closer: LogCloser;
  readonly #planner: ReadPlanner;

  constructor(shared: DirectoryServices, options: PartitionLogOptions, recovered: RecoveredLog) {
    this.topic = options.topic;
    this.partition = options.partition;
    this.topicId = options.topicId;
    this.key = folderName(options.topic, options.partition);
    this.recovery = recovered.report;
    const services = (this.#services = { ...shared }); // its own copy: a move to another directory exchanges the entries
    const state = (this.#state = new LogState(this.key, services, options.settings, recovered));
    const files = new DerivedFiles(services, options.folder, recovered.snapshots);
    const writer = (this.#writer = new LogWriter(services, state, files, this, recovered.lostMarker));
    const lane = (this.#lane = new LogLane(state, () => this.#closer.giveUp()));
    const appender = (this.#appender = new LogAppender(services, state, files, writer, this));
    const logStart = (this.#logStart = new LogStart(services, state, files, writer, lane));
    this.#saver = new LogSaver(services, state, files);
    this.#closer = new LogCloser(state, writer, appender, this.#saver);
    this.#truncation = new Truncation(services, state, files, writer, logStart, lane);
    const checks = new IndexChecks(state, lane);
    this.#planner = new ReadPlanner(state, checks);
    this.parts = { services, state, files, writer, lane, appender, logStart, checks, alone: lane.whileOpen.bind(lane) };
    this.compaction = new LogCompaction(this.parts);
    this.repair = new LogRepair(this.parts, this.compaction);
  }

  get room(): Room {
    return this.#services.diskSpace;
  }

  /** Paces background I/O in the log's current log directory. */
  get pacer(): Pacer {
    return this.#services.pacer;
  }

  // The offsets of the state come from checked batches. They are read dozens of times for a record, and not checked again.

  /** First offset kept. */
  get start(): Offset {
    return this.#state.start as Offset;
  }

  /** The log starts there or later even after a crash: a raised start counts once it is on the disk. */
  get durableStart(): Offset {
    return this.#state.durableStart as Offset;
  }

  /** Next offset to give out. */
  get end(): Offset {
    return this.#state.end as Offset;
  }

  /** Everything below can be read. */
  get writtenEnd(): Offset {
    return this.#state.writtenEnd as Offset;
  }

  /** Everything below outlives this process. */
  get keptEnd(): Offset {
    return this.#writer.writing.file.heldBytes > 0 ? this.durableEnd : this.writtenEnd;
  }

  /** Everything below is on the disk. */
  get durableEnd(): Offset {
    return this.#state.durableEnd as Offset;
  }

  /** Leader epoch of the newest batch, or the newest epoch that has begun here; -1 for none. */
  get lastEpoch(): Epoch {
    return epochOf(this.#state.epochs.last);
  }

  /** Up to `end`, or to the first range that the disk has damaged. A follower fetches from there. */
  get intact(): { readonly end: Offset; readonly lastEpoch: Epoch } {
    const { end, lastEpoch } = this.#state.intact;
    return { end: offset(end), lastEpoch: epochOf(lastEpoch) };
  }

  get isDamaged(): boolean {
    return this.#state.damaged.length > 0;
  }

  /** Of all segments. */
  get bytes(): number {
    return this.#state.bytes;
  }

  /** The disk is slow or hangs, and so much waits to be written that senders are held back. `onProgress` reports a change. */
  get isWriteQueueFull(): boolean {
    return this.#writer.isQueueFull;
  }

  /** Accepted, and still in memory only. */
  get queuedBytes(): number {
    return this.#writer.queuedBytes;
  }

  get isClosed(): boolean {
    return this.#state.closed;
  }

  get fileDeleteDelayMs(): number {
    return this.#state.settings.fileDeleteDelayMs;
  }

  // ---- appends

  /**
   * Takes one validated batch from a client (records/validate.ts): checks the producer's sequence, stamps base offset and
   * epoch into `batch` in place, and queues or writes it. The log keeps `batch` until it is written (`onProgress`): it must not change meanwhile.
   * Nothing is written on refusal.
   */
  appendAsLeader(batch: Uint8Array, options: LeaderAppend): AppendResult {
    return this.#appender.appendAsLeader(batch, options);
  }

  /**
   * Takes batches as the leader served them: checks framing, checksum and that offsets rise from `end` on, with the gaps that compaction left; stops before an incomplete tail.
   * Batches whose leader epoch is above `fetchEpoch` are dropped (KAFKA-18723). Updates producers without refusing.
   * @returns the new end. @throws LogError "corrupt-batch", "not-contiguous"
   */
  appendAsFollower(batches: Uint8Array, options: FollowerAppend): Offset {
    return this.#appender.appendAsFollower(batches, options);
  }

  /** Records that `epoch` begins at `end`, durably before the first append in it is acknowledged (KAFKA-7415). Called by a new leader. */
  beginEpoch(epoch: Epoch): void {
    this.#appender.beginEpoch(epoch);
  }

  /** Asks for a sync of all that is written now; `onProgress` reports it. The scheduler merges requests. */
  requestSync(): void {
    if (!this.#state.closed) this.#writer.requestSync();
  }

  /** Called after writtenEnd, durableEnd or start moved, at most once a tick. One listener: the replica that owns this log. */
  onProgress(listener: () => void): void {
    this.#writer.onProgress(listener);
  }

  // ---- reads

  /**
   * Plans the reading of whole batches, starting with the one that holds `from`. Ranges are contiguous and ascending, none at
   * `upTo`. Carry the plan out in the same turn, or through `read`, which keeps the segment alive.
   * @throws LogError "offset-out-of-range"; "corrupt-batch" where `from` lies in a damaged range
   */
  plan(from: Offset, options: PlanOptions): ReadPlan {
    this.#state.checkOpen();
    return this.#planner.plan(from, options);
  }

  /** Reads at once, from memory or the page cache, into pooled memory: call `release` when the bytes have been sent. @throws LogError "corrupt-batch" */
  readNow(plan: ReadPlan): LentBytes {
    return readNow(plan, this.#services.buffers);
  }

  /** Reads through the thread pool, for segments that may be cold. @throws LogError "corrupt-batch" */
  read(plan: ReadPlan): Promise<LentBytes> {
    return this.#planner.read(plan);
  }

  /** Records, durably, that the batch at `at` is damaged: `intact` ends there, and the next start checks every batch. */
  markDamaged(at: Offset): Promise<void> {
    this.#state.markDamaged(at);
    return this.#saver.markSuspect(this.#lane);
  }

  /** End offset of the largest epoch <= `epoch` (KIP-101, KIP-279); epoch -1 and offset -1 where unknown. */
  endOfEpoch(epoch: Epoch): { readonly epoch: number; readonly end: number } {
    return this.#state.epochs.endOf(epoch, this.#state.end);
  }

  /** The leader epoch of the record at `at`; -1 if unknown. */
  epochAt(at: Offset): number {
    return this.#state.epochs.epochAt(at);
  }

  /** First offset below `upTo` whose timestamp >= `timestampMs`; null without one. */
  async findTimestamp(timestampMs: number, upTo: Offset): Promise<TimestampHit | null> {
    return findTimestamp(this.parts.checks, timestampMs, upTo);
  }

  /** First offset below `upTo` with the largest timestamp; null without one. */
  async findMaxTimestamp(upTo: Offset): Promise<TimestampHit | null> {
    return findMaxTimestamp(this.parts.checks, upTo);
  }

  /** Loads the segments' largest timestamps ahead of the first search by time, while `shouldContinue` holds. */
  preloadTimestamps(shouldContinue: () => boolean): Promise<void> {
    return this.parts.checks.preload(shouldContinue);
  }

  // ---- producers and transactions

  get producerCount(): number {
    return this.#state.producers.size;
  }

  hasProducer(producerId: bigint): boolean {
    return this.#state.producers.has(producerId);
  }

  /** Frees the memory of expired producers without waiting for `maintain`. */
  expireProducers(slice: Slice, nowMs: number, expirationMs: number): Promise<void> {
    return this.#state.producers.expireInSlices(slice, nowMs, expirationMs);
  }

  /**
   * First offset of the earliest transaction that is open, or whose marker is not below `highWatermark` yet; null without one. Call it with each move of the high
   * watermark, also on followers: it forgets what is decided.
   */
  unstableFrom(highWatermark: Offset): Offset | null {
    const first = this.#state.producers.transactions.unstableFrom(highWatermark);
    return first === null ? null : offset(Math.max(first, this.#state.start));
  }

  /** Whether this producer has a transaction open here, in this epoch: then its batches need no guard. */
  isInTransaction(producerId: bigint, producerEpoch: number): boolean {
    return this.#state.producers.isInTransaction(producerId, producerEpoch);
  }

  /** Called before the producer's coordinator is asked whether its transaction may write here. Pass the guard to `appendAsLeader`. */
  beginVerification(producer: VerifiedProducer): VerificationGuard {
    return this.#state.producers.guards.begin(producer, this.#services.world.clock.wallMs());
  }

  /** Ends a producer's transaction here with a marker, which is appended even if none is open: its coordinator may repeat it. */
  appendEnd(end: TransactionEnd, options: Pick<LeaderAppend, "epoch" | "nowMs">): AppendResult {
    return this.#appender.appendEnd(end, options);
  }

  /** All producers with an open transaction, and up to `max` others. */
  producers(max?: number): Iterable<ProducerState> {
    return this.#state.producers.describe(max);
  }

  /** Aborted transactions that overlap [from, upTo). May block on the disk for cold offsets. */
  abortedIn(from: Offset, upTo: Offset): readonly AbortedTransaction[] {
    return this.#services.searches.now(findAborted(this.#state.segments, from, upTo));
  }

  // ---- truncation and retention

  /** Removes everything from `to` on, where a follower diverges from its leader. A damaged range, and all behind it, is kept in quarantine. Durable when it resolves. */
  truncateTo(to: Offset): Promise<void> {
    return this.#truncating(() => this.#truncation.truncateTo(to));
  }

  /** Empties the log and starts it again at `start`: for a follower whose leader's log starts above our end. */
  resetTo(start: Offset): Promise<void> {
    return this.#truncating(() => this.#truncation.resetTo(start));
  }

  /** Raises the log start offset, by DeleteRecords or the leader's retention. `durableStart` follows, on a full disk later; segments wholly below are deleted. */
  raiseStart(to: Offset): Promise<void> {
    return this.#lane.run(() => this.#logStart.raise(to));
  }

  /** Oldest first; the last is the active one. */
  get segments(): readonly Readonly<Pick<Segment, "base" | "next" | "bytes" | "lastAppendMs">>[] {
    return this.#state.segments;
  }

  /** Begins a new segment, so that the active one can be deleted. */
  closeSegment(): Promise<void> {
    return this.#lane.unlessWaiting(() => this.#logStart.closeSegment(() => this.#appender.roll()));
  }

  /** As `raiseStart`, but the files of segments below are gone when it resolves. */
  deleteBelow(to: Offset): Promise<void> {
    return this.#lane.unlessWaiting(() => this.#logStart.deleteBelow(to));
  }

  /** Takes new settings; effective from the next decision. */
  configure(settings: LogSettings): void {
    this.#state.configure(settings);
  }

  /** Rolls by time, applies retention by time and size below `upTo` (the high watermark), expires producers. Called periodically. */
  async maintain(options: { readonly nowMs: number; readonly upTo: Offset }): Promise<void> {
    if (!(await this.#logStart.verifyExpired(this.parts.checks, options.nowMs))) return;
    return this.#lane.unlessWaiting(async () => {
      await this.#saver.expireProducers(options.nowMs);
      if (this.#state.closed) return;
      const { active, settings } = this.#state;
      const { diskSpace } = this.#services;
      this.repair.age();
      const ageMs = options.nowMs - (active.firstAppendMs ?? options.nowMs);
      if (active.bytes > 0 && ageMs > settings.segmentMs && !diskSpace.isFull) this.#appender.roll();
      if (settings.cleanupDelete) await this.#logStart.applyRetention(options, () => this.#appender.roll());
      else this.#logStart.dropSegments();
      if (this.#writer.isFree && !diskSpace.isFull) await ifRoom(() => this.#saver.saveIndexes());
    });
  }

  /** Producers that have written nothing from `since` on may go on with any sequence. For a log that was put back to that end under its producers. */
  forgetSequences(since: number): void {
    this.#state.producers.forgetSequences(since);
  }

  // ---- checkpoints and the end

  saveForCheckpoint(): Promise<void> {
    return this.#lane.unlessWaiting(() => this.#saver.saveForCheckpoint());
  }

  /** The log is about to be closed or deleted: a change that waits for room, now or later, closes it as a crash would, and resolves. */
  stopWaiting(): void {
    this.#lane.stopWaiting();
  }

  /** Syncs, saves what the next start would else rebuild, and closes. Batches that find no room are dropped. */
  close(): Promise<void> {
    this.stopWaiting();
    return this.#lane.whileOpen(() => this.#closer.close());
  }

  /** Closes without saving: the folder is about to be moved away. */
  abandon(): Promise<void> {
    this.stopWaiting();
    const ended = this.#closer.abandon();
    return this.#lane.run(() => ended.then(() => this.#closer.stop()));
  }

  /** Plain data for tests, metrics and `DescribeLogDirs`. */
  inspect() {
    return { ...this.#state.inspect(), queuedBytes: this.#writer.queuedBytes };
  }

  #truncating(work: () => Promise<void>): Promise<void> {
    return this.#lane.whileOpen(async () => {
      this.#state.beginTruncation();
      await work();
      this.#state.finishTruncation();
      this.#services.checkpoints.changed(this);
    });
  }
}
