/** Handles corruption in an open log without truncating it. */
import { offset, type Offset } from "../../../platform/base/branded-id-types.js";
import type { LogAppender } from "../append/log-appender.js";
import type { LogCompaction } from "../compact/log-compaction.js";
import type { CompactionParts } from "../compact/types.js";
import { findBatchIn, segmentOf } from "../read/find-batch.js";
import type { Segment } from "../segment.js";
import { nullIfCorrupt, type CorruptRange } from "./corrupt-range.js";
import { findCorruption, salvage, type FoundCorruption } from "./salvage.js";

export interface LostRange extends CorruptRange {
  /** Whether the records are salvageable, because only header fields outside the checksum are corrupt. */
  readonly isKept: boolean;
}

export class LogRepair {
  /** The log's end at the last call of `age`. */
  #agedEnd = 0;

  constructor(
    readonly parts: CompactionParts & { readonly appender: LogAppender },
    readonly compaction: LogCompaction,
  ) {}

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
    state.discardCorruptEpochs(wrong.start);
    if (wrong.start >= state.writtenEnd) return null;
    const search = findBatchIn(state, this.#segmentAt(wrong.start), wrong.start);
    const place = nullIfCorrupt(() => state.services.searches.now(search));
    if (place === null || place.epoch > newest || place.epoch < Math.max(0, state.epochs.last))
      return offset(wrong.start);
    state.beginEpoch(place.epoch, wrong.start);
    return null;
  }

  /**
   * Fully scans the segments with known corruption, and returns all their corrupt ranges.
   * @param noticed an offset at which a read found corruption that is not marked yet
   */
  async find(noticed: Offset | null): Promise<readonly LostRange[]> {
    const { state, alone } = this.parts;
    const found: FoundCorruption[] = [];
    await alone(async () => {
      for (const segment of this.#suspects(noticed)) found.push(...(await findCorruption(state, segment)));
    });
    return found
      .filter(({ next }) => next > state.start)
      .map(({ base, next, keptAt }) => ({ base: Math.max(base, state.start), next, isKept: keptAt !== null }));
  }

  /** Durably discards the corrupt records that `find` reports (salvage.ts). @throws DiskFault "full" */
  async giveUp(noticed: Offset | null): Promise<void> {
    const { parts } = this;
    const { state, writer, alone } = parts;
    if (noticed !== null) state.markCorrupt(noticed); // excludes the segment from further compaction
    await this.compaction.idle; // compaction uses the same temporary file names
    await alone(async () => {
      const segments = this.#suspects(noticed);
      if (segments.includes(state.active)) parts.appender.roll();
      await writer.settle();
      for (const segment of segments) await salvage(parts, segment, await findCorruption(state, segment));
    });
  }

  #suspects(noticed: Offset | null): readonly Segment[] {
    const { state } = this.parts;
    state.checkOpen();
    const offsets = state.corruptRanges.filter(({ next }) => next > state.start).map(({ base }) => base);
    return [...new Set([...offsets, ...(noticed === null ? [] : [noticed])].map((at) => this.#segmentAt(at)))]
      .filter(({ written }) => written > 0)
      .sort((a, b) => a.base - b.base);
  }

  #segmentAt(at: number): Segment {
    const { segments } = this.parts.state;
    return segments[segmentOf(segments, at)] as Segment;
  }
}
