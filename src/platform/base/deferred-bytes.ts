/** A placeholder for file contents in a list of buffers. The file is read only when the socket can accept the data. */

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
 * The array has the right length but contains only zeros, so it must not be copied. `from` is relative to its start.
 * Reads return false if the file no longer contains the data.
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
  /** Reads in the thread pool. */
  abstract read(from: number, into: Uint8Array): Promise<boolean>;
}
