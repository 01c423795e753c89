/** The newest bytes of a file, while they are only in memory. */
import type { BufferPool } from "../../../platform/base/buffer-pool.js";
import { bytesTotal } from "../../../platform/base/bytes.js";

export class HeldBytes {
  #buffer: Buffer;
  #length = 0;

  /** @param position of the first in the file */
  constructor(
    private readonly pool: BufferPool,
    readonly position: number,
  ) {
    this.#buffer = pool.take(1);
  }

  get length(): number {
    return this.#length;
  }

  /** Valid until the next change. */
  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }

  append(parts: readonly Uint8Array[]): void {
    const length = this.#length + bytesTotal(parts);
    if (length > this.#buffer.length) {
      const larger = this.pool.take(length);
      larger.set(this.bytes);
      this.pool.give(this.#buffer);
      this.#buffer = larger;
    }
    for (const part of parts) {
      this.#buffer.set(part, this.#length);
      this.#length += part.length;
    }
  }

  /** Fills the part of `into` that is held, for a read from `position` on. @returns how many bytes that is */
  copyInto(position: number, into: Uint8Array): number {
    const from = Math.max(0, position - this.position);
    const to = Math.min(this.#length, position + into.length - this.position);
    return from < to ? this.#buffer.copy(into, this.position + from - position, from, to) : 0;
  }

  release(): void {
    this.pool.give(this.#buffer);
  }
}
