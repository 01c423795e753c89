/**
 * Pooled copies of replicated batches that wait for a running sync. At high throughput nearly all batches do, and
 * allocating a buffer for each would cause frequent full garbage collections.
 */
import type { BufferPool } from "../../../platform/base/buffer-pool.js";

export class BatchBufferPool {
  /** In offset order. Each remembers its pool, because the log can move to another directory. */
  readonly #lent: { readonly pool: BufferPool; readonly buffer: Uint8Array; readonly end: number }[] = [];

  /** @returns a copy that is valid until the log is written up to `end` */
  copy(pool: BufferPool, batches: Uint8Array, end: number): Uint8Array {
    const { length } = batches;
    if (!pool.takes(length) || pool.sizeFor(length) > 2 * length) return new Uint8Array(batches);
    const buffer = pool.take(length).subarray(0, length);
    buffer.set(batches);
    this.#lent.push({ pool, buffer, end });
    return buffer;
  }

  release(writtenEnd: number): void {
    for (let first = this.#lent[0]; first !== undefined && first.end <= writtenEnd; first = this.#lent[0]) {
      first.pool.give(first.buffer);
      this.#lent.shift();
    }
  }
}
