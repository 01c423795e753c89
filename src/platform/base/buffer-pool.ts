/** Reuses buffers: touching a page for the first time costs far more than a warm page, and so does collecting it. */
import { assert } from "./assert.js";

const SMALLEST_BYTES = 4096;

export class BufferPool {
  readonly #keepMaxBytes: number;
  readonly #largestBytes: number;
  readonly #free: Buffer[][] = [];
  /** Lent buffers. One that was given back twice would have two owners. */
  readonly #out = new WeakMap<ArrayBufferLike, Buffer>();
  #kept = 0;

  constructor(options: { readonly keepMaxBytes: number; readonly largestBytes: number }) {
    this.#keepMaxBytes = options.keepMaxBytes;
    this.#largestBytes = options.largestBytes;
  }

  /** Size of the buffer that `take(bytes)` returns. */
  sizeFor(bytes: number): number {
    return SMALLEST_BYTES << levelOf(bytes);
  }

  takes(bytes: number): boolean {
    return bytes <= this.#largestBytes;
  }

  /** An uninitialized buffer of at least `bytes`. */
  take(bytes: number): Buffer {
    return this.takeKept(bytes) ?? this.#lend(Buffer.allocUnsafeSlow(this.sizeFor(bytes)));
  }

  /** The same, or null if none is free. */
  takeKept(bytes: number): Buffer | null {
    assert(bytes <= this.#largestBytes, "a pooled buffer has at most the pool's largest size");
    const found = this.#free[levelOf(bytes)]?.pop();
    if (found === undefined) return null;
    this.#kept -= found.length;
    return this.#lend(found);
  }

  /** Takes back a buffer, or a view of it from its first byte. */
  give(view: Uint8Array): void {
    const buffer = this.#out.get(view.buffer);
    assert(buffer !== undefined && view.byteOffset === 0, "a buffer comes back once, to the pool that lent it");
    this.#out.delete(view.buffer);
    if (this.#kept + buffer.length > this.#keepMaxBytes) return;
    this.#kept += buffer.length;
    (this.#free[levelOf(buffer.length)] ??= []).push(buffer);
  }

  /** It belongs to this pool and was not given back. */
  lent(view: Uint8Array): boolean {
    return this.#out.has(view.buffer);
  }

  #lend(buffer: Buffer): Buffer {
    this.#out.set(buffer.buffer, buffer);
    return buffer;
  }
}

function levelOf(bytes: number): number {
  return bytes <= SMALLEST_BYTES ? 0 : 32 - Math.clz32((bytes - 1) >> 12);
}
