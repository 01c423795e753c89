/**
 * Handles corruption in an open log without truncating it. replication/repair/ decides when, and from which replica.
 *
 *   mark ──▶ locate ──▶ splice, or giveUp ──▶ replay ──▶ finish
 *
 * The asynchronous methods throw LogError "closed" if the log is closed or changes under them, "corrupt-batch" if they
 * have marked further corruption, and DiskFault "full".
 */
import { offset, type NodeId, type Offset, type Uuid } from "../../../platform/base/branded-id-types.js";
import { Semaphore } from "../../../platform/base/semaphore.js";
import { DiskFault, isExhausted } from "../../../platform/world/disk.js";
import { unlessExhausted } from "../../../platform/world/full-disk.js";
import type { LogAppender } from "../append/log-appender.js";
import type { LogCompaction } from "../compact/log-compaction.js";
import { PassEnded, type CompactionParts } from "../compact/types.js";
import type { LogStart } from "../delete/log-start.js";
import { findBatchIn } from "../read/find-batch.js";
import { nullIfCorrupt, type CorruptRange } from "../recover/corrupt-range.js";
import { loadSnapshot } from "../recover/rebuild-producers-and-transactions.js";
import type { Segment } from "../segment.js";
import { LogError } from "../types.js";
import { CorruptionMarks } from "./corruption-marks.js";
import type { ProducerHolder } from "./corruption-state.js";
import { saveDeletedProducers, type ProducerSource } from "./deleted-producers.js";
import { readDoubted } from "./doubted-batches.js";
import { findMissingEnds, findMissingFiles } from "./find-missing-files.js";
import { findRetriedBatch } from "./find-retried-batch.js";
import type { FoundCorruption } from "./locate-corruption.js";
import { needsReplay, replayRepaired } from "./replay-repaired.js";
import { salvage } from "./salvage.js";
import { SegmentRewrite } from "./segment-rewrite.js";
import { Splice, type BatchSource, type Spliced } from "./splice.js";

export interface LostRange extends CorruptRange {
  /** Whether the records are salvageable, because only header fields outside the checksum are corrupt. */
  readonly isKept: boolean;
}

export interface CorruptSegment {
  readonly base: number;
  readonly ranges: readonly CorruptRange[];
  /** Whether it has the log start offset, and its file is missing. */
  readonly isMissingOldest: boolean;
  /** A read error may be transient, so the segment is replaced only once other replicas supply all that it lacks. */
  readonly hasBadSector: boolean;
}

export type SpliceReport = Pick<Spliced, "fetched" | "fetchedBytes"> & { readonly isReadable: boolean };

const CLOSING_POLL_MS = 10;

export class LogRepair {
  /** Called when new corruption is marked, or a truncation leaves the producer state incomplete. */
  onCorrupt: () => void = () => undefined;
  /** Followers that wait for this leader's producer state to restart their logs, so their own never gets committed. */
  readonly restarting = new Set<NodeId>();
  readonly #marks: CorruptionMarks;
  /** Rewrites of a segment use the same temporary file names. */
  readonly #rewrites = new Semaphore(1);
  /** The log's end at the last call of `age`. */
  #agedEnd = 0;
  /** The end of the oldest files that recovery found missing, until the repair has finished. */
  #unscannedEnd: number | null;

  constructor(
    readonly parts: CompactionParts & { readonly appender: LogAppender; readonly logStart: LogStart },
    readonly compaction: LogCompaction,
    readonly topicId: Uuid,
  ) {
    this.#marks = new CorruptionMarks(parts);
    this.#unscannedEnd = this.missingOldestEnd;
  }

  /** The corrupt ranges that are not wholly below the log start offset. */
  get ranges(): readonly CorruptRange[] {
    const { corruption, start } = this.parts.state;
    return corruption.ranges.filter(({ next }) => next > start);
  }

  /** Whether there is anything to locate, replace or replay. */
  get isNeeded(): boolean {
    const { corruption, segments } = this.parts.state;
    const isUnreplayed = corruption.unreplayedFrom !== null || corruption.hasUnindexedMarkers;
    return this.#marks.segments.length > 0 || isUnreplayed || segments.some(needsReplay);
  }

  /** Whether another replica may supply the corrupt records. Whatever depends on them then fails retriably. */
  get isExpected(): boolean {
    return this.parts.state.corruption.mayBeRepaired;
  }

  set isExpected(isExpected: boolean) {
    this.parts.state.corruption.expectRepair(isExpected);
  }

  /** Whether the log has corruption that only refetching all later records can remove. */
  get mustRefetch(): boolean {
    return this.#marks.unlocated !== null;
  }

