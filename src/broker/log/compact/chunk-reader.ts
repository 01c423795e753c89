/**
 * Reads a sealed segment in chunks of complete batches, alternating between two buffers: one is filled while the other
 * is processed.
 */
import { HEADER_BYTES, lastOffsetAt, sizeAt } from "../../../protocol/records/batch.js";
import type { DiskFile } from "../../../platform/world/disk.js";
import { PassEnded } from "./types.js";

const CHUNK_BYTES = 1024 * 1024;
/** No broker accepts a larger request. */
const BATCH_MAX_BYTES = 128 * 1024 * 1024;

/** A chunk's bytes stay valid during the next read, and are overwritten by the read after that. */
export interface Chunk {
  readonly bytes: Uint8Array;
  /** The lowest possible base offset of a batch in this chunk. */
  readonly from: number;
  /** The `from` of the next chunk. */
  readonly next: number;
  /** Contains the last batch of its segment. */
  readonly isLast: boolean;
}

export class ChunkBuffers {
  readonly #buffers = [Buffer.allocUnsafeSlow(CHUNK_BYTES), Buffer.allocUnsafeSlow(CHUNK_BYTES)];
  #turn = 0;

  next(): Buffer {
    this.#turn = 1 - this.#turn;
    return this.#buffers[this.#turn] as Buffer;
  }

  /** Replaces the current buffer by a larger one, for a single batch. */
  grown(bytes: number): Buffer {
    return (this.#buffers[this.#turn] = Buffer.allocUnsafeSlow(bytes));
  }
}

export class ChunkReader {
  #position = 0;
  #from: number;

  constructor(
    readonly segment: { readonly base: number; readonly file: DiskFile; readonly written: number },
    readonly buffers: ChunkBuffers,
  ) {
    this.#from = segment.base;
  }

  /** Returns null at the end of the segment. Invalid bytes are passed through for the compactor to report. */
  async next(): Promise<Chunk | null> {
    const { file, written } = this.segment;
    const left = written - this.#position;
    if (left === 0) return null;
    let read = await this.#read(this.buffers.next());
    let whole = wholeBatches(read);
    const size = read.length < HEADER_BYTES ? 0 : sizeAt(read);
    if (whole.bytes === 0 && size > read.length && size <= left) {
      if (size > BATCH_MAX_BYTES)
        throw new PassEnded("large batch", `${file.path} has a batch of ${size} bytes`, this.#from);
      read = await this.#read(this.buffers.grown(size));
      whole = wholeBatches(read);
    }
    if (read.length === 0) throw new PassEnded("damage", `unexpected end of segment file ${file.path}`, this.#from);
    const bytes = whole.bytes === 0 ? read : read.subarray(0, whole.bytes);
    const from = this.#from;
    this.#position += bytes.length;
    if (whole.bytes > 0) this.#from = lastOffsetAt(read, whole.lastAt) + 1;
    return { bytes, from, next: this.#from, isLast: this.#position === written };
  }

  async #read(buffer: Buffer): Promise<Buffer> {
    const { file, written } = this.segment;
    const wanted = buffer.subarray(0, Math.min(buffer.length, written - this.#position));
    return wanted.subarray(0, await file.read(this.#position, wanted));
  }
}

function wholeBatches(bytes: Uint8Array): { readonly bytes: number; readonly lastAt: number } {
  let at = 0;
  let lastAt = 0;
  while (bytes.length - at >= HEADER_BYTES) {
    const size = sizeAt(bytes, at);
    if (size < HEADER_BYTES || at + size > bytes.length) break;
    lastAt = at;
    at += size;
  }
  return { bytes: at, lastAt };
}
