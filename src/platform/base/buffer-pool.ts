/** Reuses buffers, because new ones incur page faults and garbage collection. */
import { assert } from "./assert.js";

const SMALLEST_BYTES = 4096;

/** Counts the idle buffers of several pools. */
interface SharedLimit {
  readonly freeBytes: number;
  add(bytes: number): void;
}

export class BufferPool {
  readonly #keepMaxBytes: number;
  readonly #largestBytes: number;
  readonly #free: Buffer[][] = [];
  /** The buffers currently on loan. Tracked to detect a double release, which would give a buffer two owners. */
  readonly #out = new WeakMap<ArrayBufferLike, Buffer>();
  readonly #share: SharedLimit | null;
  #kept = 0;

  constructor(options: { readonly keepMaxBytes: number; readonly largestBytes: number; readonly share?: SharedLimit }) {
    this.#share = options.share ?? null;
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

  /** Like `take`, but returns null instead of allocating. */
  takeKept(bytes: number): Buffer | null {
    assert(bytes <= this.#largestBytes, "a pooled buffer has at most the pool's largest size");
    const found = this.#free[levelOf(bytes)]?.pop();
    if (found === undefined) return null;
    this.#count(-found.length);
    return this.#lend(found);
  }

  /** Returns a buffer to the pool. The view must start at the buffer's first byte. */
  give(view: Uint8Array): void {
    const buffer = this.#out.get(view.buffer);
    assert(buffer !== undefined && view.byteOffset === 0, "a buffer comes back once, to the pool that lent it");
    this.#out.delete(view.buffer);
    if (this.#share !== null && !this.#fits(buffer)) this.#evictFor(buffer);
    if (!this.#fits(buffer)) return;
    this.#count(buffer.length);
    (this.#free[levelOf(buffer.length)] ??= []).push(buffer);
  }

  /** Releases a buffer that may not belong to this pool. The simulator overwrites it either way. */
  giveIfLent(view: Uint8Array): void {
    if (this.lent(view)) this.give(view);
  }

  /** Whether the buffer is currently on loan from this pool. */
  lent(view: Uint8Array): boolean {
    return this.#out.has(view.buffer);
  }

  #fits({ length }: Buffer): boolean {
    return this.#kept + length <= this.#keepMaxBytes && length <= (this.#share?.freeBytes ?? Infinity);
  }

  /** Drops one buffer of another size. Otherwise sizes that are no longer used would occupy the share permanently. */
  #evictFor({ length }: Buffer): void {
    if (length > this.#keepMaxBytes) return;
    const others = this.#free.findLast((list: Buffer[] | undefined) => (list?.[0]?.length ?? length) !== length);
    this.#count(-(others?.pop()?.length ?? 0));
  }

  #count(bytes: number): void {
    this.#kept += bytes;
    this.#share?.add(bytes);
  }

  #lend(buffer: Buffer): Buffer {
    this.#out.set(buffer.buffer, buffer);
    return buffer;
  }
}

function levelOf(bytes: number): number {
  return bytes <= SMALLEST_BYTES ? 0 : 32 - Math.clz32((bytes - 1) >> 12);
}
