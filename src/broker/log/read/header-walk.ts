/**
 * Steps from batch header to batch header in the page cache, with one pread per chunk, so that a read can be planned synchronously. It only checks the
 * framing: ordered-walk.ts verifies the offsets.
 */
import {
  HEADER_BYTES,
  LOG_OVERHEAD_BYTES,
  MAGIC,
  baseOffsetAt,
  lastOffsetAt,
  leaderEpochAt,
  magicAt,
  readBatchHeader,
  recordCountAt,
  sizeAt,
  type BatchHeader,
} from "../../../protocol/records/batch.js";
import type { DiskFile } from "../../../platform/world/disk.js";
import { LogError } from "../types.js";

const CHUNK_BYTES = 16 * 1024;

export class HeaderWalk {
  readonly #scratch = Buffer.allocUnsafeSlow(CHUNK_BYTES);
  #file: DiskFile | null = null;
  #chunkAt = 0;
  #chunkBytes = 0;
  #end = 0;
  position = 0;

  /** Moves to a batch's start. `end` is the end of the written batches. @returns false at the end */
  begin(file: DiskFile, position: number, end: number): boolean {
    this.#file = file;
    this.#chunkBytes = 0;
    this.#end = end;
    this.position = position;
    return this.#load();
  }

  /** @returns false at the end */
  next(): boolean {
    this.position += this.bytes;
    return this.#load();
  }

  get base(): number {
    return baseOffsetAt(this.#scratch, this.position - this.#chunkAt);
  }

  get last(): number {
    return lastOffsetAt(this.#scratch, this.position - this.#chunkAt);
  }

  get bytes(): number {
    return sizeAt(this.#scratch, this.position - this.#chunkAt);
  }

  get epoch(): number {
    return leaderEpochAt(this.#scratch, this.position - this.#chunkAt);
  }

  get isEmpty(): boolean {
    return this.bytes === HEADER_BYTES && recordCountAt(this.#scratch, this.position - this.#chunkAt) === 0;
  }

  /** The base offset of the batch after this one, unchecked; Infinity at the end. */
  get nextBase(): number {
    const position = this.position + this.bytes;
    if (position >= this.#end) return Infinity;
    if (position + LOG_OVERHEAD_BYTES <= this.#chunkAt + this.#chunkBytes)
      return baseOffsetAt(this.#scratch, position - this.#chunkAt);
    const bytes = Buffer.alloc(LOG_OVERHEAD_BYTES);
    this.#file?.readAt(position, bytes);
    return baseOffsetAt(bytes);
  }

  get header(): BatchHeader {
    return readBatchHeader(this.#scratch, this.position - this.#chunkAt);
  }

  #load(): boolean {
    const left = this.#end - this.position;
    if (left <= 0 || this.#file === null) return false;
    if (this.position < this.#chunkAt || this.position + HEADER_BYTES > this.#chunkAt + this.#chunkBytes) {
      this.#chunkAt = this.position;
      this.#chunkBytes = this.#file.readAt(this.position, this.#scratch.subarray(0, Math.min(CHUNK_BYTES, left)));
    }
    const at = this.position - this.#chunkAt;
    const readable = this.#chunkBytes - at >= HEADER_BYTES && magicAt(this.#scratch, at) === MAGIC;
    const size = readable ? sizeAt(this.#scratch, at) : 0;
    if (size < HEADER_BYTES || size > left) {
      throw new LogError("corrupt-batch", `${this.#file.path} has no batch at ${this.position}`);
    }
    return true;
  }
}
