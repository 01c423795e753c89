/**
 * Deletes from the start of a log. DeleteRecords and retention advance the log start offset, and segments entirely
 * below it are removed. The new offset is durable before it is acknowledged, because deleted records must not reappear.
 *
 * If the disk is too full to save the offset, the segments are removed first to free space. A marker then tells
 * recovery that they were deleted, not lost (start-marker.ts).
 */
import type { Timer } from "../../../platform/world/clock.js";
import { expiryOf } from "../../../platform/world/expiry-clocks.js";
import { FULL_RETRY_MS, unlessExhausted } from "../../../platform/world/full-disk.js";
import type { LogWriter } from "../append/log-writer.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import type { DerivedFiles } from "../files/derived-files.js";
import { parsePartitionDirName, segmentName } from "../files/file-names.js";
import type { LogTaskQueue } from "../log-task-queue.js";
import type { LogState } from "../log-state.js";
import { LogError } from "../types.js";
import { persistSnapshot } from "../recover/repair-snapshot.js";
import type { Segment } from "../segment.js";
import { deletions, expiredSegments, type SegmentFacts } from "./retention.js";
import { moveStartMarker, startMarkerName } from "./start-marker.js";
import { checkSegmentEndOnce } from "../read/segment-end.js";
import type { IndexVerifier } from "../read/index-verifier.js";

/** Retention drops this many segments in one turn of the event loop. */
const ROUND_SEGMENTS_MAX = 1000;

export class LogStart {
  /** The prefix of the log's objects, which is new each time that tiering is enabled. Null for an untiered log. */
  tierPrefix: string | null = null;
  /** Segments that were removed from the log but are still on disk. */
  readonly #dropped = new Set<Segment>();
  /** Removals run one at a time, the oldest segment first, so that a crash leaves no hole. */
  #removing: Promise<void> = Promise.resolve();
  #retry: Timer | null = null;

  constructor(
    readonly services: DirectoryServices,
    readonly state: LogState,
    readonly files: DerivedFiles,
    readonly writer: LogWriter,
    readonly taskQueue: LogTaskQueue,
    /** The offset of the start marker, if there is one. Changed only in the `#removing` queue. */
    private marker: number | null = null,
  ) {}

