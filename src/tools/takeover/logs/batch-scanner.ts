/**
 * A single pass over the batches of a Kafka log, which finds the log end and derives Kontiki's auxiliary files.
 *
 *   first segment            segment of the recovery point   recovery point        end
 *   ├────────────────────────┼───────────────────────────────┼─────────────────────┤ · · · torn tail: omitted
 *   headers only             with checksums after a crash, as in Kafka's recovery
 *   a bad batch rejects the takeover ────────────────────────┤ a bad batch ends the log
 *
 * A quick scan reads only the ends and indexes of segments that Kafka would not recover. A full scan reads those
 * segments entirely, and verifies the quick scan's results.
 */
import type { DerivedFile } from "../../../broker/log/files/derived-files.js";
import type { PooledFile } from "../../../broker/log/files/file-pool.js";
import type { EpochStart, LeaderEpochCache } from "../../../broker/log/leader-epoch-cache.js";
import type { AbortedTransaction } from "../../../broker/log/producers/aborted-transaction-index-format.js";
import { sizeText } from "../../../platform/format/sizes.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import type { Rejection } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";
import type { CoordinatorRecords } from "./coordinator-records.js";
import { LeaderEpochRanges } from "./leader-epoch-ranges.js";
import { IndexAudit } from "./index-audit.js";
import type { ProducerReplay } from "./producer-replay.js";
import { isCorruptAt, markerOf, readBatches, type BatchesEnd, type Reading } from "./read-batches.js";
import { corruptLog, oddBatch, oldFormat, wrongIndex } from "./blocking-log-errors.js";
import type { SegmentFile } from "./segment-files.js";
import { SegmentIndexer, type IndexBytes } from "./segment-indexer.js";
import { skimSegment, type SkimmedSegment } from "./quick-segment-scan.js";

/** An index has offsets relative to the base of its segment. */
export const SEGMENT_OFFSETS_MAX = 0x7fffffff;
/** The time index cannot hold the few timestamps that are rounded up to this. */
const TIMESTAMP_END = 2 ** 63;
/** A producer may still retry a segment's batches if fewer than this many bytes follow the segment. */
const NEAR_END_BYTES = 8 * 1024 * 1024;

/** A segment that has batches. */
export interface FoundSegment {
  readonly file: SegmentFile;
  /** The segment's base offset in Kontiki's directory. */
  readonly base: number;
  /** The offset after the last batch. */
  readonly next: number;
  /** The size of the valid batches. The file may be longer. */
  readonly bytes: number;
  readonly newestMs: number;
  /** With "kafka", the build copies Kafka's indexes. With null, it rereads the segment to create them. */
  readonly indexes: IndexBytes | "kafka" | null;
  /** Later batches with a lower leader epoch. The build copies the segment, and lowers its epochs to theirs. */
  readonly epochFalls?: readonly EpochStart[];
  readonly aborted: readonly AbortedTransaction[];
}

export interface ScanOptions {
  readonly depth: "quick" | "full";
  /** Kafka still runs, and is expected to shut down cleanly. */
  readonly isRunning?: boolean;
}

/** State that is shared by the scans of all logs in one log directory. */
export interface Walking extends Reading, ScanOptions {
  readonly unopened: PooledFile;
  /** The remaining memory budget for indexes. */
  indexBytes: number;
  onRead(bytes: number): void;
}

export interface WalkedLog {
  readonly topic: string;
  readonly directory: string;
  readonly stoppedCleanly: boolean;
  readonly recoveryPoint: number;
  readonly highWatermark: number;
  readonly start: number;
  /** Kafka's checkpoint; empty if it is unreadable. */
  readonly epochs: LeaderEpochCache;
  readonly maySkim: boolean;
  readonly producers: ProducerReplay;
  readonly records: Pick<CoordinatorRecords, "add"> | null;
}

