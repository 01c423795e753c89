/**
 * Memory for decompressed records that are read once and then discarded. Left to the garbage collector, every 64 MiB of
 * such buffers cause a full collection, whose cost grows with the heap, and stay resident until then.
 */
import { lazy } from "../../platform/base/lazy-package-loader.js";

/** Pages become resident as they are used, and the event loop validates no more than 1 MiB at a time. */
const REUSED_BYTES = 4 * 1024 * 1024;
const GROWTH = 4;

const reused = lazy(() => Buffer.allocUnsafeSlow(REUSED_BYTES));

/** Returns up to `bytes` of the shared buffer that every `ScratchBuffer` uses initially. */
export const reusedMemory = (bytes: number): Buffer => reused().subarray(0, bytes);

/** A buffer of this size is never allocated from Node's shared pool. */
export const unpooledBytes = (): number => 2 * Buffer.poolSize;

/** Frees a buffer that nothing else refers to. Node 20 cannot, and leaves it to the garbage collector. */
function free({ buffer }: Uint8Array): void {
  if (buffer === reused().buffer || buffer.byteLength < unpooledBytes()) return;
  (buffer as { transfer?(bytes: number): unknown }).transfer?.(0);
}

/** A growable output buffer. All instances share their initial memory, so a thread can use only one at a time. */
export class ScratchBuffer {
  #memory: Buffer = reused();
  #length = 0;

  constructor(private readonly maxBytes: number) {}

  get bytes(): Uint8Array {
    return this.#memory.subarray(0, this.#length);
  }

  /** Returns space after the output. `advance` then adds the part that was filled. */
  reserve(bytes: number): Buffer {
    const end = this.#length + bytes;
    if (end > this.#memory.length) {
      // Pages are not resident until they are written, so a large step costs less than another copy.
      const wanted = end * GROWTH;
      const larger = Buffer.allocUnsafeSlow(wanted * GROWTH > this.maxBytes ? Math.max(end, this.maxBytes) : wanted);
      larger.set(this.bytes);
      free(this.#memory);
      this.#memory = larger;
    }
    return this.#memory.subarray(this.#length, end);
  }

  advance(bytes: number): void {
    this.#length += bytes;
  }

  append(bytes: Uint8Array): void {
    this.reserve(bytes.length).set(bytes);
    this.advance(bytes.length);
  }

  /** Appends a buffer that a decoder has allocated, and takes ownership of it. */
  adopt(bytes: Buffer): void {
    if (this.#length > 0) {
      this.append(bytes);
      return free(bytes);
    }
    free(this.#memory);
    this.#memory = bytes;
    this.#length = bytes.length;
  }

  release(): void {
    free(this.#memory);
  }
}
