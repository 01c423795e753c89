/**
 * Iterates over a segment's batch headers, and uses their order to verify base offsets, which the checksum does not
 * cover. A batch that begins where its predecessor ends is correct. A batch after a compaction gap is correct if it
 * ends before its successor begins. An index entry is only a hint, and is trusted only if it matches its batch.
 */
import { crc32c } from "../../../platform/base/crc32c.js";
import { CHECKSUM_FROM, FIELD_AT } from "../../../protocol/records/batch.js";
import type { Segment } from "../segment.js";
import { LogError, type OffsetGaps } from "../types.js";
import { HeaderWalk } from "./header-walk.js";
import type { IndexFiles } from "./index-files.js";
import type { OffsetEntry } from "./paged-index.js";
import { unlessCorrupt, type Search } from "./sync-or-async-search.js";
import type { TimeEntry } from "./time-index.js";

export type WalkedSegment = Readonly<Pick<Segment, "base" | "next" | "file" | "written" | "offsets">>;

/** A corrupt length may claim a gigabyte, so a batch is verified in pieces. */
const PIECE_BYTES = 256 * 1024;
/** The default of `replica.fetch.response.max.bytes`. */
const APPEND_MAX_BYTES = 10 * 1024 * 1024;

/** Each step may throw LogError "corrupt-batch" with the first suspect offset. */
export class VerifiedHeaderWalk {
  /** The current header. */
  readonly batch: HeaderWalk;
  /** The end offset of the previous batch. */
  #from = 0;

  constructor(
    readonly indexes: IndexFiles,
    readonly segment: WalkedSegment,
  ) {
    this.batch = new HeaderWalk(segment.file);
  }

  /** The end offset of the batches before the current position. */
  get passed(): number {
    return this.#from;
  }

  /** Moves to an indexed batch that ends at or before `offset`, or to the first. @returns false without batches */
  *begin(offset = -1): Search<boolean> {
    if (yield* this.beginIndexed(offset)) return true;
    const { base, written } = this.segment;
    this.#from = base;
    if (written === 0) return false;
    if ((yield* unlessCorrupt(this.batch.begin(0, written))) === null || !this.#isInOrder())
      throw this.#corruptionError(base);
    return true;
  }

  /** @returns false if no indexed batch ends at or before `offset` */
  *beginIndexed(offset: number): Search<boolean> {
    const { base, offsets } = this.segment;
    if (offset <= base) return false;
    const source = this.indexes.source(this.segment, offsets);
    for (let limit = Infinity, skipped = 0; ; skipped = 2 * skipped + 1) {
      const hit = yield* offsets.findLast(source, (entry) => entry.offset <= offset, limit);
      if (hit === null) return false;
      // A walk from within a corrupt range would miss its placeholder, and never reach the intact batches after it.
      const isUsable = !this.segment.file.isInsidePlaceholder(hit.entry.position);
      if (isUsable && ((yield* this.beginAt(hit.entry)) || (yield* unlessCorrupt(this.#reach(hit.entry))) === true))
        return true;
      limit = hit.rank - skipped;
    }
  }

  /** Moves to an index entry's position. @returns false if the batch there does not match the entry */
  *beginAt({ offset, position }: OffsetEntry): Search<boolean> {
    if ((yield* unlessCorrupt(this.batch.begin(position, this.segment.written))) !== true) return false;
    this.#from = this.batch.base;
    return this.batch.last === offset;
  }

  /** @returns false at the end */
  *next(): Search<boolean> {
    const { position, bytes, base, last } = this.batch;
    const from = this.#from;
    this.#from = last + 1;
    try {
      if (!(yield* this.batch.next())) return false;
      if (this.#isInOrder()) return true;
    } catch (error) {
      if (!(error instanceof LogError)) throw error;
    }
    // The corrupt batch may be the previous one, whose offset or length led to this position.
    throw this.#corruptionError(base === from && (yield* this.#isIntact(position, bytes)) ? last + 1 : from);
  }

  /** Verifies the current batch's offsets against its successor. Needed to trust a batch without calling `next`. */
  *confirm(gaps: OffsetGaps = "expected"): Search<void> {
    if (this.batch.base <= this.#from) return;
    const fits = gaps !== "corrupt" && this.batch.last < (yield* this.batch.nextBase());
    if (!fits || (gaps === "possible" && !(yield* this.#isSuccessorIntact()))) throw this.#corruptionError(this.#from);
  }

  /** Verifies the checksum of the current batch. */
  *verify(): Search<void> {
    if (!(yield* this.#isIntact(this.batch.position, this.batch.bytes))) throw this.#corruptionError(this.#from);
  }

  /**
   * Advances to the first batch that ends at or after `offset`. If `offset` is in a gap, the preceding batch's checksum
   * is verified, because a corrupt length or count could hide records.
   * @returns false at the end
   */
  *seek(offset: number): Search<boolean> {
    const { batch, segment } = this;
    while (batch.last < offset) {
      const { position, bytes } = batch;
      const from = this.#from;
      const more = yield* this.next();
      if ((more ? batch.base : segment.next) > offset && !(yield* this.#isIntact(position, bytes)))
        throw this.#corruptionError(from);
      if (!more) return false;
    }
    return true;
  }

  /** Moves to the batch that this entry names. @returns whether it has the entry's timestamp */
  *hasTime({ timestampMs, offset }: TimeEntry): Search<boolean> {
    if (!(yield* this.begin(offset)) || !(yield* this.seek(offset))) return false;
    yield* this.confirm();
    return this.batch.last === offset && this.batch.header.maxTimestamp === timestampMs;
  }

  /**
   * Before 4.0.1, Kafka indexes several batches that it appends together, as followers and the cleaner do, by the
   * position of the first and the offset of the last. A takeover keeps such indexes.
   */
  *#reach({ offset, position }: OffsetEntry): Search<boolean> {
    const { batch, segment } = this;
    this.#from = segment.base;
    if (!(yield* batch.begin(position, segment.written)) || !this.#isInOrder()) return false;
    while (batch.last < offset && batch.walkedBytes < APPEND_MAX_BYTES) if (!(yield* this.next())) return false;
    return batch.last === offset;
  }

  #isInOrder(): boolean {
    const { base, last } = this.batch;
    return base >= this.#from && last >= base && last < this.segment.next;
  }

  /** True at the end, where the segment's end offset limits the batch. */
  *#isSuccessorIntact(): Search<boolean> {
    const next = new HeaderWalk(this.segment.file);
    const found = yield* unlessCorrupt(next.begin(this.batch.position + this.batch.bytes, this.segment.written));
    return found === false || (found === true && (yield* this.#isIntact(next.position, next.bytes)));
  }

  *#isIntact(position: number, bytes: number): Search<boolean> {
    const { file } = this.segment;
    const first = yield { file, position, bytes: Math.min(PIECE_BYTES, bytes) };
    if (first.length < CHECKSUM_FROM) return false;
    let sum = crc32c(first.subarray(CHECKSUM_FROM));
    for (let at = PIECE_BYTES; at < bytes; at += PIECE_BYTES)
      sum = crc32c(yield { file, position: position + at, bytes: Math.min(PIECE_BYTES, bytes - at) }, sum);
    return sum === first.readUInt32BE(FIELD_AT.crc);
  }

  #corruptionError(at: number): LogError {
    return new LogError("corrupt-batch", `${this.segment.file.path} has a corrupt batch header at offset ${at}`, at);
  }
}
