/**
 * Rewrites a corrupt segment with batches from other replicas. Offsets that none of them supplies stay corrupt.
 *
 *   before   | batch |▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒| batch |
 *   after    | batch | fetched |▒▒▒| fetched | batch |
 */
import { assert } from "../../../platform/base/assert.js";
import { FIELD_AT, HEADER_BYTES, readBatchHeader, splitBatches, stampBase } from "../../../protocol/records/batch.js";
import type { EpochStart } from "../leader-epoch-cache.js";
import { placeholderFor, type CorruptRange } from "../recover/corrupt-range.js";
import type { Segment } from "../segment.js";
import { LogError } from "../types.js";
import { emptyBatches } from "./empty-batches.js";
import type { FoundCorruption } from "./locate-corruption.js";
import type { SegmentRewrite } from "./segment-rewrite.js";

/** Yields verified batches of the range in ascending order. They may leave gaps, and none is wholly deleted. */
export type BatchSource = (range: CorruptRange) => AsyncIterable<Uint8Array>;

export interface Spliced {
  readonly segment: Segment;
  /** The first and last fetched offsets, or null if nothing was fetched. */
  readonly fetched: CorruptRange | null;
  readonly fetchedBytes: number;
  /** The number of offsets that are still corrupt in the new segment. */
  readonly unfilled: number;
}

const OFFSETS_PER_SEGMENT_MAX = 0x7fffffff;

export class Splice {
  #fetched: CorruptRange | null = null;
  #fetchedBytes = 0;
  #unfilled = 0;
  /** Whether offsets that are not deleted stay corrupt. */
  #lacksRecords = false;
  #hasMarkers = false;
  #hasChanged = false;
  /** The ranges that are not replaced completely. */
  readonly #lacking = new Set<FoundCorruption>();
  /** Leader epochs that began within a corrupt range. */
  readonly #epochs: EpochStart[] = [];

  constructor(
    readonly rewrite: SegmentRewrite,
    readonly source: BatchSource,
    /** Durably saves the producer state at an offset. @returns false if it is awaited */
    readonly saveProducers: (at: number) => Promise<boolean>,
  ) {}