  /** The first corrupt offset that may be a torn write. Such a log must be repaired or truncated before it leads. */
  get tornFrom(): number | null {
    const { corruption, start } = this.parts.state;
    const torn = this.ranges.find(({ base }) => base >= (corruption.tornFrom ?? Infinity));
    return torn === undefined ? null : Math.max(torn.base, start);
  }

  /** Treats the ranges that begin below `to` as corruption of committed batches, which is never truncated. */
  ruleOutTornBelow(to: number): void {
    this.parts.state.corruption.ruleOutTornBelow(to);
  }

  /** If the file with the log start offset is missing, the end of its offsets. */
  get missingOldestEnd(): number | null {
    const { start } = this.parts.state;
    const { file, next, sealed } = this.#marks.segmentAt(start);
    return file.isMissing && sealed && this.intactFrom(start) >= next ? next : null;
  }

  /** The first offset at or after `from` that is not known to be corrupt. */
  intactFrom(from: number): number {
    return this.parts.state.corruption.ranges.reduce(
      (at, { base, next }) => (base <= at && at < next ? next : at),
      from,
    );
  }

  /**
   * Whether a leader epoch that is unknown may have begun in a range that recovery skipped, and that ends here. A
   * snapshot after missing files has their producers, but the epoch checkpoint may be lost or outdated.
   */
  mayHideEpoch(end: number): boolean {
    const isSkipped = this.lacksProducers || end <= (this.#unscannedEnd ?? -1);
    return isSkipped && this.ranges.some(({ next }) => next === end);
  }

  /** Whether the corrupt range at this offset has its full extent. */
  isLocated(at: number): boolean {
    return this.#marks.isLocated(at);
  }

  /** Whether only the leader epoch of the batch at this corrupt offset is in doubt, or a scan has yet to tell. */
  mayBeDoubted(at: number): boolean {
    return !this.isLocated(at) || this.#marks.doubtedAt(at) !== null;
  }

  /** The batch at this corrupt offset if only its leader epoch is in doubt, with an epoch that fits the log. */
  async readDoubted(at: number): Promise<Buffer | null> {
    if (!this.isLocated(at)) throw this.#obsolete(); // null would let the caller discard the batch
    const { state } = this.parts;
    const [range, segment] = [this.#marks.doubtedAt(at), this.#marks.segmentAt(at)];
    if (range === null) return null;
    const latest = this.mayHideEpoch(range.next) ? state.epochs.epochAt(this.intactFrom(at)) : null;
    const batch = await this.#obsoleting(segment, () => readDoubted(state, segment, range, latest));
    if (batch === null) this.#marks.forgetScan(segment);
    return batch;
  }

  /** From now on, the batch at this offset is not served. */
  mark(at: number, options?: { readonly isUnlocatable?: boolean }): void {
    if (!this.parts.state.closed && this.#marks.mark(at, options)) this.onCorrupt();
  }

  /** Has the transaction index of this offset's segment rebuilt. */
  markUnindexed(at: number): void {
    this.#marks.segmentAt(at).lacksAborted = true;
    this.parts.state.corruption.noteMarkers(true);
    this.onCorrupt();
  }

  /**
   * Called periodically. Batches from before the last call may have left the page cache, so reads verify their
   * checksums.
   */
  age(): void {
    const { state } = this.parts;
    state.expireChecksBelow(this.#agedEnd);
    this.#agedEnd = state.end;
  }

  /**
   * Discards leader epochs above the partition's current epoch. They can only come from a bit flip in a batch or in the
   * epoch checkpoint.
   * @returns the offset of the corrupt batch, or null if the batches are intact
   */
  dropEpochsAbove(newest: number): Offset | null {
    const { state } = this.parts;
    const wrong = state.epochs.entries.find(({ epoch }) => epoch > newest);
    if (wrong === undefined) return null;
    state.truncateEpochs(wrong.start);
    if (wrong.start >= state.writtenEnd) return null;
    const search = findBatchIn(state, this.#marks.segmentAt(wrong.start), wrong.start);
    const position = nullIfCorrupt(() => state.services.searches.now(search));
    if (position === null || position.epoch > newest || position.epoch < Math.max(0, state.epochs.last))
      return offset(wrong.start);
    state.beginEpoch(position.epoch, wrong.start);
    return null;
  }

  /** Marks segments whose file was removed, which reads do not notice while it is open, and startup does not check. */
  async checkFiles(): Promise<void> {
    const { state } = this.parts;
    try {
      for (const segment of await findMissingFiles(this.parts, this.topicId)) {
        await this.#closed(segment, this.#guard(segment));
        segment.file.close();
        this.mark(Math.max(segment.base, state.start));
      }
      for await (const at of findMissingEnds(state)) this.mark(at);
    } catch (error) {
      if (!(error instanceof LogError) && !isExhausted(error)) throw error;
    }
  }

  /** Makes the next startup find the marked corruption, unless the disk is full. */
  async saveMarks(): Promise<void> {
    await unlessExhausted(() => this.#marks.save());
  }

  /** Determines the extent of the marked corruption. @returns the corrupt segments, oldest first */
  async locate(): Promise<readonly CorruptSegment[]> {
    const { state } = this.parts;
    return (await this.#rewrites.run(() => this.#locateAll())).map(({ segment, found }) => ({
      base: segment.base,
      ranges: found.map(({ base, next }) => ({ base, next })),
      isMissingOldest: segment.file.isMissing && segment.base <= state.start,
      hasBadSector: segment.file.hasBadSector,
    }));
  }

  /** Replaces the corrupt batches of the segment at `base` with those that the source supplies, and reads them back. */
  splice(
    base: number,
    source: BatchSource,
    producers: ProducerSource = () => Promise.resolve("absent"),
    { dropsUnreadable = false } = {},
  ): Promise<SpliceReport> {
    return this.#rewrite(this.#marks.segmentAt(base), async (rewrite, found) => {
      const saveProducers = (at: number) => saveDeletedProducers(this.parts, at, producers, rewrite.check);
      const splice = new Splice(rewrite, source, saveProducers);
      const { segment, unfilled, ...fetched } = await splice.run(found, dropsUnreadable);
      const left = await this.#marks.scan(segment, this.#guard(segment));
      return { ...fetched, isReadable: left.reduce((sum, range) => sum + range.next - range.base, 0) <= unfilled };
    });
  }

  /** @returns the position of the first of these batches that the log has again from `from` on, or their length */
  findRetried(batches: Uint8Array, from: number): Promise<number> {
    return findRetriedBatch(this.parts.state, batches, from, (segment, scan) => this.#obsoleting(segment, scan));
  }

  /** Fully scans the segments with known corruption, and returns all their corrupt ranges. */
  async find(): Promise<readonly LostRange[]> {
    const { state } = this.parts;
    for (const segment of this.#marks.segments) this.#marks.forgetScan(segment);
    return (await this.#rewrites.run(() => this.#locateAll()))
      .flatMap(({ found }) => found)
      .filter(({ base, next }) => next > Math.max(base, state.start))
      .map(({ base, next, keptAt }) => ({ base: Math.max(base, state.start), next, isKept: keptAt !== null }));
  }

  /** Durably discards the corrupt records that `find` reports (salvage.ts). */
  async giveUp(): Promise<void> {
    for (const { segment } of await this.#rewrites.run(() => this.#locateAll()))
      await this.#rewrite(segment, async (rewrite, found) => {
        const fresh = await salvage(rewrite, found);
        await this.#marks.scan(fresh, this.#guard(fresh));
      });
  }

  /**
   * Starts the log after missing files, without saving that offset. If the only replica's files are restored, the next
   * startup then keeps them.
   */
  skipUnsaved(to: number): void {
    const { state, logStart } = this.parts;
    state.raiseStart(to);
    state.markStartDurable(to);
    logStart.dropSegments();
  }

  /** Whether the producer state is incomplete until the replay. */
  get lacksProducers(): boolean {
    return this.parts.state.corruption.unreplayedFrom !== null;
  }

  /** Those whose producer state the replay waits for. */
  get awaited(): readonly ProducerHolder[] {
    return this.parts.state.corruption.awaited;
  }

  set awaited(holders: readonly ProducerHolder[]) {
    this.parts.state.corruption.awaitProducers(holders);
  }

  /** Whether nothing may be deleted. A replica that is away has no producer state for a start beyond its log end. */
  get holdsStart(): boolean {
    return this.awaited.length > 0;
  }

  /** Saves the snapshot that replaces the deleted batches of a corrupt range. @returns false if it is awaited */
  async prepareToFill({ base, next }: CorruptRange, source: ProducerSource): Promise<boolean> {
    if (!this.lacksProducers) return true;
    const at = Math.min(next, this.parts.state.start);
    return await saveDeletedProducers(this.parts, at, source, this.#guard(this.#marks.segmentAt(base)));
  }

  /**
   * Saves a snapshot for the replay to begin with, if batches were deleted and there is none. It must follow the
   * deleted segments that are still in the log, because their corrupt batches are not replaced.
   * @returns false if it is awaited
   */
  async restoreSnapshot(source: ProducerSource): Promise<boolean> {
    const { state, services, files } = this.parts;
    const [first] = state.segments;
    const from = state.segments.find(({ next }) => next > state.start)?.base ?? state.end;
    if (first === undefined || from === 0 || !this.lacksProducers) return true;
    const check = this.#guard(first);
    const usable = files.snapshots.filter((at) => at >= from && at <= state.end);
    const snapshot = await loadSnapshot(services, files.directory, usable, services.world.clock.wallMs());
    return snapshot !== null || (await saveDeletedProducers(this.parts, from, source, check));
  }

  /** Whether only the replay remains. */
  get isReplayDue(): boolean {
    return this.#marks.segments.length === 0 && this.isNeeded;
  }

  /**
   * The caller must ensure that no fetched batches are appended meanwhile.
   * @param start the log start offset before `restoreSnapshot`. If it has moved, that snapshot may be deleted.
   */
  replay(start = this.parts.state.start): Promise<void> {
    const replay = async () => {
      if (this.isReplayDue && this.parts.state.start === start) await replayRepaired(this.parts, this.#guard(null));
    };
    return this.#marking(this.parts.taskQueue.run(replay));
  }

  /** Lets the next startup trust the log again, unless a repair is still needed. */
  finish(): Promise<void> {
    if (!this.isNeeded) this.#unscannedEnd = null;
    if (!this.lacksProducers) this.restarting.clear();
    return this.#marks.clear(() => !this.isNeeded);
  }

  async #locateAll(): Promise<readonly { segment: Segment; found: readonly FoundCorruption[] }[]> {
    const located = new Map<Segment, readonly FoundCorruption[]>();
    // A scan can mark the following segment.
    for (let segment; (segment = this.#marks.segments.find((one) => !located.has(one))) !== undefined;)
      located.set(segment, await this.#obsoleting(segment, (check) => this.#marks.locate(segment, check)));
    return Array.from(located, ([segment, found]) => ({ segment, found })).filter(({ found }) => found.length > 0);
  }

  #rewrite<T>(segment: Segment, use: (rewrite: SegmentRewrite, found: readonly FoundCorruption[]) => Promise<T>) {
    const work = async (check: () => void) => {
      await this.#marks.save();
      await this.compaction.idle; // a pass that began before the mark may still replace the segment
      await this.#closed(segment, check);
      const found = await this.#marks.locate(segment, check);
      if (found.length === 0) throw this.#obsolete();
      const rewrite = new SegmentRewrite(this.parts, segment, check);
      return use(rewrite, found).finally(() => rewrite.close());
    };
    return this.#rewrites.run(() => this.#marking(this.#obsoleting(segment, work)));
  }

  /** Rolls the segment if necessary, and waits until it is synced and indexed. */
  async #closed(segment: Segment, check: () => void): Promise<void> {
    const { state, services, writer, taskQueue, appender } = this.parts;
    for (;;) {
      check();
      if (segment === state.active && segment.base === state.end) throw this.#obsolete(); // the log was emptied
      if (segment.sealed && segment.indexed && segment.next <= state.durableEnd && segment !== writer.writing) return;
      if (services.diskSpace.isFull) throw new DiskFault("full", segment.file.path, "no space to close the segment");
      await taskQueue.unlessWaiting(() => Promise.resolve(segment === state.active ? appender.roll() : undefined));
      if (!state.closed) writer.requestSync();
      await services.world.clock.sleep(CLOSING_POLL_MS);
    }
  }

  /** Returns a function that throws once the log is closing or truncated, or the segment has left it. */
  #guard(segment: Segment | null): () => void {
    const { state, services } = this.parts;
    const { cuts } = state;
    let layout = -1;
    return () => {
      if (state.closed || state.cuts !== cuts || !services.mayWait()) throw this.#obsolete();
      if (layout !== state.layout && segment !== null && !state.segments.includes(segment)) throw this.#obsolete();
      layout = state.layout;
    };
  }

  /** Runs work on a segment's files, which are closed or removed if the segment leaves the log meanwhile. */
  async #obsoleting<T>(segment: Segment, work: (check: () => void) => Promise<T>): Promise<T> {
    const check = this.#guard(segment);
    try {
      return await work(check);
    } catch (error) {
      if (error instanceof PassEnded) throw new DiskFault("full", segment.file.path, error.message);
      if (error instanceof DiskFault && (error.code === "closed" || error.code === "missing")) check();
      throw error;
    }
  }

  async #marking<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (error) {
      if (error instanceof LogError && error.code === "corrupt-batch" && error.at !== undefined) this.mark(error.at);
      throw error;
    }
  }

  #obsolete(): LogError {
    return new LogError("closed", `${this.parts.state.key} was truncated, moved or closed during its repair`);
  }
}