  /**
   * Durably advances the log start offset. If the disk stays full, it resolves early and `durableStart` follows later.
   * A tiered log may then advance less far.
   * @param roll seals the active segment; needed if `to` may be the end of that segment
   * @param isWanted checked again right before the log start offset changes
   */
  async raise(to: number, roll?: () => void, isWanted = () => true): Promise<void> {
    if (to <= this.state.start) return;
    if (to > this.state.end)
      throw new LogError(
        "offset-out-of-range",
        `the log start offset cannot exceed the log end offset ${this.state.end}`,
        to,
      );
    const isUploaded = to > (this.state.tiered?.start ?? Infinity);
    if (!isUploaded && this.state.producers.size > 0) await unlessExhausted(() => this.#saveProducersBelow(to, roll));
    const start = isUploaded ? await this.#saveStateBelow(to) : to;
    if (start <= this.state.start || !isWanted() || (await unlessExhausted(() => this.#raise(start)))) return;
    this.dropSegments();
    await this.removeDropped();
    await this.#saveAgain();
  }

  watchTier(): () => boolean {
    const { tierPrefix } = this;
    return () => this.tierPrefix === tierPrefix;
  }

  /**
   * A producer may still retry a deleted batch, which only the snapshot of the first remaining segment remembers.
   * Recovery deletes the earlier segments once the start is saved, so a roll at `to` must not come later.
   * @throws DiskFault "full"
   */
  async #saveProducersBelow(to: number, roll?: () => void): Promise<void> {
    const { state, writer } = this;
    if (to === state.end && state.active.bytes > 0 && !this.services.diskSpace.isFull) roll?.();
    if (writer.writing !== state.active && writer.writing.next <= to) await writer.settle();
    await persistSnapshot(state, this.files, to);
  }

  /**
   * Deleted records remain readable in the bucket, but recovery can no longer find their leader epochs and producers.
   * @returns how far local records may be deleted, which is below `to` if that state cannot be written
   */
  async #saveStateBelow(to: number): Promise<number> {
    const { services, state, files } = this;
    const hasEpochs = await unlessExhausted(() => files.saveEpochs(state));
    // The epoch checkpoint always covers the batches below the recovery point.
    const covered = hasEpochs ? to : (services.checkpoints.recoveryPoint(state.key) ?? 0);
    const start = covered >= to ? to : (state.segments.findLast(({ base }) => base <= covered)?.base ?? 0);
    const isSaved = start > state.start && (await unlessExhausted(() => persistSnapshot(state, files, start)));
    return Math.max(isSaved ? start : 0, Math.min(to, state.tiered?.start ?? to));
  }

  async #saveAgain(): Promise<void> {
    const { state } = this;
    if (state.durableStart < state.start && !(await unlessExhausted(() => this.#raise(state.start)))) this.#saveLater();
  }

  #saveLater(): void {
    const { world } = this.services;
    this.#retry?.cancel();
    this.#retry = world.clock.after(FULL_RETRY_MS, () => {
      const again = async () => (this.state.closed ? undefined : this.#saveAgain());
      world.own(this.taskQueue.run(again), "saving the start of a log");
    });
  }

  async #raise(to: number): Promise<void> {
    this.state.raiseStart(to);
    this.writer.notify();
    await this.services.checkpoints.saveLogStart(this.state.key, to);
    this.state.markStartDurable(to);
    this.writer.notify();
    this.dropSegments();
    if (this.marker !== null) await this.removeMarker();
  }

  /** Call once the checkpoint has the log start offset. A marker would override a reset to a lower offset. */
  removeMarker(): Promise<void> {
    return (this.#removing = this.#removing.then(async () => {
      if (this.marker === null || this.state.abandoned) return;
      await this.services.disk.unlink(this.files.path(startMarkerName(this.marker)));
      this.marker = null;
    }));
  }

  /**
   * Removes segments that are entirely below the log start offset. Their files are kept for `file.delete.delay.ms`, for
   * reads in progress.
   */
  dropSegments(): void {
    const { segments, start } = this.state;
    const stays = (segment: Segment, i: number) =>
      (segments[i + 1]?.base ?? Infinity) > start ||
      segment.written < segment.bytes ||
      !segment.indexed ||
      segment === this.writer.writing;
    const gone = this.state.dropOldest(segments.findIndex(stays)); // the newest segment always stays
    if (gone.length === 0) return;
    for (const segment of gone) {
      this.services.indexes.forget(segment);
      this.#dropped.add(segment);
    }
    this.services.removeLater(() => this.#removePaced(gone), this.state.settings.fileDeleteDelayMs);
  }

  async closeSegment(roll: () => void): Promise<void> {
    if (this.state.active.bytes === 0) return;
    roll();
    await unlessExhausted(() => this.writer.settle());
  }

  async deleteBelow(to: number, isWanted?: () => boolean): Promise<void> {
    await this.raise(Math.min(to, this.state.end), undefined, isWanted);
    this.dropSegments();
    await this.removeDropped();
  }

  /** Deletes the files of dropped segments immediately, without waiting for `file.delete.delay.ms`. */
  removeDropped(): Promise<void> {
    return this.#remove([...this.#dropped]);
  }

  /** Pauses for pacing outside the `#removing` queue, so that pacing never delays a truncation or a move. */
  async #removePaced(gone: readonly Segment[]): Promise<void> {
    for (const segment of gone) {
      if (!this.services.pacer.isPacing) break;
      await this.services.reclaimer.ready();
      await this.#remove(this.#droppedThrough(segment));
    }
    await this.#remove(this.#droppedThrough(gone.at(-1)));
  }

  /** Returns the dropped segments through `last`, including older ones whose own removal is still pending. */
  #droppedThrough(last: Segment | undefined): readonly Segment[] {
    const segments: Segment[] = [];
    if (last === undefined || !this.#dropped.has(last)) return segments;
    for (const segment of this.#dropped) {
      segments.push(segment);
      if (segment === last) break;
    }
    return segments;
  }

  #remove(gone: readonly Segment[]): Promise<void> {
    return (this.#removing = this.#removing.then(() => this.#removeNow(gone)));
  }

  /**
   * Deletes segment files, unless this log no longer owns them: the directory may now belong to another log, or a reset
   * may have created a new segment with the same name.
   */
  async #removeNow(gone: readonly Segment[]): Promise<void> {
    let removedEnd = 0;
    for (const segment of gone) {
      if (!this.#dropped.delete(segment)) continue;
      removedEnd = segment.next;
      segment.file.retire();
      this.state.untrackFile(segment.file);
      if (!this.#isCovered(segment)) await this.#markStart(segment);
      if (this.state.abandoned) continue;
      // An operator may have restored a missing file meanwhile. An empty one is left from a repair by 0.6.0.
      if (segment.file.isMissing && !(await this.#isEmptyFile(segment))) continue;
      await this.services.reclaimer.remove(segment.file.path, () => this.files.removeSegment(segment.base));
      // If a crash restored this segment but not its successor, the log would have a gap.
      if (!this.#isCovered(segment) && !this.state.abandoned) await this.#syncDirectory();
    }
    // Later snapshots stay: if the saved log start is lost, recovery begins with the oldest segment on disk.
    if (removedEnd > 0 && !this.state.abandoned) await this.files.removeSnapshots((at) => at < removedEnd);
  }

  async #isEmptyFile({ base }: Segment): Promise<boolean> {
    const wanted = segmentName(base, "log");
    const [entry] = await this.services.disk.list(this.files.directory, (name) => name === wanted);
    return entry?.bytes === 0 && !this.state.abandoned;
  }

  /** Whether recovery would know that the segment was deleted. */
  #isCovered({ next }: Segment): boolean {
    return next <= Math.max(this.state.durableStart, this.marker ?? 0);
  }

  /** Durably marks all dropped segments as deleted. If that fails, freeing disk space takes priority. */
  async #markStart({ base, next }: Segment): Promise<void> {
    const { services, state, files } = this;
    const to = state.segments[0]?.base ?? next;
    if (state.abandoned || !(await moveStartMarker(services.disk, files.directory, { from: this.marker, to, base })))
      return;
    this.marker = to;
    await this.#syncDirectory();
  }

  async #syncDirectory(): Promise<void> {
    await this.services.disk.syncDirectory(this.files.directory).catch((error: unknown) => {
      if (!this.state.abandoned) throw error; // an abandoned log's directory may have been renamed
    });
  }

  /**
   * Verifies the timestamps of the oldest segments, up to the first that has not expired: `applyRetention` ignores
   * unverified ones. This may read whole segments, so it runs outside the log's serial queue.
   * @returns false if the log was truncated meanwhile, which makes the caller's high watermark stale
   */
  async verifyExpired(checks: IndexVerifier, nowMs: number, onCorrupt: (at: number) => void): Promise<boolean> {
    const { state, services } = this;
    const { cuts } = state;
    const { cleanupDelete, retentionMs } = state.settings;
    if (!cleanupDelete || retentionMs < 0) return true;
    const slice = services.world.slices.task("retention");
    for (const segment of [...state.segments]) {
      if (segment.max === undefined) await checks.loadMax(segment);
      const ageMs = nowMs - segment.timeMs(segment.max ?? null, expiryOf(services.world));
      if (ageMs <= retentionMs || !services.mayWait()) break;
      // Files with newer records may be missing after it, and deleting it would move the log start past them.
      if (segment.maxCheck !== "complete") await this.#checkEnd(segment, onCorrupt);
      // The index alone must not delete records that have been stored for less than retention.ms.
      await checks.verifyMax(segment, nowMs - segment.lastAppendMs <= retentionMs ? "every-batch" : "complete");
      if (slice.isOver()) await slice.next();
    }
    return state.cuts === cuts;
  }

  async #checkEnd(segment: Segment, onCorrupt: (at: number) => void): Promise<void> {
    const { state } = this;
    try {
      await state.search(async (run) => state.segments.includes(segment) && run(checkSegmentEndOnce(state, segment)));
    } catch (error) {
      if (!(error instanceof LogError)) throw error;
      if (error.code === "corrupt-batch") onCorrupt(error.at ?? segment.base);
    }
  }

  retentionFacts(): readonly SegmentFacts[] {
    const { settings, segments, corruption } = this.state;
    const { retentionMs } = settings;
    const expiry = expiryOf(this.services.world);
    const timeOf = (segment: Segment, following = segment) => {
      if (segment.max === undefined || segment.maxCheck === "partial") return -1;
      // The timestamps of corrupt or missing records are unknown, but the following segment was written after them.
      const isCorrupt = corruption.ranges.some(({ base, next }) => base < segment.next && next > segment.base);
      return Math.max(segment.timeMs(segment.max, expiry), isCorrupt ? following.lastAppendMs : -1);
    };
    return segments.map((segment, i) => ({
      base: segment.base,
      next: segment.next,
      bytes: segment.bytes,
      maxTimestampMs: retentionMs < 0 || segment.written < segment.bytes ? -1 : timeOf(segment, segments[i + 1]),
    }));
  }

  /**
   * Deletes segments beyond `retention.ms` and `retention.bytes`.
   * @param roll seals the active segment, which may have expired too
   */
  async applyRetention(options: { readonly nowMs: number; readonly upTo: number }, roll: () => void): Promise<void> {
    const { retentionMs, retentionBytes } = this.state.settings;
    const facts = this.retentionFacts();
    const { start: before } = this.state;
    const rule = { ...options, retentionMs, retentionBytes, start: before };
    const expired = expiredSegments(facts, rule).slice(0, ROUND_SEGMENTS_MAX);
    const count = expired.length;
    if (count === 0) return;
    if (count === this.state.segments.length) await this.closeSegment(roll);
    const start = this.state.segments[count]?.base ?? this.state.end;
    if (start <= this.state.start || this.state.tiered !== null) return this.dropSegments();
    await this.raise(start, undefined, this.watchTier());
    if (this.state.start < start) return;
    const where = parsePartitionDirName(this.state.key);
    for (const { limit, ...gone } of deletions(facts, expired, before)) {
      const { events, logger } = this.services.world;
      const allowed = limit === "retention.ms" ? retentionMs : retentionBytes;
      logger.info({ log: this.state.key, ...gone, limit, allowed }, "retention deleted the oldest segments");
      const { from, to } = gone;
      if (where !== null)
        events.notePartition(where, { kind: "log-start-moved", from, to, cause: limit, limit: allowed });
    }
    if (count === ROUND_SEGMENTS_MAX && !this.state.closed) await this.applyRetention(options, roll);
  }
}