  /** @param dropsUnreadable whether offsets may stay corrupt although a bad sector may become readable again */
  async run(found: readonly FoundCorruption[], dropsUnreadable: boolean): Promise<Spliced> {
    const { rewrite } = this;
    const { state } = rewrite.parts;
    const { segment: old } = rewrite;
    let next = old.next;
    for (const range of found) {
      await rewrite.copyUpTo(range);
      if (range.base >= old.next) {
        this.#hasChanged = true; // the log has continued without these batches
        this.#lacking.add(range);
        continue;
      }
      const isFull = await this.#fetch(range);
      if (rewrite.next >= range.next || range.base >= range.next) continue;
      if (range.isDoubted && rewrite.next > range.base) continue; // the rest is a compaction gap
      if (!isFull && range.isDoubted && range.next > state.start) {
        await rewrite.copyDoubted(range); // it may be the last copy
        this.#unfilled += range.next - range.base;
        continue;
      }
      if (!isFull) await this.#fillDeleted(range, range.next);
      // Whole files may be missing after this one, with more records than a segment can hold.
      if (isFull || range.next - old.base > OFFSETS_PER_SEGMENT_MAX) next = rewrite.next;
      else await this.#leaveCorrupt(range, range.next);
    }
    if (!this.#hasChanged || (old.file.hasBadSector && this.#lacksRecords && !dropsUnreadable))
      throw new LogError("closed", `no replica supplies the records of ${old.file.path} any more`);
    for (const range of this.#lacking) await rewrite.quarantine(range);
    await rewrite.copyUpTo(null);
    const segment = await rewrite.commit({
      next,
      lacksAborted: old.lacksAborted && (this.#hasMarkers || this.#unfilled > 0),
      onSwap: () => {
        const isIndexed = !old.lacksAborted && state.corruption.unreplayedFrom === null;
        if (this.#hasMarkers && !isIndexed) state.corruption.noteMarkers(true);
        for (const { epoch, start } of this.#epochs)
          if (start >= state.start && epoch > state.epochs.epochAt(start)) state.insertEpoch(epoch, start);
      },
    });
    return { segment, fetched: this.#fetched, fetchedBytes: this.#fetchedBytes, unfilled: this.#unfilled };
  }

  /** @returns whether the segment is full, so that the rest of the range belongs in another */
  async #fetch(range: FoundCorruption): Promise<boolean> {
    const { rewrite } = this;
    const { segment, parts } = rewrite;
    const bytesMax =
      range.next < segment.next ? Infinity : Math.max(parts.state.settings.segmentBytes, segment.written);
    for await (const batches of this.source(range)) {
      const headers = splitBatches(batches).spans.map(({ position }) => readBatchHeader(batches, position));
      const base = headers[0]?.baseOffset ?? range.base;
      // The source has checked both (replication/repair/assess-reply.ts). Only the oldest batch may begin earlier.
      assert(rewrite.bytes === 0 || base >= rewrite.next, "fetched batches follow those that are kept");
      assert(
        headers.every(({ lastOffset }) => lastOffset < range.next),
        "fetched batches end within the corrupt range",
      );
      if (base > Math.max(rewrite.next, range.base) && !range.isDoubted) {
        await this.#fillDeleted(range, base);
        await this.#leaveCorrupt(range, base);
      }
      let bytes = 0;
      for (const header of headers) {
        const size = rewrite.bytes + bytes;
        const isTooLarge = size + header.bytes > bytesMax || header.lastOffset - segment.base > OFFSETS_PER_SEGMENT_MAX;
        if (isTooLarge && size > 0 && header.baseOffset > parts.state.start) break;
        bytes += header.bytes;
        this.#hasMarkers ||= header.control;
        this.#fetched = { base: this.#fetched?.base ?? header.baseOffset, next: header.lastOffset + 1 };
        // A doubted batch may have been given a later epoch than the batches after it had.
        const epoch = this.#epochs.at(-1)?.epoch ?? -1;
        if (header.leaderEpoch < epoch) stampBase(batches, bytes - header.bytes, { offset: header.baseOffset, epoch });
        if (header.leaderEpoch > epoch)
          this.#epochs.push({ epoch: header.leaderEpoch, start: Math.max(header.baseOffset, parts.state.start) });
      }
      this.#fetchedBytes += bytes;
      this.#hasChanged = true;
      if (bytes > 0) await rewrite.write(batches.subarray(0, bytes));
      if (bytes < batches.length) return true;
    }
    return false;
  }

  /** No replica serves offsets below the log start offset, and only the producer state depends on them. */
  async #fillDeleted(range: CorruptRange, upTo: number): Promise<void> {
    const { rewrite } = this;
    const { key, start, durableStart } = rewrite.parts.state;
    const gap = { base: Math.max(rewrite.next, range.base), next: Math.min(upTo, start) };
    // After a crash, the log would serve the empty batches in place of the records.
    if (gap.next > Math.max(gap.base, durableStart)) throw new LogError("closed", `the start of ${key} is not saved`);
    // Without that state, the offsets stay corrupt, so that a restart waits for it too.
    if (gap.base >= gap.next || !(await this.saveProducers(gap.next))) return;
    this.#hasChanged = true;
    for (const batch of emptyBatches(gap, rewrite.lastEpoch)) await rewrite.write(batch);
  }

  /** Writes a header with a wrong checksum. Every release takes a mere gap between batches for compaction. */
  async #leaveCorrupt(range: FoundCorruption, next: number): Promise<void> {
    const { rewrite } = this;
    const { base, timestampMs } = range;
    const gap = { base: Math.max(rewrite.next, base), next };
    if (gap.base >= next) return;
    const { bytes } = placeholderFor(gap, { position: 0, bytes: HEADER_BYTES, epoch: rewrite.lastEpoch, timestampMs });
    bytes.writeInt32BE(~bytes.readInt32BE(FIELD_AT.crc), FIELD_AT.crc);
    await rewrite.write(bytes);
    this.#lacking.add(range);
    this.#lacksRecords ||= next > rewrite.parts.state.start;
    this.#unfilled += next - gap.base;
  }
}
