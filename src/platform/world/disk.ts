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
   * completing, whichever is longer; 0 while none is pending. This tells a hung disk from a busy one.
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
   * Size of the files by which owners keep room for small writes on a full disk (ballast.ts). Default: 0, no such
   * file.
   */
  readonly ballastBytes?: number;
  /** `closeSome` is called when the process is out of file descriptors: the owner closes files that it can reopen. */
  onCrowded?(closeSome: () => void): void;
  /** Repeats `step` while it fails with "crowded". Use it through `withDescriptor`. */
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
   * Entries of a folder sorted by name; none if the folder is missing.
   * @param isWanted spares the look at the others
   */
  list(path: string, isWanted?: (name: string) => boolean): Promise<readonly DiskEntry[]>;
  /** Makes the folder and those above it. */
  makeDirectory(path: string): Promise<void>;
  /**
   * The rename is durable only after syncDirectory of both parents. It replaces a file at `to`. On Windows, neither
   * that file nor any file in a renamed folder may be open.
   */
  rename(from: string, to: string): Promise<void>;
  /**
   * Gives a file a second name, which is durable after syncDirectory of its parent. Nothing may have that name yet.
   * @returns false where that is impossible: on another file system, on one without hard links, or for a file that
   *   this process may not write
   */
  link?(from: string, to: string): Promise<boolean>;
  /** False if `link` is known to fail from this file into that existing directory. Writes nothing. */
  mayLink?(from: string, directory: string): Promise<boolean>;
  /** Identifies the file system that has this path. */
  deviceOf?(path: string): Promise<string>;
  /** Sets a file's `modifiedMs`. */
  setModified?(path: string, modifiedMs: number): Promise<void>;
  /** A missing file is no error. */
  unlink(path: string): Promise<void>;
  /**
   * Keeps a file's space allocated after its unlink, so that it can be freed in steps. Null if the file is missing or
   * no larger than `aboveBytes`, or if the system does not support this.
   */
  pin?(path: string, aboveBytes: number): PinnedFile | null;
  /** Removes a folder with all below it. A missing folder is no error. */
  removeTree(path: string): Promise<void>;
  /** Makes names created, renamed and removed in the folder durable. */
  syncDirectory(path: string): Promise<void>;
  /** An exclusive lock, held until release or the end of the process; null if it is taken. */
  lock(path: string): Promise<DiskLock | null>;
  /** Whether another process, such as Apache Kafka, has locked this file. Takes no lock. Null, or left out: unknown. */
  isLocked?(path: string): Promise<boolean | null>;
  freeBytes(path: string): Promise<number>;
  /** The space of the file system that holds `path`. Read it with `spaceOf`. */
  space?(path: string): Promise<DiskSpace>;
  /** Changes when the host boots: the page cache survives exactly as long as it stays equal. */
  bootId(): Promise<string>;
}

export interface DiskSpace {
  /** What this process may still write. */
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
  /** When a file's content last changed, by the wall clock; 0 for a folder. */
  readonly modifiedMs: number;
  /** The file has another name too, under which each change of it would show. */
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
  /** One vectored positional write, complete or a throw. The buffers are the caller's again on return. */
  writeAt(position: number, parts: readonly Uint8Array[]): void;
  /**
   * Changes nothing: these bytes will be written later, and count for the caller from now on. The simulator's judges
   * need to know.
   */
  announce?(position: number, parts: readonly Uint8Array[]): void;
  /** Fills `into` from the page cache; returns the bytes read, fewer only at the end of the file. */
  readAt(position: number, into: Uint8Array): number;
  /** The same for data that may be cold. `into` is lent until the promise settles. */
  read(position: number, into: Uint8Array): Promise<number>;
  /** Where a connection that `sendsFiles` finds these bytes. Null, or left out, where they have to be read. */
  region?(position: number, length: number): FileRegion | null;
  /** fdatasync. A failure is final: the caller halts the World and does not retry. */
  sync(): Promise<void>;
  truncate(bytes: number): void;
  /** Returns at once; the handle closes after reads in flight. Does not sync. */
  close(): void;
}

/**
 * "crowded": the process or the system has too many open files. "immovable": it cannot be renamed (move-folder.ts).
 * With both, the disk itself is fine.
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

/**
 * Whether the disk has no room, or the user no quota. That passes, and nothing that was written before is in doubt.
 */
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
   * Times a pending call of bounded size from the moment at which it reaches the device. Other calls can complete
   * while it hangs: on another disk, or from the kernel's caches. @returns what to call when it has completed
   */
  watch(): () => void {
    const call = { beganMs: this.nowMs() };
    this.#running.add(call);
    return () => void this.#running.delete(call);
  }

  asked(): void {
    if (this.#owed++ === 0) this.#sinceMs = this.nowMs();
  }

  answered(): void {
    this.#owed--;
    this.#sinceMs = this.nowMs();
  }
}
