/**
 * Frees a downloaded block once the cache and all responses have released it. Cached blocks outlive the young
 * generation, so V8 would otherwise run a full collection for about every 20 MB of a replay.
 */
import type { LentBytes } from "../log/types.js";

/** A smaller buffer may be a pool that others share. */
const FREED_MIN_BYTES = 256 * 1024;

export class BlockMemory {
  #holders = 0;
  /** Ends the cache's hold. */
  readonly release = this.#hold();

  /** @param buffer has `transfer` from Node 21 on */
  constructor(readonly buffer: { readonly byteLength: number; transfer?(bytes: number): unknown }) {}

  /** A read that is never released leaves the block to the garbage collector. */
  lend<Read extends LentBytes>(read: Read): Read {
    return read.parts[0]?.buffer === this.buffer ? { ...read, release: this.#hold() } : read;
  }

  #hold(): () => void {
    let isHeld = true;
    this.#holders++;
    return () => {
      if (isHeld && --this.#holders === 0 && this.buffer.byteLength >= FREED_MIN_BYTES) this.buffer.transfer?.(0);
      isHeld = false;
    };
  }
}
