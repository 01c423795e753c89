/**
 * One pass over the batches of a log of Kafka's, which finds its end and all that our folder derives from them.
 *
 *   first segment            segment of the recovery point   recovery point        end
 *   ├────────────────────────┼───────────────────────────────┼─────────────────────┤ · · · torn tail: left out
 *   headers only             with checksums after a crash, as in Kafka's recovery
 *   a bad batch is a refusal ────────────────────────────────┤ a bad batch ends the log
 */
import type { DerivedFile } from "../../../broker/log/files/derived-files.js";
import type { PooledFile } from "../../../broker/log/files/file-pool.js";
import type { AbortedTransaction } from "../../../broker/log/producers/transactions.js";
import { sizeText } from "../../../platform/format/sizes.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import type { Refusal } from "../types.js";
import type { CoordinatorRecords } from "./coordinator-records.js";
import { EpochRuns } from "./epoch-runs.js";
import type { ProducerReplay } from "./producer-replay.js";
import { readBatches, type BatchesEnd, type Reading } from "./read-batches.js";
import { damagedLog, oddBatch, oldFormat } from "./refusals.js";
import type { SegmentFile } from "./segment-files.js";
import { SegmentIndexer, type IndexBytes } from "./segment-indexes.js";

/** An index has offsets relative to the base of its segment. */
export const SEGMENT_OFFSETS_MAX = 0x7fffffff;
/** The time index cannot hold the few timestamps that are rounded up to this. */
const TIMESTAMP_END = 2 ** 63;

/** A segment that has batches. */
export interface FoundSegment {
  readonly file: SegmentFile;
  /** In our folder. */
  readonly base: number;
  /** Behind its last batch. */
  readonly next: number;
  /** Of its batches; the file may be longer. */
  readonly bytes: number;
  readonly newestMs: number;
  /** Null if they were not kept: the build reads the segment again. */
  readonly indexes: IndexBytes | null;
  readonly aborted: readonly AbortedTransaction[];
}

/** What the walks of one folder share. */
export interface Walking extends Reading {
  readonly unopened: PooledFile;
  /** Memory that is left for indexes. */
  indexBytes: number;
  onRead(bytes: number): void;
}

export interface WalkedLog {
  readonly topic: string;
  readonly folder: string;
  readonly stoppedCleanly: boolean;
  readonly recoveryPoint: number;
  readonly highWatermark: number;
  readonly producers: ProducerReplay;
  readonly records: CoordinatorRecords | null;
}

export class LogWalk {
  readonly segments: FoundSegment[] = [];
  readonly epochs = new EpochRuns();
  readonly notes: string[] = [];
  /** Producers at the base of each segment in which a follower may have to truncate. */
  snapshots: readonly DerivedFile[] = [];
  refusal: Refusal | null = null;
  /** Behind the last gap in the offsets; 0 without one. */
  gapsEnd = 0;

  constructor(
    private readonly walking: Walking,
    private readonly log: WalkedLog,
    public end: number,
  ) {}

  async run(files: readonly (SegmentFile & { readonly isSwap?: true })[]): Promise<void> {
    const { stoppedCleanly, recoveryPoint, folder, topic } = this.log;
    for (const [i, file] of files.entries()) {
      const following = files[i + 1]?.base ?? Infinity;
      const isRecovered = !stoppedCleanly && following > recoveryPoint;
      const { reason, position } = await this.#read(file, following, isRecovered || file.isSwap === true);
      this.walking.onRead(file.bytes);
      if (reason === "end") continue;
      if (reason === "stopped") return;
      const mayBeTorn = isRecovered && this.end >= recoveryPoint && file.isSwap !== true;
      const isComplete = following === Infinity ? this.end >= recoveryPoint : this.end === following;
      if (reason === "zeros" && isComplete && !mayBeTorn) continue; // preallocated, and not trimmed
      if (reason === "old-format") this.refusal = oldFormat(topic);
      else if (!mayBeTorn)
        this.refusal = damagedLog(folder, `${file.path} is damaged at byte ${position}, behind offset ${this.end - 1}`);
      else {
        const later = files.slice(i + 1).reduce((sum, { bytes }) => sum + bytes, 0);
        const cut = later + (reason === "zeros" ? 0 : file.bytes - position);
        if (cut > 0)
          this.notes.push(
            `${folder} ends at offset ${this.end}, as Kafka would end it: ${sizeText(cut)} from a torn write on are left out`,
          );
      }
      return;
    }
  }

  async #read(file: SegmentFile, following: number, checksums: boolean): Promise<BatchesEnd> {
    const { producers, records, highWatermark } = this.log;
    this.#skipTo(file.base);
    const snapshot = producers.filesAt(file.base);
    const indexer = new SegmentIndexer(file.base, this.walking.unopened);
    const aborted: AbortedTransaction[] = [];
    const stop = await readBatches(this.walking, file, {
      checksums: checksums || records !== null,
      visit: (header, bytes, at) => {
        this.refusal = this.#judge(header, file, following);
        if (this.refusal !== null) return false;
        this.#skipTo(header.baseOffset);
        this.end = header.lastOffset + 1;
        indexer.add(header);
        this.epochs.add(header);
        const ended = producers.add(header, bytes, at);
        if (ended !== null) aborted.push(ended);
        records?.add(header, bytes, at);
        return true;
      },
    });
    if (stop.position === 0) return stop;
    this.snapshots = file.base <= highWatermark ? snapshot : [...this.snapshots, ...snapshot];
    this.segments.push({
      file,
      base: file.base,
      next: this.end,
      bytes: stop.position,
      newestMs: indexer.newestMs ?? file.modifiedMs,
      indexes: this.#keep(indexer.finish()),
      aborted,
    });
    return stop;
  }

  #skipTo(offset: number): void {
    if (offset > this.end) this.end = this.gapsEnd = offset;
  }

  /** No checksum covers offset and leader epoch, and Kafka's recovery does not end a log for them. */
  #judge(
    { baseOffset, lastOffset, leaderEpoch, maxTimestamp }: BatchHeader,
    file: SegmentFile,
    following: number,
  ): Refusal | null {
    const { folder } = this.log;
    if (baseOffset < this.end || lastOffset >= following || lastOffset - file.base > SEGMENT_OFFSETS_MAX)
      return damagedLog(folder, `${file.path} has offset ${baseOffset} behind offset ${this.end - 1}`);
    if (leaderEpoch < this.epochs.last)
      return oddBatch(folder, baseOffset, `leader epoch ${leaderEpoch} behind ${this.epochs.last}`);
    return maxTimestamp < TIMESTAMP_END ? null : oddBatch(folder, baseOffset, "the largest possible timestamp");
  }

  #keep(indexes: IndexBytes): IndexBytes | null {
    const bytes = indexes.offsets.length + indexes.times.length;
    if (bytes > this.walking.indexBytes) return null;
    this.walking.indexBytes -= bytes;
    return indexes;
  }
}
