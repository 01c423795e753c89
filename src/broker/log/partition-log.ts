/**
 * The log of one partition on one disk, and the entry point to `log/`. It is independent of replication and requests.
 *
 *   appendAsLeader, appendAsFollower ──▶ write queue ──▶ segment file or buffer ──▶ fdatasync of segment or journal
 *                                        end             writtenEnd                 durableEnd
 *
 * A batch gets its offsets when it is accepted, and becomes readable once it is written, so durableEnd <= writtenEnd <=
 * end. Batches that arrive during a sync share the next one (group commit).
 *
 *   append/      the write path
 *   read/        read plans, indexes and timestamp searches
 *   delete/      truncation, the log start offset and retention
 *   recover/     log recovery at startup
 *   repair/      corrupt ranges of an open log
 *   producers/   idempotence and transactions
 *   files/       file names, the file pool, and files derived from segments
 *   journal/     the write-ahead log, which syncs the small writes of many logs together
 *   compact/     log compaction
 *   directory/   one `log.dirs` entry: its lock, meta.properties, checkpoints and logs
 *
 * These components share one `LogState`. No call fails because the disk is full: batches stay queued, and truncations
 * wait (log-task-queue.ts).
 */
import { assert } from "../../platform/base/assert.js";
import { epoch as epochOf, offset, type Epoch, type Offset, type Uuid } from "../../platform/base/branded-id-types.js";
import { unlinkDurably } from "../../platform/world/atomic-file.js";
import { LogCompaction } from "./compact/log-compaction.js";
import type { SegmentFacts } from "./delete/retention.js";
import { Truncation } from "./delete/truncation.js";
import type { DirectoryServices } from "./directory/directory-services.js";
import type { CheckpointedLog } from "./directory/checkpoints.js";
import type { DiskSpaceState } from "./directory/free-space-levels.js";
import { LOST, partitionDirName } from "./files/file-names.js";
import { inspectLog } from "./inspect-log.js";
import type { LogState } from "./log-state.js";
import type { Pacer } from "./pace/background-io-pacer.js";
import { readNow } from "./read/pooled-buffer-reads.js";
import type { PlanOptions } from "./read/locate-batches-to-read.js";
import { ReadPlanner } from "./read/read-planner.js";
import { TimestampSearch } from "./read/timestamp-search.js";
import { createLogParts, type LogParts } from "./log-parts.js";
import { maintainLog, type MaintenanceOptions } from "./maintain-log.js";
import { LogProducers } from "./producers/log-producers.js";
import { hasProducersAt } from "./producers/producers-at.js";
import { LogRepair } from "./repair/log-repair.js";
import type { RecoveredLog } from "./recover/recovered-log.js";
import { completePointAt, resumePointAt, type ResumeOptions, type ResumePoint } from "./resume-point.js";
import type { Segment } from "./segment.js";
import type { AppendResult, FollowerAppend, LeaderAppend, LentBytes, LogSettings, ReadPlan } from "./types.js";
import type { RecoveryReport, TieredRange, TransactionEnd } from "./types.js";

export * from "./types.js";

export interface PartitionLogOptions {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: Uuid;
  readonly settings: LogSettings;
  readonly directory: string;
}

export class PartitionLog implements CheckpointedLog {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: Uuid;
  /** `<topic>-<partition>` */
  readonly key: string;
  /** What recovery found when this process opened the log. */
  readonly recovery: RecoveryReport;
  readonly compaction: LogCompaction;
  readonly repair: LogRepair;
  readonly producers: LogProducers;
  readonly timestamps: TimestampSearch;
  /** Internal to log/, which a lint rule enforces. */
  readonly parts: LogParts;
  readonly #state: LogState;
  readonly #truncation: Truncation;
  readonly #planner: ReadPlanner;
  #hasLostMarker: boolean;