export class BatchScanner {
  readonly segments: FoundSegment[] = [];
  readonly epochs = new LeaderEpochRanges();
  readonly notes: string[] = [];
  /** Producer snapshots at the base offset of each segment that a follower may have to truncate. */
  snapshots: readonly DerivedFile[] = [];
  /** The error that ended the scan, if any. */
  rejection: Rejection | null = null;
  readonly wrongIndexes: Rejection[] = [];
  /** The causes of `rejection` and `wrongIndexes`, without remedies. */
  readonly problems: string[] = [];
  readonly #audit: IndexAudit;
  /** The offset after the last gap in the log, or 0 if there is no gap. */
  gapsEnd = 0;

  constructor(
    private readonly walking: Walking,
    private readonly log: WalkedLog,
    public end: number,
  ) {
    this.#audit = new IndexAudit(log.epochs, log.start);
  }

  async run(files: readonly (SegmentFile & { readonly isSwap?: true })[]): Promise<void> {
    const { stoppedCleanly, recoveryPoint, directory, topic, maySkim } = this.log;
    const { depth, isRunning = false } = this.walking;
    let later = files.reduce((sum, { bytes }) => sum + bytes, 0);
    for (const [i, file] of files.entries()) {
      const following = files[i + 1]?.base ?? Infinity;
      const isRecovered = !stoppedCleanly && following > recoveryPoint;
      later -= file.bytes;
      const skimmed =
        maySkim && file.isSwap !== true && (depth === "full" || !isRecovered)
          ? await skimSegment(this.walking, file, { ...this.log, following, isNearEnd: later < NEAR_END_BYTES })
          : null;
      this.#audit.begin(skimmed);
      const { reason, position } =
        skimmed !== null && depth === "quick"
          ? this.#adopt(file, following, skimmed)
          : await this.#read(file, following, isRecovered || file.isSwap === true);
      this.walking.onRead(file.bytes);
      if (reason === "end") continue;
      if (reason === "stopped") return;
      const mayBeTorn = isRecovered && this.end >= recoveryPoint && file.isSwap !== true;
      const isComplete = following === Infinity ? this.end >= recoveryPoint : this.end === following;
      if (reason === "zeros" && isComplete && !mayBeTorn) continue; // preallocated, and not trimmed
      if (reason === "old-format") {
        this.rejection = oldFormat(topic);
        this.problems.push(`${file.path} has messages in format 0 or 1 after offset ${this.end - 1}`);
      } else if (!mayBeTorn || (isRunning && (await isCorruptAt(this.walking, file, position))))
        this.rejection = this.#corrupt(`${file.path} is corrupt at byte ${position}, after offset ${this.end - 1}`);
      else if (!isRunning) {
        const cut = later + (reason === "zeros" ? 0 : file.bytes - position);
        if (cut > 0)
          this.notes.push(
            `${directory} is truncated to offset ${this.end}, as in Kafka's log recovery: ${sizeText(cut)} ${WARNING.fromTornWrite} to the end of the log are omitted`,
          );
      }
      return;
    }
  }

  #adopt(file: SegmentFile, following: number, skimmed: SkimmedSegment): BatchesEnd {
    const { producers, epochs } = this.log;
    const { batches, hasUnread, newestMs, aborted } = skimmed;
    this.#skipTo(file.base);
    const snapshot = producers.filesAt(file.base);
    for (const [i, { header, marker }] of batches.entries()) {
      if (i === 1 && hasUnread) {
        for (const { epoch, start } of epochs.entries)
          if (start >= this.end && start < header.baseOffset)
            this.epochs.add({ leaderEpoch: epoch, baseOffset: start, lastOffset: start });
        this.end = header.baseOffset;
      }
      if (!this.#accept(header, file, following)) return { position: 0, reason: "stopped" };
      producers.add(header, marker); // the snapshot at the segment's end corrects what the unread batches changed
    }
    const { bytes, modifiedMs } = file;
    this.#addSegment({ file, bytes, newestMs: newestMs ?? modifiedMs, indexes: "kafka", aborted }, snapshot);
    return { position: bytes, reason: "end" };
  }

