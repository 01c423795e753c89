/**
 * Walks over the headers of a segment, and verifies what no checksum covers by the order of the batches. One that begins where its predecessor ends has the right base offset.
 * One behind a gap, which compaction may have left, is right if it ends before its successor begins. An index entry is only a hint: it counts if its batch agrees.
 */
import { isIntact } from "../../../protocol/records/batch.js";
import type { DiskFile } from "../../../platform/world/disk.js";
import { unlessDamaged } from "../recover/damaged-range.js";
import { LogError } from "../types.js";
import type { HeaderWalk } from "./header-walk.js";
import type { OffsetIndex } from "./offset-index.js";
import type { TimeEntry } from "./time-index.js";

export interface WalkedSegment {
  readonly base: number;
  /** All its offsets lie below. */
  readonly next: number;
  readonly file: DiskFile;
  readonly written: number;
}

/** The last offset of a batch, and where it begins. */
type Entry = ReturnType<OffsetIndex["entry"]>;

/** All steps throw LogError "corrupt-batch", with the first offset that is in doubt. */
export class OrderedWalk {
  /** The offset after the batch before the current one. */
  #from = 0;

  /** @param batch has the current header, until another walk uses it */
  constructor(
    readonly batch: HeaderWalk,
    readonly segment: WalkedSegment,
  ) {}

  /** Moves to an indexed batch at or before `position`, or to the first. @returns false without batches */
  begin(offsets: OffsetIndex | null, position = 0): boolean {
    const { base, file, written } = this.segment;
    let entry = offsets?.batchBefore(position);
    for (; entry !== undefined && entry.position > 0; entry = offsets?.batchBefore(entry.position - 1))
      if (this.beginAt(entry)) return true;
    this.#from = base;
    if (written === 0) return false;
    if (unlessDamaged(() => this.batch.begin(file, 0, written)) === null || !this.#isInOrder())
      throw this.#damaged(base);
    return true;
  }

  /** @returns false if that batch is not there */
  beginAt({ offset, position }: Entry): boolean {
    if (unlessDamaged(() => this.batch.begin(this.segment.file, position, this.segment.written)) !== true) return false;
    this.#from = this.batch.base;
    return this.batch.last === offset;
  }

  /** @returns false at the end */
  next(): boolean {
    const { position, bytes, base, last } = this.batch;
    const from = this.#from;
    this.#from = last + 1;
    try {
      if (!this.batch.next()) return false;
      if (this.#isInOrder()) return true;
    } catch (error) {
      if (!(error instanceof LogError)) throw error;
    }
    // The batch before may be the wrong one: in its offset, or in the length that led here.
    throw this.#damaged(base === from && this.#isIntact(position, bytes) ? last + 1 : from);
  }

  /** Before the current batch is relied on without a step to the next. */
  confirm(): void {
    if (this.batch.base > this.#from && this.batch.last >= this.batch.nextBase) throw this.#damaged(this.#from);
  }

  /**
   * Moves on to the first batch that ends at or after `offset`. If that lies in a gap, the batch before is verified: with a wrong length or count it would hide records.
   * @returns false at the end
   */
  seek(offset: number): boolean {
    const { batch, segment } = this;
    while (batch.last < offset) {
      const { position, bytes } = batch;
      const from = this.#from;
      const more = this.next();
      if ((more ? batch.base : segment.next) > offset && !this.#isIntact(position, bytes)) throw this.#damaged(from);
      if (!more) return false;
    }
    return true;
  }

  /** Whether the batch that this entry names has its timestamp. */
  hasTime(offsets: OffsetIndex, { timestampMs, offset }: TimeEntry): boolean {
    if (!this.begin(offsets, offsets.positionBefore(offset)) || !this.seek(offset)) return false;
    this.confirm();
    return this.batch.last === offset && this.batch.header.maxTimestamp === timestampMs;
  }

  #isInOrder(): boolean {
    const { base, last } = this.batch;
    return base >= this.#from && last >= base && last < this.segment.next;
  }

  #isIntact(position: number, bytes: number): boolean {
    const batch = Buffer.allocUnsafe(bytes);
    return this.segment.file.readAt(position, batch) === bytes && isIntact(batch, 0, bytes);
  }

  #damaged(at: number): LogError {
    return new LogError("corrupt-batch", `${this.segment.file.path} has a corrupt batch header at offset ${at}`, at);
  }
}
