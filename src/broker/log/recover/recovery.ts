/**
 * Opens a log and restores its segments, leader epochs and producer state, following the plan from plan-recovery.ts.
 *
 *   snapshot S <= recovery point                     end found
 *   ────────────┼──────────────▒▒▒▒▒▒────────────────────┤ · · · torn tail: truncated
 *   trusted     scanned with checksums; corruption is kept and reported
 *
 * Only batches since the last checkpoint are scanned. After a clean shutdown, S is the log end and nothing is scanned.
 * All retained data is synced before the log end offset is reported. If a crash interrupts a step, the next startup
 * repeats it. A log with a corrupt range is fully scanned at each startup, until those batches are repaired
 * (repair/) or the log start offset passes them.
 */
import { assert } from "../../../platform/base/assert.js";
import { offset } from "../../../platform/base/branded-id-types.js";
import { unlinkDurably } from "../../../platform/world/atomic-file.js";
import { CompactionCheckpoint } from "../compact/compaction-checkpoint.js";
import { LeaderEpochCache } from "../leader-epoch-cache.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import { finishSwaps } from "./finish-swaps.js";
import { LogScan, type Cut, type Scanned } from "./log-scan.js";
import { COMPACTED, LOST, segmentName, SUSPECT, SYNC_FAILED } from "../files/file-names.js";
import { ProducerStateManager } from "../producers/producer-state-manager.js";
import { completeProducers, loadAborted, loadSnapshot, trustedIndex } from "./rebuild-producers-and-transactions.js";
import { Segment } from "../segment.js";
import { quarantine } from "./quarantine.js";
import { replaceByCopy } from "../files/hard-link-to-copy.js";
import { writeMarkerFile } from "../files/small-files.js";
import { allowKnownGaps } from "./segment-gaps.js";
import { rewriteTail, syncRecovered } from "./sync-recovered.js";
import { RecoveryDirectory } from "./recovery-directory.js";
import {
  planRecovery,
  planScan,
  type FoundLog,
  type RecoveryStep,
  type ScanPlan,
  type RecoveryOptions,
} from "./plan-recovery.js";
import type { RecoveredLog } from "./recovered-log.js";
import { OFFSETS, PagedIndex, TIMES } from "../read/paged-index.js";

export async function recoverLog(services: DirectoryServices, options: RecoveryOptions): Promise<RecoveredLog> {
  const recovery = new Recovery(services, options);
  try {
    return await recovery.run();
  } catch (error) {
    recovery.closeFiles(); // recovery may be retried, for example on a full disk
    throw error;
  }
}

class Recovery {
  readonly #directory: RecoveryDirectory;
  readonly #segments: Segment[] = [];
  #producers = new ProducerStateManager();
  #epochs = new LeaderEpochCache();
  #snapshots: number[] = [];
  #end = 0;
  /** The offsets below this one are known to have been synced. */
  #syncedEnd = 0;
  /** Whether `#producers` lacks the state of the batches before the first segment. */
  #lacksBase = false;
  /** What is durable so far. Nothing that may have been acknowledged is removed before it is recorded. */
  readonly #recorded = { loss: false, copies: new Set<Segment>() };

