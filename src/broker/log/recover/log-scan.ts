/**
 * Scans a log's batches during recovery to find its end offset, leader epochs, producers and corrupt ranges. Writes
 * only index entries.
 */
import type { BufferPool } from "../../../platform/base/buffer-pool.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import { classifyBadBatch } from "./torn-tail-or-corruption.js";
import { placeholderFor, type CorruptRange } from "./corrupt-range.js";
import { isEpochRaised } from "./later-epochs.js";
import type { LeaderEpochCache } from "../leader-epoch-cache.js";
import type { ProducerStateManager } from "../producers/producer-state-manager.js";
import { abortedBelow, indexedPrefix } from "./reindex-start-position.js";
import type { RecoveryOptions } from "./plan-recovery.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import { findIntactBatch, scanBatches, type NextSegment, type ScanOptions } from "./batch-scan.js";
import type { Segment } from "../segment.js";
import { readMarker } from "../producers/aborted-transaction-index-format.js";
import { AbortedIndex } from "../read/aborted-index.js";
import { offsetGapsIn } from "../read/segment-end.js";

/** The state below the first scanned offset; the scan updates it. */
export interface KnownLog {
  readonly segments: Segment[];
  readonly producers: ProducerStateManager;
  readonly epochs: LeaderEpochCache;
}

export interface ScanRange {
  readonly from: number;
  /** Records at or above this offset are discarded. */
  readonly limit: number;
  /** All records below this offset were synced. */
  readonly durable: number;
  /** Compaction may have left gaps below this offset. */
  readonly compactedTo: number;
  /** The entries of the leader epoch checkpoint. */
  readonly noted: LeaderEpochCache;
  /** Whether all writes have survived, at least in the page cache: see `planScan`. */
  readonly cacheIsWhole: boolean;
}

export interface Scanned {
  /** Index of the first scanned segment. */
  readonly first: number;
  readonly end: number;
  /** The position in the last segment up to which its batches are below the recovery point. */
  readonly syncedBytes: number;
  /** What to truncate after the end: the rest of the last segment that stays, and all later segments. */
  readonly cut: Cut | null;
  readonly cutBytes: number;
  /** Sealed files that continue past the next segment's base offset, with batches that a bad sector had hidden. */
  readonly overlapping: readonly Pick<Cut, "segment" | "size">[];
  readonly corruptRanges: readonly CorruptRange[];
  /** The first bad batch, at or above the log start, that may have been acknowledged. */
  readonly damagedAt: number | null;
  /** The first corrupt range that may be a torn write. */
  readonly tornFrom: number | null;
}

export interface Cut {
  readonly segment: Segment;
  readonly size: number;
  readonly gone: readonly Segment[];
  /** The truncated part may have been acknowledged. */
  readonly doubtful: boolean;
}

type EpochCheck = NonNullable<ScanOptions["isEpochRight"]>;

export class LogScan {
  readonly #corruptRanges: CorruptRange[] = [];
  #corruptAt: number | null = null;
  #tornFrom: number | null = null;
  #syncedBytes = 0;
  /** The last intact batch. */
  #before: NextSegment | null = null;
  /** The last batch that began an epoch which no checkpoint covers, whether or not it was accepted. */
  #newest: BatchHeader | null = null;

  constructor(
    readonly services: DirectoryServices,
    readonly options: RecoveryOptions,
    readonly log: KnownLog,
    readonly range: ScanRange,
  ) {}

  /** Segments after a cut are removed from the list. */
  async run(): Promise<Scanned> {
    const { segments } = this.log;
    const { from } = this.range;
    const first = Math.max(
      0,
      segments.findLastIndex((segment) => segment.base <= from),
    );
    for (let k = 0; k < first; k++) sealAsFound(segments[k] as Segment, (segments[k + 1] as Segment).base);
    let cut: Cut | null = null;
    const overlapping: Pick<Cut, "segment" | "size">[] = [];
    for (let i = first; i < segments.length; i++) {
      const segment = segments[i] as Segment;
      const following = await followingOf(segments[i + 1], this.services.buffers);
      const size = segment.bytes;
      const begin = i === first ? from : segment.base;
      await this.#resume(segment, begin);
      this.#syncedBytes = segment.bytes;
      const end = await this.#scan(segment, size, following);
      segment.written = segment.bytes;
      if (segment.next < begin)
        segment.replaceAborted(await this.services.searches.later(abortedBelow(segment, segment.next)));
      if (end !== "whole") cut = { segment, size, gone: segments.splice(i + 1), doubtful: end === "doubtful" };
      else if (following !== null) {
        if (segment.bytes < size) overlapping.push({ segment, size });
        segment.seal();
        segment.mayEndEarly &&= segment.next < following.base;
        segment.next = following.base;
      }
    }
    return {
      first,
      end: segments.at(-1)?.next ?? 0,
      syncedBytes: this.#syncedBytes,
      cut,
      cutBytes: cut === null ? 0 : cut.size - cut.segment.bytes + cut.gone.reduce((sum, one) => sum + one.bytes, 0),
      overlapping,
      corruptRanges: this.#corruptRanges,
      damagedAt: this.#corruptAt,
      tornFrom: this.#tornFrom,
    };
  }

