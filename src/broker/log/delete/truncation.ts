/**
 * Truncates a follower's log where it diverges from the leader's, or resets it. The steps are ordered so that a crash
 * can leave a shorter log but no gaps. Only a torn write is quarantined: before a follower discards a corrupt
 * part, its leader has verified those offsets. On a full disk, each write waits for space.
 */
import { assert } from "../../../platform/base/assert.js";
import { unlessExhausted } from "../../../platform/world/full-disk.js";
import type { DerivedFiles } from "../files/derived-files.js";
import type { LogTaskQueue } from "../log-task-queue.js";
import type { LogState } from "../log-state.js";
import type { LogWriter } from "../append/log-writer.js";
import { segmentName } from "../files/file-names.js";
import { replaceByCopy } from "../files/hard-link-to-copy.js";
import type { ProducerStateManager } from "../producers/producer-state-manager.js";
import { hasProducersAt, rewind, rewindProducers } from "../producers/producers-at.js";
import { scanStart, segmentOf } from "../read/find-batch.js";
import type { CorruptRange } from "../recover/corrupt-range.js";
import { scanIntact } from "../recover/find-first-corrupt-batch.js";
import { rebuildProducers, type ProducersAt } from "../recover/rebuild-producers-and-transactions.js";
import { truncatedSegment } from "../recover/reindex-start-position.js";
import { ownPointAt, saveResumePoint, type ResumePoint } from "../resume-point.js";
import type { LogStart } from "./log-start.js";
import { Segment } from "../segment.js";
import { quarantine, unusedName } from "../recover/quarantine.js";
import { restoreFirstSnapshot } from "../recover/repair-snapshot.js";
import type { DirectoryServices } from "../directory/directory-services.js";

/** The retained batches end at byte `position` of `segment` and at offset `end`, which is at most `to`. */
interface CutPoint {
  readonly to: number;
  readonly segment: Segment;
  readonly position: number;
  readonly end: number;
}

export class Truncation {
  constructor(
    readonly services: DirectoryServices,
    readonly state: LogState,
    readonly files: DerivedFiles,
    readonly writer: LogWriter,
    readonly logStart: LogStart,
    readonly taskQueue: LogTaskQueue,
    readonly onCorrupt: (at: number) => void,
  ) {}

