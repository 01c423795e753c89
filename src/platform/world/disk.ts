/**
 * Files. Synchronous calls go to the page cache and take microseconds: positional append, read of the tail, open,
 * truncate. Calls that may wait for a device are awaited: sync, cold read, rename, unlink, directory sync, list, lock,
 * free space. Paths are absolute, or relative to the Disk's root; separators are `/`.
 */
import type { FileRegion } from "../base/deferred-bytes.js";

export type { FileRegion };
export interface Disk {
  /**
   * The age of the oldest running sync or read, or the time for which calls have been pending without any of them
   * completing, whichever is longer; 0 while none is pending. This distinguishes a hung disk from a busy one.
   */
  readonly silentMs: number;
  /** Names are case-insensitive, as on most disks of macOS and Windows. Default: false. */
  readonly ignoresCase?: boolean;
  /**
   * How many files one owner may keep open: the process needs descriptors for other files and connections. Default: no
   * limit.
   */
  readonly openFilesMax?: number;
  /**
   * The size of each file that reserves space for small writes on a full disk (ballast-file.ts). Default: 0, no
   * file.
   */
  readonly ballastBytes?: number;
  /** `closeSome` is called when the process is out of file descriptors: the owner closes files that it can reopen. */
  onCrowded?(closeSome: () => void): void;
  /** Retries `step` while it fails for lack of file descriptors. Use it through `withDescriptor`. */
  retryCrowded?<T>(step: () => Promise<T>): Promise<T>;
  /**
   * Opens a file for positional reading and writing.
   * @throws DiskFault "missing" (unless `create`), "failed", "full", "crowded"
   */
  open(path: string, options?: { readonly create?: boolean; readonly readOnly?: boolean }): DiskFile;
  /** The whole content, or null if there is no such file. */
  readFile(path: string): Promise<Uint8Array | null>;
  exists(path: string): Promise<boolean>;
  /**
   * A directory's entries sorted by name, or none if the directory is missing.
   * @param isWanted filters by name, which avoids a stat call for the other entries
   */
  list(path: string, isWanted?: (name: string) => boolean): Promise<readonly DiskEntry[]>;
  /** Creates the directory and its parents. */
  makeDirectory(path: string): Promise<void>;
  /**
   * The rename is durable only after syncDirectory of both parents. It replaces a file at `to`. On Windows, neither
   * that file nor any file in a renamed directory may be open.
   */
  rename(from: string, to: string): Promise<void>;
  /**
   * Creates a hard link, which is durable after syncDirectory of its parent. `to` must not exist.
   * @returns false if linking is impossible: across file systems, without hard link support, or for a file that this
   *   process may not write
   */
  link?(from: string, to: string): Promise<boolean>;
  /** False if `link` is known to fail from this file into that existing directory. Writes nothing. */
  mayLink?(from: string, directory: string): Promise<boolean>;
  /** Identifies the file system that has this path. */
  deviceOf?(path: string): Promise<string>;
  /** Sets a file's `modifiedMs`. */
  setModified?(path: string, modifiedMs: number): Promise<void>;
  /** A missing file is not an error. */
  unlink(path: string): Promise<void>;
  /**
   * Keeps a file's space allocated after its unlink, so that it can be freed in steps. Null if the file is missing or
   * no larger than `aboveBytes`, or if the system does not support this.
   */
  pin?(path: string, aboveBytes: number): PinnedFile | null;
  /** Removes a directory recursively. A missing directory is not an error. */
  removeTree(path: string): Promise<void>;
  /** Makes creations, renames and removals in the directory durable. */
  syncDirectory(path: string): Promise<void>;
  /** An exclusive lock, held until release or the end of the process; null if it is taken. */
  lock(path: string): Promise<DiskLock | null>;
  /** Whether another process, such as Apache Kafka, has locked this file. Takes no lock. Null if unknown. */
  isLocked?(path: string): Promise<boolean | null>;
  freeBytes(path: string): Promise<number>;
  /** The space of the file system that holds `path`. Read it with `spaceOf`. */
  space?(path: string): Promise<DiskSpace>;
  /** Changes when the host boots. An unchanged id means that the page cache has survived. */
  bootId(): Promise<string>;
}

export interface DiskSpace {
  /** The bytes available to this process. */
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** The free inodes, if the file system limits them. */
  readonly freeFiles?: number;
}

/** A Disk that does not know its size counts as empty. */
export async function spaceOf(disk: Disk, path: string): Promise<DiskSpace> {
  if (disk.space !== undefined) return disk.space(path);
  const freeBytes = await disk.freeBytes(path);
  return { freeBytes, totalBytes: freeBytes };
}

