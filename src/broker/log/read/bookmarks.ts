/**
 * Where the last cold reads of a log have ended. Such a read also gets the next header, so that a sequential reader's
 * next fetch needs one trip through the thread pool instead of two or three.
 */
import { HEADER_BYTES, MAGIC, readBatchHeader } from "../../../protocol/records/batch.js";
import type { Segment } from "../segment.js";
import type { ReadPlan } from "../types.js";

const BOOKMARKS_MAX = 4;

export interface Place {
  readonly position: number;
  readonly bytes: number;
  readonly base: number;
  readonly last: number;
  readonly epoch: number;
}

export class Bookmarks {
  #marks: readonly (Place & { readonly file: object; readonly layout: number })[] = [];

  /** @param header follows the plan's bytes. @param layout the log's when the read began */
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
    // A rough plan ends at an index entry, which has to agree with its batch.
    if (range === undefined || stamps?.isRough !== true || last !== next) return;
    if (magic !== MAGIC || bytes < HEADER_BYTES || recordCount <= 0) return;
    const others = this.#marks.filter((mark) => mark.base !== stamps.first).slice(1 - BOOKMARKS_MAX);
    this.#marks = [
      ...others,
      { file: range.file, layout, position: range.position + range.bytes, bytes, base, last, epoch },
    ];
  }

  /** The batch that begins at `from`, if it is known. It has records. */
  find({ file, written }: Segment, from: number, layout: number): Place | null {
    const mark = this.#marks.find((one) => one.base === from && one.file === file && one.layout === layout);
    return mark !== undefined && mark.position + mark.bytes <= written ? mark : null;
  }
}