  /**
   * If the truncation finds corrupt batches below `to`, it only marks them and removes nothing. They may be
   * committed, and so may the only intact copies of the batches after them.
   * @param mayCopyAgain asked before the committed records below `to` are discarded too. If false, nothing is removed.
   * @param quarantines whether the removed batches may be the last copies
   */
  async truncateTo(to: number, mayCopyAgain: () => boolean, quarantines = false): Promise<void> {
    const state = this.state;
    await this.taskQueue.retryWhileFull(() => this.writer.settle());
    if (to < state.end) await unlessExhausted(() => restoreFirstSnapshot(state, this.files));
    const point = await this.#cutPoint(to);
    if (typeof point === "number") return this.onCorrupt(point);
    const copiesAgain = this.#mustCopyAgain(to);
    if (copiesAgain && !mayCopyAgain()) return;
    if (copiesAgain)
      this.services.world.logger.warn(
        { log: state.key, to, compactedTo: state.compactedTo },
        to < state.compactedTo && !this.#hasCorruptionFrom(to)
          ? "log truncated into its compacted range: fetching the whole log from the leader again"
          : "compacted log is corrupt: fetching the whole log from the leader again",
      );
    if (to < state.end) {
      if (copiesAgain || point.end <= state.start) await this.#emptyInPlace(quarantines);
      else if (!(await this.#cut(point, quarantines))) return;
    }
    state.truncateEpochs(copiesAgain ? state.end : to); // even if no batch was removed (KAFKA-10706)
    await this.taskQueue.retryWhileFull(() => this.files.saveEpochs(state));
  }

  /**
   * Finds the truncation point, and verifies the batches since the last producer snapshot, which the truncation relies
   * on.
   * @returns the offset of the first corrupt batch whose extent is unknown, if there is one
   */
  async #cutPoint(to: number): Promise<CutPoint | number> {
    const { segments, start, end, active } = this.state;
    if (to >= end) return { to, segment: active, position: active.written, end };
    if (to <= start) return { to, segment: active, position: 0, end: start };
    const { ranges } = this.state.corruption;
    const from = Math.min(to - 1, this.files.snapshots.findLast((at) => at <= to) ?? -1);
    for (let i = segmentOf(segments, from); ; i++) {
      const segment = segments[i] as Segment;
      const begin = await this.services.searches.later(scanStart(this.state, segment, from));
      const stop = await scanIntact(
        this.state,
        segment,
        { ...begin, passesKnown: true },
        ({ lastOffset }) => lastOffset < to,
      );
      const isKnownEnd = ranges.some(
        ({ base, next }) => base === stop.base && next >= segment.next && segment.next <= to && segment.sealed,
      );
      if (stop.isCorrupt && stop.base < to && !isKnownEnd) return Math.max(stop.base, start);
      if (i === segmentOf(segments, to)) return { to, segment, position: stop.position, end: stop.base };
    }
  }

  async resetTo(start: number): Promise<void> {
    await this.taskQueue.retryWhileFull(() => this.writer.settle());
    this.state.clearEpochs();
    await this.#empty(start);
    await this.taskQueue.retryWhileFull(() => this.files.saveEpochs(this.state));
  }

  /**
   * Empties the log, and continues at the point. Its snapshot is durable before the log starts there, so a crash cannot
   * separate them. The leader epochs are written last: the leader restarts a tiered log that has none.
   */
  async restartAt(point: ResumePoint): Promise<void> {
    const { state, files, taskQueue } = this;
    await taskQueue.retryWhileFull(() => this.writer.settle());
    if (state.start < state.end) await this.#emptyInPlace(); // frees disk space for the snapshot
    if (point.offset < state.start) await this.logStart.removeDropped(); // which would otherwise remove the snapshot
    state.clearEpochs();
    await taskQueue.retryWhileFull(() => files.saveEpochs(state));
    await taskQueue.retryWhileFull(() => saveResumePoint(state, files, point));
    await this.#empty(point.offset, true);
    await this.#rebuildProducers(null);
    for (const { epoch, start } of point.epochs) state.beginEpoch(epoch, start);
    await taskQueue.retryWhileFull(() => files.saveEpochs(state));
  }

  /** Keeps the state of the producers that wrote below the log start, because they may still retry. */
  async #emptyInPlace(quarantines = false): Promise<void> {
    const { state, files } = this;
    const known = await this.#producersBelow(state.start);
    const isInSegment = state.start > (state.segments[0]?.base ?? 0);
    const point = isInSegment ? await ownPointAt(state, files, state.start) : null;
    const isSaved = point === null || (await unlessExhausted(() => saveResumePoint(state, files, point)));
    await this.#empty(state.start, true, quarantines);
    if (!isSaved) await this.taskQueue.retryWhileFull(() => saveResumePoint(state, files, point));
    await this.#rebuildProducers(known);
  }