  constructor(
    readonly services: DirectoryServices,
    private options: RecoveryOptions,
  ) {
    this.#directory = new RecoveryDirectory(
      services.disk,
      options.directory,
      services.world.slices.task("log recovery"),
    );
  }

  async run(): Promise<RecoveredLog> {
    const { clean } = this.options;
    const directory = this.#directory;
    if (!this.options.fresh) await this.#loadSegments();
    if (this.#segments.length === 0) this.#addEmpty(this.options.start ?? 0);

    const isEmpty = this.#segments.every(({ bytes }) => bytes === 0);
    const epochs = directory.epochs ?? (isEmpty ? new LeaderEpochCache() : null);
    const found: FoundLog = {
      ...this.options,
      markers: directory.markers,
      syncedEnd: directory.syncedEnd,
      hasEpochs: epochs !== null,
      hasHole: this.#segments.slice(0, -1).some(({ bytes }) => bytes === 0),
      lacksNewestSegment: directory.lacksNewestSegment,
    };
    const compactedTo = Math.max(directory.compactedTo, this.options.cleanedTo ?? 0);
    const noted = new LeaderEpochCache(epochs?.entries);
    await allowKnownGaps(this.services, directory, this.#segments, compactedTo);
    const { from, scanned, hasSnapshot } = await this.#scan(planScan(found), { noted, compactedTo });
    this.#end = scanned.end;

    const { cutBytes, damagedAt: corruptAt } = scanned;
    const gap = this.#missingOldest(noted, compactedTo);
    const inferred = gap?.base ?? this.#startFromEpochs(compactedTo);
    const start = inferred ?? Math.max(this.options.start ?? 0, this.#segments[0]?.base ?? 0);
    const { lost, discards, steps } = planRecovery(found, { ...scanned, start });
    if (inferred !== null && this.options.start === null) await this.options.saveStart?.(start);
    if (discards) await this.options.beforeDiscard?.();
    const tornFrom = directory.tornFrom ?? scanned.tornFrom;
    // Once the log is synced, the next startup could no longer tell.
    if (tornFrom !== directory.tornFrom)
      await writeMarkerFile(this.services.disk, directory.path, SUSPECT, `${tornFrom}`);
    this.#syncedEnd = found.syncedEnd ?? found.recoveryPoint ?? 0;
    this.#recorded.loss = found.markers.has(LOST);
    for (const tail of scanned.overlapping) {
      const { segment } = tail;
      const following = this.#segments[this.#segments.indexOf(segment) + 1];
      assert(segment.next === following?.base, "the next segment has the offsets of an overlapping tail");
      await this.#quarantine(tail);
      await this.#trim(tail);
    }
    for (const step of steps) await this.#perform(step, scanned, gap);
    // A pass raises the mark first, so one of the two is corrupt if the checkpoint is ahead.
    const isAhead = directory.compactedTo > 0 && compactedTo > directory.compactedTo;
    if (isAhead) await this.#restoreMark(compactedTo);
    await this.options.lowerCleaned?.(isAhead ? 0 : this.#end);
    this.#epochs.truncateFromEnd(this.#end);
    await this.#completeProducers(from);
    const lostBase = await this.#lostBase();
    const corruptRanges = [...(gap === null ? [] : [{ base: gap.base, next: gap.next }]), ...scanned.corruptRanges];
    return {
      segments: gap === null ? this.#segments : [gap, ...this.#segments],
      start,
      startMarker: directory.startMarker,
      end: this.#end,
      checkedFrom: from,
      corruptRanges,
      unreplayedFrom: gap !== null && !hasSnapshot ? gap.base : (lostBase ?? scanned.corruptRanges[0]?.base ?? null),
      tornFrom,
      compactedTo,
      epochs: this.#epochs,
      // Forces a rewrite of the checkpoint, so that an epoch that exists only in that file cannot reappear.
      epochsChanged: epochs === null || !this.#epochs.equals(noted),
      producers: this.#producers,
      snapshots: this.#snapshots,
      report: {
        clean: clean && cutBytes === 0 && !lost,
        cutBytes,
        lostBelowDurable: lost,
        damagedAt: corruptAt === null ? null : offset(corruptAt),
      },
    };
  }

  closeFiles(): void {
    this.#producers.release();
    for (const segment of this.#segments) {
      segment.file.retire();
      this.services.indexes.forget(segment);
    }
  }

  async #loadSegments(): Promise<void> {
    const directory = this.#directory;
    const found = await directory.list();
    directory.changed = await finishSwaps(this.services, directory.path, found);
    const entries = directory.changed ? await directory.list() : found;
    if (directory.startMarker !== null) await this.#applyStartMarker(directory.startMarker);
    for (const { base, bytes, modifiedMs, isLinked } of await directory.load(entries, this.options.start ?? 0)) {
      const file = this.services.files.existing(directory.file(segmentName(base, "log")), bytes);
      file.isLinked = isLinked;
      if (directory.slice.isOver()) await directory.slice.next();
      const segment = new Segment(base, file, { next: base, bytes });
      segment.offsets = new PagedIndex(OFFSETS, base, directory.files.get(segmentName(base, "index")) ?? null);
      segment.times = new PagedIndex(TIMES, base, directory.files.get(segmentName(base, "timeindex")) ?? null);
      segment.lastAppendMs = modifiedMs;
      this.#segments.push(segment);
    }
  }

  /**
   * Copies the checkpoint's offset to the mark, because the entry is about to be reset and may be the correct one. It
   * may also be the corrupt one, so it is first raised to stay ahead if a crash prevents the reset.
   */
  async #restoreMark(to: number): Promise<void> {
    await this.options.saveCleaned?.(to + 1);
    const mark = new CompactionCheckpoint(this.services.disk, this.#directory.path);
    mark.raise(to);
    mark.write();
    await mark.sync();
  }

  /** The marker counts like an entry of the checkpoint, and remains until that entry is written. */
  async #applyStartMarker(marked: number): Promise<void> {
    const start = Math.max(this.options.start ?? 0, marked);
    this.options = { ...this.options, start };
    if ((await this.options.saveStart?.(start)) === true) this.#directory.startMarker = null; // `load` removes it
  }

  /**
   * A missing file never moves the log start offset, because the other replicas would follow. The checkpoint has no
   * entry for a log that never deleted anything, so the first leader epoch then shows where the log began.
   * @returns a segment without a file for the offsets before the oldest file, or null if there are none
   */
  #missingOldest(epochs: LeaderEpochCache, compactedTo: number): Segment | null {
    const [first] = this.#segments as [Segment];
    const known = this.options.start ?? epochs.entries[0]?.start ?? 0;
    if (known >= first.base) return null;
    // Epochs that were rebuilt from a compacted log begin at its first remaining batch.
    const start = this.options.start === null && compactedTo > 0 ? 0 : known;
    const file = this.services.files.existing(this.#directory.file(segmentName(start, "log")), 0);
    return Segment.missing(file, { base: start, next: first.base }, first.lastAppendMs);
  }

  /**
   * The first leader epoch begins at the log start offset, so it replaces a lost checkpoint. That does not hold after
   * compaction, or for Kafka's logs, whose oldest batches may have no epoch.
   */
  #startFromEpochs(compactedTo: number): number | null {
    const { start, isStartLost } = this.options;
    if (start !== null || isStartLost !== true || compactedTo > 0 || this.services.wasTakenOver) return null;
    const first = this.#directory.epochs?.entries[0]?.start ?? 0;
    return first > (this.#segments[0]?.base ?? 0) && first <= this.#end ? first : null;
  }

  /** Loads the derived files up to a producer snapshot, and scans the batches from there on. */
  async #scan(
    plan: ScanPlan,
    known: { readonly noted: LeaderEpochCache; readonly compactedTo: number },
  ): Promise<{ readonly from: number; readonly scanned: Scanned; readonly hasSnapshot: boolean }> {
    const { clean, recoveryPoint } = this.options;
    const first = this.#segments[0]?.base ?? 0;
    const point = recoveryPoint ?? -1;
    const trusted = Math.min(
      clean || plan.cacheIsWhole ? point : trustedIndex(this.#directory, this.#segments, point),
      await loadAborted(this.services, this.#directory, this.#segments),
    );
    // The snapshot at the first segment is always usable: it skips no batches, and is the only record of deleted ones.
    const usable = this.#directory.snapshots.filter(
      (at) => at === first || (!plan.everything && at > first && at <= trusted),
    );
    const snapshot = await loadSnapshot(this.services, this.#directory.path, usable, this.options.nowMs);
    const from = snapshot?.offset ?? first;
    this.#producers = snapshot?.producers ?? new ProducerStateManager();
    this.#producers.guessing = "allowed";
    this.#lacksBase = snapshot === null && first > 0;
    await this.#producers.track(this.services.world);
    this.#epochs = new LeaderEpochCache(known.noted.entries);
    this.#epochs.truncateFromEnd(from);
    const log = {
      segments: this.#segments,
      producers: this.#producers,
      epochs: this.#epochs,
    };
    const scan = new LogScan(this.services, this.options, log, {
      ...known,
      from,
      limit: plan.discardFrom,
      durable: recoveryPoint ?? 0,
      cacheIsWhole: plan.cacheIsWhole,
    });
    return { from, scanned: await scan.run(), hasSnapshot: snapshot !== null };
  }

  /** @param from the offset of the snapshot with which the scan began */
  async #completeProducers(from: number): Promise<void> {
    const { directory, nowMs, settings } = this.options;
    const log = { directory, snapshots: this.#snapshots, segments: this.#segments, upTo: this.#end };
    const at = { ...log, nowMs, producerExpirationMs: settings.producerExpirationMs };
    // A repair replaces corrupt batches below the log start offset with empty ones, and a snapshot.
    const hasScannedDeleted = from < (this.options.start ?? 0) && this.#snapshots.some((one) => one > from);
    const known = { lacksBase: this.#lacksBase || hasScannedDeleted, isAhead: from > this.#end };
    this.#producers = await completeProducers(this.services, at, this.#producers, known);
  }

  /** The first offset, if no snapshot has the producers of the batches before it. */
  async #lostBase(): Promise<number | null> {
    const { directory, nowMs, fresh } = this.options;
    // Kafka and earlier versions do not keep a usable snapshot for every log.
    if (!this.#lacksBase || fresh || this.#directory.hasUnsealedEpochs) return null;
    const first = this.#segments[0]?.base ?? 0;
    const usable = this.#snapshots.filter((at) => at >= first);
    return (await loadSnapshot(this.services, directory, usable, nowMs)) === null ? first : null;
  }

  #perform(step: RecoveryStep, scanned: Scanned, gap: Segment | null): Promise<void> {
    switch (step.do) {
      case "mark":
        if (step.marker === SUSPECT && scanned.tornFrom !== null) return Promise.resolve(); // already written
        this.#recorded.loss ||= step.marker === LOST;
        return writeMarkerFile(this.services.disk, this.#directory.path, step.marker);
      case "unmark":
        return unlinkDurably(this.services.disk, this.#directory.file(step.marker));
      case "quarantine":
        return this.#quarantine(scanned.cut);
      case "cut":
        return this.#cut(scanned);
      case "restart":
        return this.#restartAt(step.at);
      case "remove-stale-files":
        return this.#removeStaleFiles(gap);
      case "sync":
        return this.#sync(scanned, step.rewrite);
    }
  }

  async #quarantine(cut: Pick<Cut, "segment" | "size"> | null): Promise<void> {
    if (cut === null) return;
    const { segment, size } = cut;
    await quarantine(this.services, this.#directory.file(segmentName(segment.next, "damaged")), {
      file: segment.file,
      from: segment.bytes,
      to: size,
    });
    this.#recorded.copies.add(segment);
  }

  /** Truncates the log, newest segment first, so that a crash leaves a shorter log without gaps. */
  async #cut({ cut }: Scanned): Promise<void> {
    assert(cut !== null && cut.segment === this.#segments.at(-1), "recovery truncates only the end of a log");
    assert(
      this.#end >= this.#syncedEnd || this.#recorded.loss,
      "a loss is recorded before synced offsets are truncated",
    );
    assert(
      !cut.doubtful || this.#recorded.copies.has(cut.segment),
      "a tail that may be acknowledged is quarantined first",
    );
    await this.#remove(cut.gone);
    await this.#trim(cut);
  }

  async #trim({ segment, size }: Pick<Cut, "segment" | "size">): Promise<void> {
    if (size > segment.bytes) {
      await replaceByCopy(this.services, segment.file);
      segment.file.truncate(segment.bytes);
    }
    this.#directory.changed = true;
  }

  async #restartAt(start: number): Promise<void> {
    assert(this.#end < start, "recovery empties a log only if all its records are deleted");
    await this.#remove(this.#segments.splice(0));
    this.#producers.clear();
    this.#lacksBase = true;
    this.#epochs.clear();
    this.#addEmpty(start);
    this.#end = start;
  }

  async #remove(segments: readonly Segment[]): Promise<void> {
    for (const segment of [...segments].reverse()) {
      segment.file.retire();
      this.services.indexes.forget(segment);
      await this.#directory.removeSegment(segment.base);
      await this.services.disk.syncDirectory(this.#directory.path); // unsynced removals could persist out of order
    }
  }

  #addEmpty(base: number): void {
    const file = this.services.files.existing(this.#directory.file(segmentName(base, "log")), 0);
    this.services.files.create(file);
    this.#segments.push(new Segment(base, file, { next: base, bytes: 0 }));
    this.#directory.changed = true;
  }

  async #removeStaleFiles(gap: Segment | null): Promise<void> {
    const bases = this.#segments.map((segment) => segment.base);
    this.#snapshots = await this.#directory.removeStale(new Set(bases), { first: gap?.base, end: this.#end });
  }

  /** Syncs all retained data, which must be durable before the log end offset is reported. */
  async #sync(scanned: Scanned, rewrite: boolean): Promise<void> {
    const { disk, indexes } = this.services;
    const directory = this.#directory;
    await this.#leaveLinked();
    const all = directory.changed || !this.options.clean || rewrite;
    if (all) await this.#syncCompactedMark(rewrite || directory.markers.has(SYNC_FAILED));
    // Each segment is synced before the next is created.
    const newest = this.#segments.at(-1);
    if (newest !== undefined && !rewrite && !this.options.clean)
      await rewriteTail(this.services, newest.file, scanned.syncedBytes);
    for (const segment of this.#segments.slice(scanned.first)) {
      const { file, next, written } = segment;
      // A hard-linked file is copied instead of rewritten in place. Below the recovery point, it is already synced.
      if (rewrite && next > (this.options.recoveryPoint ?? 0)) await replaceByCopy(this.services, file);
      // A placeholder may extend beyond the file, but journal replay requires all bytes before an append.
      if (!segment.sealed && file.size() < written) file.writeAt(file.size(), [new Uint8Array(written - file.size())]);
      if ((all && written > 0) || file.dirty) await syncRecovered(this.services, file, rewrite && !file.isLinked);
      if (!segment.sealed) continue;
      indexes.write(segment);
      await indexes.syncAborted(segment);
      await indexes.sync(segment);
      segment.indexed = true;
    }
    const active = this.#segments.at(-1);
    if (active === undefined || !all) return;
    if (scanned.cut === null) indexes.tryWrite(active);
    else {
      indexes.write(active);
      await indexes.sync(active); // truncated index entries must not reappear after a crash
    }
    await indexes.syncAborted(active);
    await disk.syncDirectory(directory.path);
  }

  /** Ensures that the active segment is not hard-linked, which can happen if a crash interrupted a truncation. */
  async #leaveLinked(): Promise<void> {
    const newest = this.#segments.at(-1);
    if (newest?.file.isLinked !== true) return;
    if (newest.bytes === 0) return replaceByCopy(this.services, newest.file);
    newest.seal();
    this.#addEmpty(this.#end);
  }

  /**
   * Syncs the compaction mark, which a crash or failed sync may have left only in the page cache. If a power loss then
   * dropped it, recovery would mistake the first offset gap for a torn tail.
   */
  async #syncCompactedMark(rewrite: boolean): Promise<void> {
    const directory = this.#directory;
    const bytes = directory.files.get(COMPACTED) ?? 0;
    if (bytes === 0) return;
    const file = this.services.files.existing(directory.file(COMPACTED), bytes);
    try {
      if (!rewrite && !this.options.clean) await rewriteTail(this.services, file, 0);
      await syncRecovered(this.services, file, rewrite);
    } finally {
      file.retire();
    }
  }
}