  async #resume(segment: Segment, from: number): Promise<void> {
    const { indexes, searches } = this.services;
    const depth = this.options.clean || this.range.cacheIsWhole ? "partial" : "complete";
    const prefix = await searches.later(indexedPrefix(indexes, segment, { from, size: segment.bytes, depth }));
    indexes.releaseSparse(segment);
    // A corrupt file may have entries below the segment's base.
    if (from <= segment.base && segment.aborted !== null) segment.replaceAborted(new AbortedIndex(indexes.cache));
    else segment.replaceAborted(await searches.later(abortedBelow(segment, from)));
    segment.resume(prefix);
  }

  /**
   * Scans one segment, skipping corrupt ranges.
   * @returns "whole" if all of it is kept, or the kind of tail to truncate
   */
  async #scan(segment: Segment, size: number, following: NextSegment | null): Promise<"whole" | "tail" | "doubtful"> {
    const { buffers, indexes, diskSpace } = this.services;
    const { from, limit, durable, compactedTo, cacheIsWhole } = this.range;
    const contiguousFrom = Math.max(durable, compactedTo);
    // The topic's settings are unknown at startup, so only the checkpoint reveals a compacted log that lost its mark.
    const { cleanedTo, settings } = this.options;
    const gaps = cleanedTo === null ? offsetGapsIn({ compactedTo, settings, services: this.services }) : "expected";
    const visit = (header: BatchHeader, position: number, bytes: Buffer, at: number): boolean => {
      if (header.baseOffset >= limit) return false;
      // Nothing confirms the offset of a last batch after a gap, and a flipped bit would skip the records in between.
      // Below the compaction mark, the replica was still catching up, so it can fetch the batch again.
      const isLast = following === null && position + header.bytes === size;
      if (isLast && header.baseOffset > Math.max(segment.next, durable) && header.lastOffset + 1 < compactedTo)
        return false;
      this.#before = { base: header.baseOffset, epoch: header.leaderEpoch };
      if (header.lastOffset < durable) this.#syncedBytes = position + header.bytes;
      segment.accept(header, this.options.settings.indexIntervalBytes);
      if (!diskSpace.isFull) indexes.spill(segment, "recovery");
      if (header.baseOffset >= from) this.#take(segment, header, bytes, at);
      return true;
    };
    const isEpochRight: EpochCheck = (header, next) => {
      const mayBegin = () => this.#mayBeginEpoch(header, next, segment, size);
      return (
        this.#isEpochRight(header, next) ??
        this.#mayContinueEpoch(header, segment, size, following)?.then((answer) => answer ?? mayBegin()) ??
        mayBegin()
      );
    };
    // A segment was complete before the next one was created. One that Kafka compacted may end early, but is not empty.
    const lacksItsEnd = (): boolean =>
      following !== null &&
      segment.next < following.base &&
      (size === 0 ||
        !segment.mayEndEarly ||
        segment.next >= contiguousFrom ||
        (following.base > compactedTo && !this.options.settings.cleanupCompact)); // as in `mustReachNext`
    while (segment.bytes < size ? segment.next !== following?.base : lacksItsEnd()) {
      const options = {
        from: segment.bytes,
        to: size,
        minOffset: segment.next,
        previousEpoch: this.#before?.epoch ?? this.log.epochs.epochAt(segment.next - 1),
        compactedTo,
        isEpochRight,
        following,
        gaps,
        contiguousFrom,
        checksums: true,
      };
      const { reason, position } = await scanBatches(segment.file, buffers, options, visit);
      if (reason === "end" && !lacksItsEnd()) break;
      if (reason === "stopped" || segment.next >= limit) return "tail";
      if (segment.next === following?.base) break;
      const base = segment.next;
      const result = await classifyBadBatch(
        buffers,
        { file: segment.file, position, base, size },
        { following, durable, cacheIsWhole, compactedTo, gaps, defersTorn: this.options.defersTorn },
      );
      if (result.is === "tail" && !result.doubtful && !segment.file.hasBadSector) return "tail";
      const next = result.is === "tail" ? Infinity : Math.min(result.next, limit);
      if (next > (this.options.start ?? 0)) this.#corruptAt ??= base;
      if (result.is === "tail") return "doubtful";
      if (following === null && base >= durable && !cacheIsWhole) this.#tornFrom ??= base;
      const timestampMs = result.timestampMs ?? segment.lastAppendMs;
      this.#keep(segment, { base, next }, { bytes: result.position - position, timestampMs });
      if (next === limit) return "tail";
    }
    return "whole";
  }

  /**
   * Verifies a batch's epoch against the epoch checkpoint, which covers all batches below the recovery point. The
   * checkpoint has no checksum, so two consecutive batches that agree with each other override it.
   */
  readonly #isEpochRight: EpochCheck = ({ baseOffset, leaderEpoch }, next) => {
    const { noted, durable } = this.range;
    const listed = baseOffset < durable ? noted.epochAt(baseOffset) : -1;
    if (listed < 0) return null;
    if (listed === leaderEpoch) return true;
    const isWitness = (other: NextSegment | null) =>
      other?.epoch === leaderEpoch && noted.epochAt(other.base) !== leaderEpoch;
    return isWitness(this.#before) || next().then(isWitness);
  };

  /** Rejects a new epoch that later batches contradict. Otherwise null, which leaves the batch to the scan's checks. */
  #mayBeginEpoch(
    header: BatchHeader,
    next: () => Promise<NextSegment | null>,
    segment: Segment,
    size: number,
  ): Promise<false | null> | null {
    const { epochs, segments } = this.log;
    if (header.leaderEpoch <= epochs.last || header.leaderEpoch === this.#before?.epoch) return null;
    this.#newest = header;
    return next().then(async (neighbor) => {
      if (neighbor?.epoch === header.leaderEpoch) return null;
      const later = [
        { file: segment.file, from: segment.bytes + header.bytes, to: size },
        ...segments.slice(segments.indexOf(segment) + 1).map(({ file, bytes }) => ({ file, from: 0, to: bytes })),
      ];
      return (await isEpochRaised(this.services.buffers, header, epochs.last, later)) ? false : null;
    });
  }

  /**
   * In epochs 8, 9, 8, 9, a flipped bit has raised the second or lowered the third. The second is rejected by then.
   * This rejects the third too, because a repair would rely on its epoch to choose the second.
   */
  #mayContinueEpoch(
    header: BatchHeader,
    segment: Segment,
    size: number,
    following: NextSegment | null,
  ): Promise<false | null> | null {
    const { baseOffset, lastOffset, leaderEpoch } = header;
    const second = this.#newest;
    if (second === null || second.lastOffset + 1 !== baseOffset || second.leaderEpoch <= leaderEpoch) return null;
    const rest = { from: segment.bytes + header.bytes, to: size, minOffset: lastOffset, following };
    // The fourth must be intact, or this batch would be truncated as part of a torn tail.
    return findIntactBatch(segment.file, this.services.buffers, rest).then((found) => {
      const fourth = found === null ? following : { base: found.header.baseOffset, epoch: found.header.leaderEpoch };
      if (fourth?.base !== lastOffset + 1) return null;
      const originals = Array.from({ length: 31 }, (_, bit) => leaderEpoch | (1 << bit));
      return originals.some((epoch) => epoch >= second.leaderEpoch && epoch <= fourth.epoch) ? false : null;
    });
  }

  /** Covers a corrupt range with a placeholder. Leader epochs that began inside it come from the epoch checkpoint. */
  #keep(segment: Segment, range: CorruptRange, of: { readonly bytes: number; readonly timestampMs: number }): void {
    const { epochs } = this.log;
    this.#corruptRanges.push(range);
    for (const { epoch, start } of this.range.noted.entries)
      if (start >= range.base && start < range.next && epoch > epochs.last) epochs.assign(epoch, start);
    const shown = placeholderFor(range, { ...of, position: segment.bytes, epoch: epochs.last });
    segment.file.addPlaceholder(shown);
    segment.accept(shown.header, this.options.settings.indexIntervalBytes);
  }

  /** Updates epochs and producers. */
  #take(segment: Segment, header: BatchHeader, bytes: Buffer, at: number): void {
    const { epochs, producers } = this.log;
    if (header.leaderEpoch > epochs.last) epochs.assign(header.leaderEpoch, header.baseOffset);
    if (header.producerId < 0n) return;
    const marker = header.control ? readMarker(bytes, at, header.bytes) : null;
    const history = header.lastOffset < (this.options.recoveryPoint ?? Infinity) ? this.options.settings : null;
    const ended = producers.apply(header, marker, this.options.nowMs, history);
    if (ended !== null) this.services.indexes.addAborted(segment, ended);
  }
}

async function followingOf(segment: Segment | undefined, buffers: BufferPool): Promise<NextSegment | null> {
  if (segment === undefined) return null;
  let epoch = -1;
  await scanBatches(
    segment.file,
    buffers,
    { from: 0, to: segment.bytes, minOffset: segment.base, checksums: true },
    (header) => {
      epoch = header.leaderEpoch;
      return false;
    },
  );
  return { base: segment.base, epoch };
}

function sealAsFound(segment: Segment, next: number): void {
  segment.next = next;
  segment.sealed = true;
}