  /** What memory has of the producers that wrote below `at`. @returns null if there are certainly none */
  async #producersBelow(at: number): Promise<ProducerStateManager | null> {
    if (at === 0) return null;
    const known = await rewindProducers(this.state, at);
    return known.size === 0 && hasProducersAt(this.state, at) ? null : known;
  }

  /**
   * Whether truncating to `to` would leave an inconsistent log, which must be refetched from its start. After an
   * unclean election, compaction may have removed values below `to` whose replacements are now being truncated. And if
   * a compacted log is corrupt, other replicas may have removed tombstones that this replica never applied, so deleted
   * keys would reappear.
   *
   * Truncating a torn write only completes what the power loss began. A mark beyond it is a leader's high watermark,
   * and the batches before it may be the last copies.
   */
  #mustCopyAgain(to: number): boolean {
    const { compactedTo, corruption, end, settings } = this.state;
    if (to >= end) return false;
    const isTorn = ({ base }: CorruptRange) => base >= (corruption.tornFrom ?? Infinity);
    const isCorrupt = settings.cleanupCompact && corruption.ranges.some((one) => one.next > to && !isTorn(one));
    const isTornWrite = corruption.ranges.some((one) => isTorn(one) && one.base <= to && to < one.next);
    return isCorrupt || (to < compactedTo && !isTornWrite);
  }

  /** @returns false if it has found a corrupt batch, and removed nothing */
  async #cut(point: CutPoint, quarantined: boolean): Promise<boolean> {
    const { segment } = point;
    const { indexes, disk } = this.services;
    const known = await this.#producersBelow(this.state.segments[0]?.base ?? 0);
    // Copy a hard-linked segment even if none of it is truncated, because it receives the next batch.
    if (segment.file.isLinked && !segment.file.isMissing)
      await this.taskQueue.retryWhileFull(() => replaceByCopy(this.services, segment.file));
    await this.taskQueue.retryWhileFull(() =>
      this.services.checkpoints.lowerRecoveryPoint(this.state.key, segment.base),
    );
    await this.taskQueue.retryWhileFull(() => this.services.checkpoints.lowerCleaned(this.state.key, point.end));
    const cut = { end: point.end, size: point.position, indexIntervalBytes: this.state.indexIntervalBytes };
    const kept = await this.services.searches.later(truncatedSegment(indexes, segment, cut));
    if (typeof kept === "number") {
      this.onCorrupt(Math.max(kept, this.state.start));
      return false;
    }
    // Update the in-memory state without an await, so that no reader sees a partial change.
    indexes.releaseSparse(segment);
    const gone = this.state.truncate(segment, kept);
    this.writer.restart(segment);
    // Remove the newest segment first, so that a crash leaves a shorter log without gaps.
    await this.files.removeSnapshots((at) => at > this.state.end);
    segment.file.removePlaceholders(segment.written);
    const rest = { file: segment.file, from: segment.written, to: segment.file.size() };
    if (quarantined && rest.from < rest.to)
      await this.taskQueue.retryWhileFull(() =>
        quarantine(this.services, this.files.path(segmentName(this.state.end, "damaged")), rest),
      );
    await this.#removeSegments(gone, quarantined);
    await disk.syncDirectory(this.files.directory);
    if (segment.file.size() > segment.written)
      await this.taskQueue.retryWhileFull(() => segment.file.truncate(segment.written));
    await segment.file.sync();
    await this.taskQueue.retryWhileFull(() => indexes.write(segment));
    await indexes.sync(segment); // after a crash, stale entries must not point into new batches
    // the same applies to transaction indexes
    await this.taskQueue.retryWhileFull(() => this.files.saveAborted(this.state));
    await this.#rebuildProducers(known);
    if (segment.aborted?.isCorrupt === true) this.onCorrupt(this.state.end - 1); // the repair rebuilds the index
    return true;
  }

  /**
   * @param known the producers below the first segment, from before the truncation. If no snapshot has them, the log
   *   continues with these, and counts as incomplete until the repair has asked the other replicas.
   */
  async #rebuildProducers(known: ProducerStateManager | null): Promise<void> {
    const { corruption, segments } = this.state;
    const at: ProducersAt = {
      directory: this.files.directory,
      snapshots: this.files.snapshots,
      segments,
      producerExpirationMs: this.state.settings.producerExpirationMs,
      upTo: this.state.end,
      nowMs: this.services.world.clock.wallMs(),
      // A batch may have become corrupt since `#cutPoint`, or precede a snapshot that turns out to be unusable.
      scan: async (segment, begin, visit, from) => {
        const stop = await scanIntact(this.state, segment, { ...begin, passesKnown: true }, visit);
        if (stop.isCorrupt) this.onCorrupt(stop.base);
        corruption.skipInReplay(stop.isCorrupt ? Math.min(from, stop.base) : from);
      },
      withoutSnapshot: () => {
        if (known === null) return null;
        const first = segments[0]?.base ?? 0;
        corruption.noteLostSnapshot(first);
        return rewind(this.state, known, first, true); // a copy, because a failed attempt releases it
      },
    };
    corruption.skipInReplay(at.snapshots.findLast((one) => one <= at.upTo) ?? 0);
    const producers = await this.taskQueue.retryWhileFull(() => rebuildProducers(this.services, at));
    this.state.replaceProducers(producers);
  }

  /** Removes all batches; the next one begins at `start`. */
  async #empty(start: number, keepsSnapshot = false, quarantined = false): Promise<void> {
    await this.taskQueue.retryWhileFull(() => this.services.checkpoints.lowerRecoveryPoint(this.state.key, 0));
    // Save the log start offset first, so that a crash at any later step recovers to the same empty log.
    // A lower offset must wait until the segments are gone, or recovery would report missing files before them.
    const first = Math.max(start, this.state.start);
    await this.taskQueue.retryWhileFull(() => this.services.checkpoints.saveLogStart(this.state.key, first));
    this.logStart.dropSegments(); // drops any segment that was still being sealed when the start passed it
    // Delete them now: after a crash, they would appear to be part of the new log, followed by a gap.
    await this.logStart.removeDropped();
    await this.logStart.removeMarker();
    const segment = new Segment(start, this.services.files.existing(this.files.path(segmentName(start, "log")), 0), {
      next: start,
      bytes: 0,
    });
    const gone = this.state.reset(segment);
    this.writer.restart(segment);
    // After a crash, the oldest segment may remain, and then needs its snapshot.
    const isStale = (at: number) => !keepsSnapshot || at !== start;
    await this.files.removeSnapshots((at) => isStale(at) && (at === start || at !== gone[0]?.base));
    await this.#removeSegments(gone, quarantined);
    await this.services.disk.syncDirectory(this.files.directory);
    if (start < first)
      await this.taskQueue.retryWhileFull(() => this.services.checkpoints.saveLogStart(this.state.key, start));
    await this.files.removeSnapshots(isStale);
    await this.files.compacted.remove(); // only after all compacted segments are gone
    this.state.forgetCompaction();
    if (this.services.checkpoints.cleanedTo(this.state.key) !== null)
      await this.taskQueue.retryWhileFull(() => this.services.checkpoints.saveCleaned(this.state.key, 0));
    await this.taskQueue.retryWhileFull(() => this.services.files.create(segment.file));
    await this.services.disk.syncDirectory(this.files.directory);
  }

  #hasCorruptionFrom(from: number): boolean {
    return this.state.corruption.ranges.some((cut) => cut.next > from);
  }

  /** Deletes or quarantines the segments, newest first. */
  async #removeSegments(gone: readonly Segment[], quarantined: boolean): Promise<void> {
    const { indexes, disk, checkpoints } = this.services;
    const { key, segments, end } = this.state;
    assert(!gone.some((segment) => segments.includes(segment)), "a segment leaves the log before its file is removed");
    assert(
      (checkpoints.recoveryPoint(key) ?? 0) <= end,
      "the recovery point is lowered first, or a crash would report a loss",
    );
    for (const segment of [...gone].reverse()) {
      indexes.forget(segment);
      segment.file.retire();
      const { path } = segment.file;
      if (quarantined && segment.written > 0 && (await disk.exists(path)))
        await this.taskQueue.retryWhileFull(async () => disk.rename(path, await unusedName(disk, `${path}.damaged`)));
      await this.files.removeSegment(segment.base);
      // Without this sync, a power loss could restore this segment but not its predecessor.
      if (segment !== gone[0]) await disk.syncDirectory(this.files.directory);
    }
  }
}
