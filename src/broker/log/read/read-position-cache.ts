/**
 * Caches the positions at which a log's last cold reads ended. A cold read also reads the next batch header, so a
 * sequential reader's next fetch needs one thread pool round trip instead of two or three.
 */
import { HEADER_BYTES, MAGIC, readBatchHeader } from "../../../protocol/records/batch.js";
import type { Segment } from "../segment.js";
import type { ReadPlan } from "../types.js";

const BOOKMARKS_MAX = 4;

export interface BatchLocation {
  readonly position: number;
  readonly bytes: number;
  readonly base: number;
  readonly last: number;
  readonly epoch: number;
}

export class ReadPositionCache {
  #marks: readonly (BatchLocation & { readonly file: object; readonly layout: number })[] = [];

  /**
   * @param header the batch header that follows the plan's bytes
   * @param layout the log's layout version when the read began
   */
  note({ ranges, next, stamps }: ReadPlan, header: Uint8Array, layout: number): void {
    const range = ranges.at(-1);
    const {
      baseOffset: base,
      lastOffset: last,
      leaderEpoch: epoch,
      bytes,
      magic,
      recordCount,
    } = readBatchHeader(header);
    // An approximate (`isRough`) plan ends at an index entry, which must match its batch.
    if (range === undefined || stamps?.isRough !== true || last !== next) return;
    if (magic !== MAGIC || bytes < HEADER_BYTES || recordCount <= 0) return;
    const others = this.#marks.filter((mark) => mark.base !== stamps.first).slice(1 - BOOKMARKS_MAX);
    this.#marks = [
      ...others,
      { file: range.file, layout, position: range.position + range.bytes, bytes, base, last, epoch },
    ];
  }

  /** Returns the cached position of the non-empty batch that begins at `from`, or null. */
  find({ file, written }: Segment, from: number, layout: number): BatchLocation | null {
    const mark = this.#marks.find((one) => one.base === from && one.file === file && one.layout === layout);
    return mark !== undefined && mark.position + mark.bytes <= written ? mark : null;
  }
}
