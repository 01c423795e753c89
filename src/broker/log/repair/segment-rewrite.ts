/**
 * Writes a new copy of a corrupt segment, from its intact batches and replacements for the others. The copy is swapped
 * in as in compaction, so a crash leaves either the old or the new segment.
 */
import { assert } from "../../../platform/base/assert.js";
import { HEADER_BYTES, isIntact, readBatchHeader, sizeAt, splitBatches } from "../../../protocol/records/batch.js";
import { CleanedSegment } from "../compact/cleaned-segment.js";
import { swapIn } from "../compact/swap.js";
import type { CompactionParts } from "../compact/types.js";
import { segmentName } from "../files/file-names.js";
import { findAborted } from "../read/find-aborted.js";
import { READ_MAX_BYTES } from "../read/pooled-buffer-reads.js";
import { unlessCorrupt } from "../read/sync-or-async-search.js";
import { quarantine } from "../recover/quarantine.js";
import { Segment } from "../segment.js";
import { LogError } from "../types.js";
import { withoutPlaceholders } from "./doubted-batches.js";
import type { FoundCorruption } from "./locate-corruption.js";

export class SegmentRewrite {
  #cleaned: CleanedSegment | null = null;
  #position = 0;
  #isSwapping = false;
  /** The leader epoch of the last written batch. */
  lastEpoch = 0;
  readonly #open = { retire: () => this.#cleaned?.close() };

  /**
   * @param check throws if the log has changed, so that the rewrite is obsolete
   */
  constructor(
    readonly parts: CompactionParts,
    readonly segment: Segment,
    readonly check: () => void,
  ) {
    check();
    assert(segment.sealed && segment.next <= parts.state.durableEnd, "only a sealed and synced segment is rewritten");
  }

  /** The end offset of the written batches. */
  get next(): number {
    return this.#cleaned?.segment.next ?? this.segment.base;
  }

  get bytes(): number {
    return this.#cleaned?.segment.bytes ?? 0;
  }

  /** Copies the batches before `range`, or all remaining ones. @throws LogError "corrupt-batch" */
  async copyUpTo(range: FoundCorruption | null): Promise<void> {
    const { file, written } = this.segment;
    const read = async (count: number) => {
      const bytes = Buffer.alloc(count);
      await file.read(this.#position, bytes);
      return bytes;
    };
    for (const end = range?.from ?? written; this.#position < end;) {
      const chunk = await read(Math.min(READ_MAX_BYTES, end - this.#position));
      const whole = splitBatches(chunk).end.at;
      const isLarge = whole === 0 && chunk.length >= HEADER_BYTES && sizeAt(chunk) > chunk.length;
      const batches = isLarge ? await read(Math.min(sizeAt(chunk), end - this.#position)) : chunk.subarray(0, whole);
      this.#verify(batches, range?.base);
      await this.write(batches);
      this.#position += batches.length;
    }
    this.#position = range?.to ?? written;
  }

  /** Copies a batch whose leader epoch is in doubt, so that it stays in doubt. @throws LogError "corrupt-batch" */
  async copyDoubted({ from, to, next }: FoundCorruption): Promise<void> {
    const { parts, segment, lastEpoch } = this;
    const batch = Buffer.alloc(to - from);
    await withoutPlaceholders(parts.state, segment, to, (file) => file.read(from, batch));
    this.#verify(batch, next);
    await this.write(batch);
    this.lastEpoch = lastEpoch;
  }

  /** The disk may have altered more batches since the scan. No checksum covers a base offset, so `limit` bounds it. */
  #verify(batches: Uint8Array, limit = Infinity): void {
    const end = Math.min(limit, this.segment.next);
    const { spans } = splitBatches(batches);
    let { next } = this;
    const isValid = ({ position, bytes }: (typeof spans)[number]) => {
      const { baseOffset, lastOffset } = readBatchHeader(batches, position);
      if (!isIntact(batches, position, bytes) || baseOffset < next || lastOffset >= end) return false;
      next = lastOffset + 1;
      return true;
    };
    if (spans.length === 0 || !spans.every(isValid))
      throw new LogError("corrupt-batch", `${this.segment.file.path} has a corrupt batch at ${next}`, next);
  }

  async write(batches: Uint8Array): Promise<void> {
    this.check();
    const { services, files, state } = this.parts;
    if (this.#cleaned === null) {
      // The log start offset may lie within the first batch, whose base was unknown while its file was missing.
      const base = Math.min(this.segment.base, readBatchHeader(batches).baseOffset);
      this.#cleaned = new CleanedSegment(services, files, base, state.indexIntervalBytes);
      state.trackFile(this.#open);
    }
    await this.#cleaned.write(batches);
    this.lastEpoch = readBatchHeader(batches, splitBatches(batches).spans.at(-1)?.position).leaderEpoch;
  }

  /** Saves the bytes of a range that the copy will lack, for an operator to inspect. */
  async quarantine({ base, from, to }: FoundCorruption): Promise<void> {
    if (from >= to || this.segment.file.isMissing) return;
    const { services, files } = this.parts;
    const file = services.files.existing(this.segment.file.path, to); // the log's handle returns placeholders
    file.hasBadSector = this.segment.file.hasBadSector;
    await quarantine(services, files.path(segmentName(base, "damaged")), { file, from, to }).finally(() =>
      file.retire(),
    );
  }

  /**
   * Completes the copy, and swaps it in. If it ends early, the remaining offsets become a segment without a file.
   * @param options.lacksAborted whether the transaction index may lack markers of the replacements
   * @param options.onSwap runs in the log's serial queue, immediately before the swap
   */
  async commit(options: { readonly next: number; readonly lacksAborted: boolean; onSwap(): void }): Promise<Segment> {
    const { parts, segment } = this;
    const { services, state, files, taskQueue } = parts;
    const cleaned = this.#cleaned;
    const { next } = options;
    assert(cleaned !== null, "a rewrite has a batch");
    assert(this.#position >= segment.written, "every intact batch is copied before the segment is replaced");
    const aborted = await services.searches.later(unlessCorrupt(findAborted([segment], segment.base, Infinity)));
    cleaned.addAborted((aborted ?? []).filter(({ lastOffset }) => lastOffset < next));
    cleaned.segment.lacksAborted = options.lacksAborted || aborted === null;
    await cleaned.finish();
    cleaned.close();
    const missing = (base: number, end: number) => {
      const file = services.files.existing(files.path(segmentName(base, "log")), 0);
      return Segment.missing(file, { base, next: end }, segment.lastAppendMs);
    };
    let fresh = segment;
    await taskQueue.run(async () => {
      this.check();
      const old = cleaned.base < segment.base ? missing(cleaned.base, segment.next) : segment;
      if (old !== segment) {
        await services.disk.unlink(segment.file.path);
        state.insertMissing(segment, old);
      }
      if (next < old.next) state.insertMissing(old, missing(next, old.next));
      options.onSwap();
      this.#isSwapping = true;
      fresh = await swapIn(parts, [old], cleaned);
    });
    return fresh;
  }

  /** Removes the copy unless it has become part of the log. */
  async close(): Promise<void> {
    const { state } = this.parts;
    state.untrackFile(this.#open);
    this.#cleaned?.close();
    const isSwapped = this.#isSwapping && !state.segments.includes(this.segment);
    if (!isSwapped && !state.closed) await this.#cleaned?.discard();
  }
}