  constructor(shared: DirectoryServices, options: PartitionLogOptions, recovered: RecoveredLog) {
    this.topic = options.topic;
    this.partition = options.partition;
    this.topicId = options.topicId;
    this.key = partitionDirName(options.topic, options.partition);
    this.recovery = recovered.report;
    this.#hasLostMarker = recovered.report.lostBelowDurable;
    this.parts = createLogParts(shared, this, options, recovered);
    const { services, state, files, writer, logStart, taskQueue, checks } = this.parts;
    this.#state = state;
    this.#truncation = new Truncation(services, state, files, writer, logStart, taskQueue, (at) =>
      this.repair.mark(at),
    );
    this.#planner = new ReadPlanner(state, checks);
    this.producers = new LogProducers(services, state);
    this.timestamps = new TimestampSearch(checks);
    this.compaction = new LogCompaction(this.parts);
    this.repair = new LogRepair(this.parts, this.compaction, this.topicId);
  }

  get space(): DiskSpaceState {
    return this.parts.services.diskSpace;
  }

  /** Paces background I/O in the log's current log directory. */
  get pacer(): Pacer {
    return this.parts.services.pacer;
  }

  // These getters cast without validation: the offsets come from validated batches, and are read dozens of times per
  // record.

  /** The log start offset that clients see. It differs from `start` only in a tiered log. */
  get visibleStart(): Offset {
    const { start, tiered } = this.#state;
    if (tiered === null) return start as Offset;
    return (tiered.start < tiered.end ? tiered.start : Math.max(tiered.start, start)) as Offset;
  }

  /** The first offset on this disk. */
  get start(): Offset {
    return this.#state.start as Offset;
  }

  /** The log start offset that has been persisted and survives a crash. */
  get durableStart(): Offset {
    return this.#state.durableStart as Offset;
  }

  /** The log end offset: the next offset to assign. */
  get end(): Offset {
    return this.#state.end as Offset;
  }

  /** Records below this offset can be read. */
  get writtenEnd(): Offset {
    return this.#state.writtenEnd as Offset;
  }

  /** Records below this offset survive a process crash, though not necessarily a power loss. */
  get keptEnd(): Offset {
    return this.parts.writer.writing.file.heldBytes > 0 ? this.durableEnd : this.writtenEnd;
  }

  /** Records below this offset are synced to disk. */
  get durableEnd(): Offset {
    return this.#state.durableEnd as Offset;
  }

  /** The latest leader epoch, even if it has no batches yet; -1 if there is none. */
  get lastEpoch(): Epoch {
    return epochOf(this.#state.epochs.last);
  }

  get leaderEpochs(): readonly { readonly epoch: number; readonly start: number }[] {
    return this.#state.epochs.entries;
  }

  /** The end offset and last epoch of the log up to its first corrupt range. A follower fetches from this offset. */
  get intact(): { readonly end: Offset; readonly lastEpoch: Epoch } {
    const { end, lastEpoch } = this.#state.intact;
    return { end: offset(end), lastEpoch: epochOf(lastEpoch) };
  }

  /** Compaction may have left gaps below this offset. */
  get compactedTo(): number {
    return this.#state.compactedTo;
  }

  /** Counts truncations and moves, after which an offset may refer to other records. */
  get cuts(): number {
    return this.#state.cuts;
  }

  get isCorrupt(): boolean {
    return this.#state.corruption.ranges.length > 0;
  }

  /** The total size of all segments. */
  get bytes(): number {
    return this.#state.bytes;
  }

  /**
   * Whether a slow or hung disk has filled the write queue, so that senders must wait. `onProgress` reports changes.
   */
  get isWriteQueueFull(): boolean {
    return this.parts.writer.isQueueFull;
  }

  /** The bytes that were accepted but are still in the write queue. */
  get queuedBytes(): number {
    return this.parts.writer.queuedBytes;
  }

  get isClosed(): boolean {
    return this.#state.closed;
  }

  get fileDeleteDelayMs(): number {
    return this.#state.settings.fileDeleteDelayMs;
  }

  // ---- appends

  /**
   * Appends one validated batch (records/validate-produced-batch.ts): checks the producer's sequence, sets the base
   * offset and leader epoch in `batch` in place, and queues it. The caller must not modify `batch` until it is written
   * (`onProgress`). A rejected batch is not written.
   */
  appendAsLeader(batch: Uint8Array, options: LeaderAppend): AppendResult {
    return this.parts.appender.appendAsLeader(batch, options);
  }

  /**
   * Appends batches fetched from the leader. Verifies their framing, their checksums, and that offsets increase from
   * `end`, allowing for compaction gaps. An incomplete last batch is ignored, as are batches with a leader epoch above
   * `fetchEpoch` (KAFKA-18723). Producer state is updated without sequence checks.
   * @returns the new log end offset
   * @throws LogError "corrupt-batch", "not-contiguous"
   */
  appendAsFollower(batches: Uint8Array, options: FollowerAppend): Offset {
    return this.parts.appender.appendAsFollower(batches, options);
  }

  /** Appends a transaction marker, even if no transaction is open, because the coordinator may repeat a marker. */
  appendEnd(end: TransactionEnd, options: Pick<LeaderAppend, "epoch" | "nowMs">): AppendResult {
    return this.parts.appender.appendEnd(end, options);
  }

  /**
   * Records that `epoch` begins at `end`, durably before the first append in it is acknowledged (KAFKA-7415). Called by
   * a new leader.
   */
  beginEpoch(epoch: Epoch): void {
    this.parts.appender.beginEpoch(epoch);
  }

  /** Requests a sync of all accepted batches. `onProgress` reports its completion. Concurrent requests are merged. */
  requestSync(): void {
    if (!this.#state.closed) this.parts.writer.requestSync();
  }

  /**
   * Registers the owning replica as the only listener. It is called at most once per tick, after `writtenEnd`,
   * `durableEnd` or `start` changes.
   */
  onProgress(listener: () => void): void {
    this.parts.writer.onProgress(listener);
  }

  // ---- reads

  /**
   * Plans a read of whole batches, starting with the batch that contains `from`. The ranges are contiguous, ascending
   * and below `upTo`. Execute the plan synchronously, or through `read`, which keeps the segment alive.
   * @throws LogError "offset-out-of-range", or "corrupt-batch" if `from` is in a corrupt range
   */
  plan(from: Offset, options: PlanOptions): ReadPlan {
    this.#state.checkOpen();
    return this.#planner.plan(from, options);
  }

  /**
   * Reads synchronously from memory or the page cache into pooled buffers. Call `release` after sending the bytes.
   * @throws LogError "corrupt-batch"
   */
  readNow(plan: ReadPlan): LentBytes {
    return readNow(plan, this.parts.services.buffers);
  }

  /** Reads through the thread pool, for segments that may be cold. @throws LogError "corrupt-batch" */
  read(plan: ReadPlan): Promise<LentBytes> {
    return this.#planner.read(plan);
  }

  /** Durably records that the batch at `at` is corrupt. The next startup checks every batch. */
  markCorrupt(at: Offset, options?: { readonly isUnlocatable?: boolean }): Promise<void> {
    this.repair.mark(at, options);
    return this.repair.saveMarks();
  }

  /** End offset of the largest epoch <= `epoch` (KIP-101, KIP-279); epoch -1 and offset -1 where unknown. */
  endOfEpoch(epoch: Epoch): { readonly epoch: number; readonly end: number } {
    return this.#state.epochs.endOf(epoch, this.#state.end);
  }

  /** The leader epoch of the record at `at`; -1 if unknown. */
  epochAt(at: Offset): number {
    return this.#state.epochs.epochAt(at);
  }

  // ---- truncation and retention

  /**
   * Durably removes all records from `to` on, where a follower diverges from its leader, or fetches a corrupt
   * part again.
   */
  truncateTo(to: Offset, mayCopyAgain = () => true): Promise<void> {
    return this.#truncating(() => this.#truncation.truncateTo(to, mayCopyAgain));
  }

  /** Like `truncateTo`, but quarantines the batches after the torn write, which no other replica is known to have. */
  truncateTorn(to: Offset): Promise<void> {
    assert(to === this.repair.tornFrom, "a torn write is truncated at its first hole");
    return this.#truncating(() => this.#truncation.truncateTo(to, () => true, true));
  }

  /** Empties the log and starts it again at `start`, without producer state. `restartAt` keeps that state. */
  resetTo(start: Offset): Promise<void> {
    return this.#truncating(() => this.#truncation.resetTo(start));
  }

  /**
   * Advances the log start offset for DeleteRecords or the leader's retention, and deletes the segments entirely below
   * it. On a full disk, `durableStart` may follow later.
   * @param isWanted checked right before the log start offset changes
   */
  raiseStart(to: Offset, isWanted?: () => boolean): Promise<void> {
    return this.parts.taskQueue.run(() => this.parts.logStart.raise(to, () => this.parts.appender.roll(), isWanted));
  }

  /** Oldest first; the last is the active one. */
  get segments(): readonly Readonly<
    Pick<Segment, "base" | "next" | "bytes" | "firstAppendMs" | "lastAppendMs" | "indexed">
  >[] {
    return this.#state.segments;
  }

  /** Rolls the active segment, so that it can be deleted. */
  closeSegment(): Promise<void> {
    return this.parts.taskQueue.unlessWaiting(() => this.parts.logStart.closeSegment(() => this.parts.appender.roll()));
  }

  /** Like `dropLocal`, but also deletes the segment files before it resolves. */
  deleteBelow(to: Offset): Promise<void> {
    const isSameTier = this.watchTier();
    return this.parts.taskQueue.unlessWaiting(() => this.parts.logStart.deleteBelow(to, isSameTier));
  }

  /** Applies new settings to subsequent operations. */
  configure(settings: LogSettings): void {
    this.#state.configure(settings);
  }

  maintain(options: MaintenanceOptions): Promise<void> {
    return maintainLog(this.parts, this.repair, options);
  }

  // ---- tiered storage

  /** `maintain` applies no retention to a tiered log, because it does not know the segments in the bucket. */
  setTiered(range: TieredRange | null, prefix = ""): void {
    this.#state.setTiered(range);
    this.parts.logStart.tierPrefix = range === null ? null : prefix;
  }

  /**
   * A deletion waits for the disk, and what it may delete depends on whether the log is tiered.
   * @returns a function that tells whether the log still has its current tier, or still has none
   */
  watchTier(): () => boolean {
    return this.parts.logStart.watchTier();
  }

  /** The segments, with the timestamps that `maintain` has verified. */
  retentionFacts(): readonly SegmentFacts[] {
    return this.parts.logStart.retentionFacts();
  }

  /** Like `raiseStart`, but skipped if the log is closed or waits for disk space, or if tiering is switched first. */
  dropLocal(to: number): Promise<void> {
    const isSameTier = this.watchTier();
    return this.parts.taskQueue.unlessWaiting(() =>
      this.parts.logStart.raise(to, undefined, isSameTier).then(() => this.parts.logStart.dropSegments()),
    );
  }

  /**
   * The state that replaces the records below `at`. May read a whole segment.
   * @throws AwaitsRepair if it is incomplete and may still be repaired, LogError "closed"
   */
  resumePoint(at: number, options?: ResumeOptions): Promise<ResumePoint> {
    const isIncomplete =
      !hasProducersAt(this.#state, at) && (this.repair.isExpected || options?.mustBeComplete === true);
    return (isIncomplete ? completePointAt : resumePointAt)(this.#state, this.parts.files, at, options);
  }

  /** Empties the log, and continues with another replica's state. */
  restartAt(point: ResumePoint): Promise<void> {
    return this.#truncating(() => this.#truncation.restartAt(point));
  }

  // ---- checkpoints and closing

  /**
   * Called when the replica leads or follows. The metadata has its loss by then, so the next startup must not report it
   * again. Corrupt ranges that remain are found and reported regardless.
   */
  forgetLoss(): void {
    if (!this.#hasLostMarker) return;
    this.#hasLostMarker = false;
    const { services, files, taskQueue } = this.parts;
    const removal = taskQueue.whileOpen(async () => {
      if (!this.isClosed) await unlinkDurably(services.disk, files.path(LOST));
    });
    services.world.own(removal, "removing the record of a loss");
  }

  saveForCheckpoint(): Promise<void> {
    return this.parts.taskQueue.unlessWaiting(() => this.parts.saver.saveForCheckpoint());
  }

  /**
   * Prepares for closing or deletion. From now on, an operation that has to wait for disk space resolves instead, and
   * closes the log as a crash would.
   */
  stopWaiting(): void {
    this.parts.taskQueue.stopWaiting();
  }

  /** Syncs the log, saves its derived files, and closes it. On a full disk, unwritten batches are dropped. */
  close(): Promise<void> {
    this.stopWaiting();
    return this.parts.taskQueue.whileOpen(() => this.parts.closer.close());
  }

  /** Closes the log without saving, because its directory is about to be renamed. */
  abandon(): Promise<void> {
    this.stopWaiting();
    const ended = this.parts.closer.abandon();
    ended.catch(() => undefined); // it may fail before the serial queue awaits it
    return this.parts.taskQueue.run(() => ended.then(() => this.parts.closer.stop()));
  }

  inspect() {
    return { ...inspectLog(this.#state), queuedBytes: this.parts.writer.queuedBytes };
  }

  #truncating(work: () => Promise<void>): Promise<void> {
    return this.parts.taskQueue.whileOpen(async () => {
      this.#state.beginTruncation();
      await work();
      this.#state.finishTruncation();
      this.parts.services.checkpoints.changed(this);
      if (this.repair.lacksProducers) this.repair.onCorrupt();
    });
  }
}