export interface DiskEntry {
  readonly name: string;
  readonly kind: "file" | "directory";
  readonly bytes: number;
  /** The wall clock time of a file's last modification, or 0 for a directory. */
  readonly modifiedMs: number;
  /** The file has another hard link, which any modification would affect too. */
  readonly isLinked?: true;
}

/** Neither method rejects. One call runs at a time. */
export interface PinnedFile {
  /** The size when the file was pinned. */
  readonly bytes: number;
  /** Frees the space beyond `bytes`. @returns false, and changes nothing, while the file has a name or a reader */
  shrink(bytes: number): Promise<boolean>;
  release(): Promise<void>;
}

export interface DiskLock {
  release(): Promise<void>;
}

export interface DiskFile {
  readonly path: string;
  /** Current length in bytes. */
  size(): number;
  /** One vectored positional write, which completes or throws. The caller may reuse the buffers afterwards. */
  writeAt(position: number, parts: readonly Uint8Array[]): void;
  /**
   * Tells the simulator's checkers that these bytes are buffered for a later write, and that the caller already treats
   * them as appended. It does not modify the file.
   */
  announce?(position: number, parts: readonly Uint8Array[]): void;
  /** Fills `into` from the page cache; returns the bytes read, fewer only at the end of the file. */
  readAt(position: number, into: Uint8Array): number;
  /** Like `readAt`, for data that may not be cached. `into` must not be used until the promise settles. */
  read(position: number, into: Uint8Array): Promise<number>;
  /** The file region for sendfile. If this is absent or returns null, the bytes must be read instead. */
  region?(position: number, length: number): FileRegion | null;
  /** fdatasync. A failure is final: the caller halts the World and does not retry. */
  sync(): Promise<void>;
  truncate(bytes: number): void;
  /** Returns immediately, and closes the handle after in-flight reads. Does not fsync. */
  close(): void;
}

/**
 * "crowded" means that the process or system has too many open files. "immovable" means that the path cannot be renamed
 * (move-directory.ts). In both cases the disk itself is healthy.
 */
export type DiskFaultCode = "missing" | "full" | "failed" | "closed" | "crowded" | "immovable";

export class DiskFault extends Error {
  override readonly name = "DiskFault";
  constructor(
    readonly code: DiskFaultCode,
    readonly path: string,
    detail: string,
    options?: { cause?: unknown },
  ) {
    super(`${code}: ${path}: ${detail}`, options);
  }
}

/** Whether disk space or the user's quota is exhausted. This is temporary, and does not affect earlier writes. */
export function isFull(error: unknown): error is DiskFault {
  return error instanceof DiskFault && error.code === "full";
}

/** Whether a file could not be opened for lack of descriptors. */
export function isCrowded(error: unknown): error is DiskFault {
  return error instanceof DiskFault && error.code === "crowded";
}

/** Whether disk space or descriptors have run out. The disk is intact, and the call may succeed later. */
export function isExhausted(error: unknown): error is DiskFault {
  return isFull(error) || isCrowded(error);
}

/**
 * Runs asynchronous work that begins by opening a file, and waits if no descriptor is free.
 * @param step throws "crowded" synchronously, before it has changed anything
 */
export function withDescriptor<T>(disk: Disk, step: () => Promise<T>): Promise<T> {
  try {
    return step();
  } catch (error) {
    if (!isCrowded(error) || disk.retryCrowded === undefined) throw error;
    return disk.retryCrowded(step);
  }
}

/** Returns null if the file does not exist. Unlike `exists` followed by `open`, this cannot race with a removal. */
export function openUnlessMissing(disk: Disk, path: string, options?: { readOnly: boolean }): DiskFile | null {
  try {
    return disk.open(path, options);
  } catch (error) {
    if (error instanceof DiskFault && error.code === "missing") return null;
    throw error;
  }
}

/** Implements `Disk.silentMs` for both the real and the simulated Disk. */
export class PendingCalls {
  #owed = 0;
  #sinceMs = 0;
  /** In the order in which they began. */
  readonly #running = new Set<{ readonly beganMs: number }>();

  constructor(readonly nowMs: () => number) {}

  get ms(): number {
    const [oldest] = this.#running;
    return this.#owed === 0 ? 0 : this.nowMs() - Math.min(this.#sinceMs, oldest?.beganMs ?? Infinity);
  }

  /**
   * Times a pending call of bounded size from the moment at which it reaches the device. Other calls can complete while
   * it hangs: on another disk, or from the kernel's caches.
   * @returns a function to call when it has completed
   */
  watch(): () => void {
    const call = { beganMs: this.nowMs() };
    this.#running.add(call);
    return () => void this.#running.delete(call);
  }

  asked(): void {
    if (this.#owed++ === 0) this.#sinceMs = this.nowMs();
  }

  completed(): void {
    this.#owed--;
    this.#sinceMs = this.nowMs();
  }
}
