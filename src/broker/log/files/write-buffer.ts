/**
 * The newest bytes of a file, while they are only in memory. They are kept in chunks, so that growth copies nothing.
 */
import type { BufferPool } from "../../../platform/base/buffer-pool.js";

/** Chunks double up to this size, which limits the unused space. */
const CHUNK_MAX_BYTES = 64 * 1024;

export class WriteBuffer {
  /** All chunks except the last are full. */
  readonly #chunks: Buffer[] = [];
  #capacity = 0;
  #length = 0;

  /** @param position the file position of the first buffered byte */
  constructor(
    private readonly pool: BufferPool,
    readonly position: number,
  ) {}

  get length(): number {
    return this.#length;
  }

  /** Valid until `release`. */
  get parts(): readonly Uint8Array[] {
    const last = this.#chunks.length - 1;
    return this.#chunks.map((chunk, i) => (i < last ? chunk : chunk.subarray(0, chunk.length - this.#freeBytes)));
  }

  get #freeBytes(): number {
    return this.#capacity - this.#length;
  }

  append(parts: readonly Uint8Array[]): void {
    for (const part of parts)
      for (let at = 0; at < part.length;) {
        if (this.#freeBytes === 0) this.#addChunk(part.length - at);
        const chunk = this.#chunks[this.#chunks.length - 1] as Buffer;
        const count = Math.min(this.#freeBytes, part.length - at);
        chunk.set(count === part.length ? part : part.subarray(at, at + count), chunk.length - this.#freeBytes);
        this.#length += count;
        at += count;
      }
  }

  #addChunk(neededBytes: number): void {
    const chunk = this.pool.take(Math.min(CHUNK_MAX_BYTES, Math.max(neededBytes, this.#length)));
    this.#chunks.push(chunk);
    this.#capacity += chunk.length;
  }

  /** Copies the buffered part of a read at `position` into `into`. @returns the number of bytes copied */
  copyInto(position: number, into: Uint8Array): number {
    const first = position - this.position;
    const end = Math.min(this.#length, first + into.length);
    let copied = 0;
    // Most reads want the newest bytes, so the search runs backwards.
    for (let i = this.#chunks.length - 1, start = this.#capacity; i >= 0 && start > first; i--) {
      const chunk = this.#chunks[i] as Buffer;
      const to = Math.min(end, start);
      start -= chunk.length;
      const from = Math.max(first, start);
      if (from < to) copied += chunk.copy(into, from - first, from - start, to - start);
    }
    return copied;
  }

  release(): void {
    for (const chunk of this.#chunks) this.pool.give(chunk);
  }
}
