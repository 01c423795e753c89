/** Bytes of a file that take their place in a list of parts, and are read only when a socket has space for them. */

/** Bytes of an open file. Valid only until the current callback returns, since the descriptor may be closed then. */
export interface FileRegion {
  readonly fd: number;
  /** Stays the same when the file is opened again. */
  readonly inode: number;
  readonly position: number;
  readonly length: number;
}

export const DEFERRED_MAX_BYTES = 1 << 20;
const ZEROS = new ArrayBuffer(DEFERRED_MAX_BYTES);

/**
 * It has the length of the bytes but contains only zeros, so it must not be copied. `from` counts from its first byte.
 * The reads return false if the file no longer has the bytes.
 */
export abstract class DeferredBytes extends Uint8Array {
  constructor(length: number) {
    super(ZEROS, 0, length);
  }

  /** Whether the page cache probably has the bytes, so that `readNow` does not wait for the disk. */
  abstract readonly isCached: boolean;
  /** For sendfile. Null if the bytes have to be read, which also reports any error. */
  abstract region(from: number): FileRegion | null;
  abstract readNow(from: number, into: Uint8Array): boolean;
  /** Through the thread pool. */
  abstract read(from: number, into: Uint8Array): Promise<boolean>;
}
