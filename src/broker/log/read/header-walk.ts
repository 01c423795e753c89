/**
 * Steps from batch header to batch header. It only checks the framing: verified-header-walk.ts verifies the offsets.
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
import type { PooledFile } from "../files/file-pool.js";
import { LogError } from "../types.js";
import type { Search } from "./sync-or-async-search.js";

/** Most walks cover one index interval. Reads grow with the number of steps. */
const CHUNK_BYTES = { min: 8 * 1024, max: 256 * 1024 } as const;
const NO_BYTES: Buffer = Buffer.alloc(0);

export class HeaderWalk {
  #scratch = NO_BYTES;
  #chunkAt = 0;
  #end = 0;
  #beganAt = 0;
  position = 0;
  /** Batches passed since `begin`. */
  steps = 0;

  constructor(readonly file: PooledFile) {}

  get walkedBytes(): number {
    return this.position - this.#beganAt;
  }

  /** Moves to a batch's start. `end` is the end of the written batches. @returns false at the end */
  begin(position: number, end: number): Search<boolean> {
    this.#end = end;
    this.position = this.#beganAt = position;
    this.steps = 0;
    return this.#load();
  }

  /** @returns false at the end */
  next(): Search<boolean> {
    this.position += this.bytes;
    this.steps++;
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
  *nextBase(): Search<number> {
    const position = this.position + this.bytes;
    if (position >= this.#end) return Infinity;
    if (position + LOG_OVERHEAD_BYTES <= this.#chunkAt + this.#scratch.length)
      return baseOffsetAt(this.#scratch, position - this.#chunkAt);
    const bytes = yield { file: this.file, position, bytes: LOG_OVERHEAD_BYTES };
    return bytes.length < LOG_OVERHEAD_BYTES ? 0 : baseOffsetAt(bytes);
  }

  get header(): BatchHeader {
    return readBatchHeader(this.#scratch, this.position - this.#chunkAt);
  }

  *#load(): Search<boolean> {
    const left = this.#end - this.position;
    if (left <= 0) return false;
    if (this.position < this.#chunkAt || this.position + HEADER_BYTES > this.#chunkAt + this.#scratch.length) {
      this.#chunkAt = this.position;
      const bytes = Math.min(left, CHUNK_BYTES.max, CHUNK_BYTES.min + this.steps * HEADER_BYTES);
      this.#scratch = yield { file: this.file, position: this.position, bytes };
    }
    const at = this.position - this.#chunkAt;
    const readable = this.#scratch.length - at >= HEADER_BYTES && magicAt(this.#scratch, at) === MAGIC;
    const size = readable ? sizeAt(this.#scratch, at) : 0;
    if (size < HEADER_BYTES || size > left) {
      throw new LogError("corrupt-batch", `${this.file.path} has no batch at ${this.position}`);
    }
    return true;
  }
}