  async #read(file: SegmentFile, following: number, checksums: boolean): Promise<BatchesEnd> {
    const { producers, records } = this.log;
    this.#skipTo(file.base);
    const snapshot = producers.filesAt(file.base);
    const indexer = new SegmentIndexer(file.base, this.walking.unopened);
    const aborted: AbortedTransaction[] = [];
    const stop = await readBatches(this.walking, file, {
      checksums: checksums || records !== null,
      visit: (header, bytes, at) => {
        if (!this.#accept(header, file, following)) return false;
        indexer.add(header);
        const marker = markerOf(header, bytes, at);
        if (this.walking.depth === "full") this.#audit.add(header, marker);
        const ended = producers.add(header, marker);
        if (ended !== null) aborted.push(ended);
        records?.add(header, bytes, at);
        return true;
      },
    });
    if (stop.position === 0) return stop;
    const wrongFile = stop.reason === "end" ? this.#audit.end() : null;
    if (wrongFile !== null) {
      const problem = `the batches of ${file.path} contradict Kafka's ${wrongFile}`;
      this.problems.push(problem);
      this.wrongIndexes.push(wrongIndex(problem, file.path));
    }
    const newestMs = indexer.newestMs ?? file.modifiedMs;
    // A running Kafka completes its last write, and trims a preallocated segment when it stops.
    const final = this.walking.isRunning === true && following === Infinity ? { ...file, bytes: stop.position } : file;
    this.#addSegment(
      { file: final, bytes: stop.position, newestMs, indexes: this.#keep(indexer.finish()), aborted },
      snapshot,
    );
    return stop;
  }

  #accept(header: BatchHeader, file: SegmentFile, following: number): boolean {
    this.rejection = this.#validate(header, file, following);
    if (this.rejection !== null) return false;
    this.#skipTo(header.baseOffset);
    this.end = header.lastOffset + 1;
    this.epochs.add(header);
    return true;
  }

  #addSegment(segment: Omit<FoundSegment, "base" | "next">, snapshot: readonly DerivedFile[]): void {
    const { base } = segment.file;
    this.snapshots = base <= this.log.highWatermark ? snapshot : [...this.snapshots, ...snapshot];
    this.segments.push({ ...segment, base, next: this.end });
  }

  #skipTo(offset: number): void {
    if (offset > this.end) this.end = this.gapsEnd = offset;
  }

  /**
   * Validates the offsets and leader epoch. No checksum covers them, and Kafka's recovery does not truncate for them.
   */
  #validate(
    { baseOffset, lastOffset, leaderEpoch, maxTimestamp }: BatchHeader,
    file: SegmentFile,
    following: number,
  ): Rejection | null {
    if (baseOffset < this.end || lastOffset >= following || lastOffset - file.base > SEGMENT_OFFSETS_MAX)
      return this.#corrupt(`${file.path} has the unexpected offset ${baseOffset} after offset ${this.end - 1}`);
    if (leaderEpoch < this.epochs.last && !this.#isKnownFall(leaderEpoch, baseOffset))
      return this.#unusable(baseOffset, `leader epoch ${leaderEpoch} after epoch ${this.epochs.last}`);
    return maxTimestamp < TIMESTAMP_END ? null : this.#unusable(baseOffset, "the largest possible timestamp");
  }

  /**
   * Epochs restart in a topic that was removed from ZooKeeper and recreated over its old logs. Kafka then drops the
   * higher epochs from its checkpoint and adds the lower one, which a corrupt header does not cause.
   */
  #isKnownFall(lower: number, offset: number): boolean {
    const { epochs, start: logStart } = this.log;
    const isListed = epochs.entries.some(({ epoch, start }) => epoch <= lower && start >= this.end);
    return lower >= 0 && (isListed || offset < logStart);
  }

  #corrupt(problem: string): Rejection {
    this.problems.push(problem);
    return corruptLog(this.log.directory, problem);
  }

  #unusable(offset: number, what: string): Rejection {
    this.problems.push(`${this.log.directory} has a batch with ${what} at offset ${offset}`);
    return oddBatch(this.log.directory, offset, what);
  }

  #keep(indexes: IndexBytes): IndexBytes | null {
    const bytes = indexes.offsets.length + indexes.times.length;
    if (bytes > this.walking.indexBytes) return null;
    this.walking.indexBytes -= bytes;
    return indexes;
  }
}
