/**
 * Limits the number of open files in a log directory. A `PooledFile` represents one path: it opens on demand, and the
 * pool may close it to free the descriptor. A read plan therefore stays valid as long as its file exists.
 *
 * A missing file or a bad sector ends a read early, as if the file had been shortened. Readers thus treat all three as
 * corruption of the batches at that position, which another replica can repair.
 */
import { assert } from "../../../platform/base/assert.js";
import type { BufferPool } from "../../../platform/base/buffer-pool.js";
import { parentDirectory } from "../../../platform/world/atomic-file.js";
import { DiskFault, withDescriptor, type Disk, type DiskFile, type FileRegion } from "../../../platform/world/disk.js";
import { isInsidePlaceholder, overlayPlaceholders, type Placeholder } from "../recover/corrupt-range.js";
import { isReadError, readUntilError } from "./unreadable-sectors.js";
import { WriteBuffer } from "./write-buffer.js";

/** Descriptor exhaustion never lowers the pool's limit below this. */
const OPEN_FILES_MIN = 8;
/** Read errors in this many files within this time mean that the whole disk has failed. */
const FAILED_DISK = { files: 3, withinMs: 60_000 } as const;
const NOTHING = new Uint8Array(0);

interface FilePoolOptions {
  readonly openFilesMax: number;
  readonly nowMs?: () => number;
  /** The path of a small file on the same disk. If it cannot be read either, a read error is not a bad sector. */
  readonly witness?: string;
}

export class FilePool {
  readonly disk: Disk;
  #limit: number;
  /** Open files, in the order in which they are considered for closing. */
  readonly #open = new Map<PooledFile, DiskFile>();
  /** The time of the latest read error, by path. */
  readonly #readErrors = new Map<string, number>();
  readonly #nowMs: () => number;
  readonly #witness: string | null;

  constructor(disk: Disk, options: FilePoolOptions) {
    this.disk = disk;
    this.#witness = options.witness ?? null;
    this.#nowMs = options.nowMs ?? (() => 0);
    this.#limit = Math.min(options.openFilesMax, disk.openFilesMax ?? Infinity);
    disk.onCrowded?.(() => this.#giveBack());
  }

  get openFiles(): number {
    return this.#open.size;
  }

  get limit(): number {
    return this.#limit;
  }

  /** A file of known size, opened when first used. */
  existing(path: string, bytes: number): PooledFile {
    return new PooledFile(this, path, bytes);
  }

  /** Creates an empty file for a `PooledFile` from `existing`, truncating any file that a crash left behind. */
  create(file: PooledFile): void {
    assert(file.size() === 0 && !this.#open.has(file), `${file.path} is new`);
    const handle = this.disk.open(file.path, { create: true });
    if (handle.size() !== 0) handle.truncate(0);
    this.#evict();
    this.#open.set(file, handle);
  }

  handle(file: PooledFile): DiskFile {
    const open = this.#open.get(file);
    if (open !== undefined) {
      file.used = true;
      return open;
    }
    const handle = this.disk.open(file.path);
    this.#evict();
    this.#open.set(file, handle);
    file.used = true;
    return handle;
  }

  has(file: PooledFile): boolean {
    return this.#open.has(file);
  }

  drop(file: PooledFile): void {
    const handle = this.#open.get(file);
    if (handle === undefined) return;
    this.#open.delete(file);
    handle.close();
  }

  /** @throws DiskFault if the disk as a whole is failing */
  async onReadError(file: PooledFile, error: DiskFault): Promise<void> {
    if (this.#witness !== null) await this.disk.readFile(this.#witness);
    if (file.hasBadSector) return;
    const nowMs = this.#nowMs();
    for (const [path, atMs] of this.#readErrors) if (nowMs - atMs > FAILED_DISK.withinMs) this.#readErrors.delete(path);
    if (this.#readErrors.set(file.path, nowMs).size >= FAILED_DISK.files) throw error;
  }

  /** Permanently halves the pool after the process ran out of descriptors, which other components also need. */
  #giveBack(): void {
    this.#limit = Math.min(this.#limit, Math.max(OPEN_FILES_MIN, Math.floor(this.#open.size / 2)));
    this.#evict();
  }

  /**
   * Closes files using second-chance eviction: a file used since the last scan moves to the back. Files with unsynced
   * data stay open, so that no write error is missed.
   */
  #evict(): void {
    let attemptsLeft = this.#open.size >= this.#limit ? this.#open.size * 2 : 0;
    for (const [file, handle] of this.#open) {
      if (attemptsLeft-- <= 0 || this.#open.size < this.#limit) return;
      this.#open.delete(file);
      if (file.used || file.dirty) {
        file.used = false;
        this.#open.set(file, handle);
      } else {
        handle.close();
      }
    }
  }
}

export class PooledFile implements DiskFile {
  #pool: FilePool;
  #bytes: number;
  #gone = false;
  /** The file was missing, and its new directory entry is not synced yet. */
  #isRecreated = false;
  /** The placeholder batches that reads return in place of corrupt ranges, ordered by position. */
  #placeholders: Placeholder[] = [];
  #held: WriteBuffer | null = null;
  used = false;
  /** Written since the last sync began. */
  dirty = false;
  /** The number of truncations. Existing bytes can change only after a truncation. */
  truncations = 0;
  /** Whether the file had another hard link at startup (hard-link-to-copy.ts). */
  isLinked = false;
  /** Whether the file did not exist when it was last opened for a read. */
  isMissing = false;
  /** Whether a read has ever stopped at a bad sector. */
  hasBadSector = false;

  constructor(
    pool: FilePool,
    public path: string,
    bytes: number,
  ) {
    this.#pool = pool;
    this.#bytes = bytes;
  }

  size(): number {
    return this.#bytes;
  }

  get isOpen(): boolean {
    return this.#pool.has(this);
  }

  get heldBytes(): number {
    return this.#held?.length ?? 0;
  }

  writeAt(position: number, parts: readonly Uint8Array[]): void {
    assert(this.#held === null, "held bytes are written first");
    this.dirty = true;
    this.#writable().writeAt(position, parts);
    let end = position;
    for (const part of parts) end += part.length;
    this.#bytes = Math.max(this.#bytes, end);
  }

  /** Buffers an append in memory until `writeHeld` is called. Reads include the buffered bytes. */
  hold(position: number, parts: readonly Uint8Array[], buffers: BufferPool): void {
    assert(position === this.#bytes, "only the end of a file is held");
    this.dirty = true;
    this.#writable().announce?.(position, parts);
    const held = (this.#held ??= new WriteBuffer(buffers, position));
    held.append(parts);
    this.#bytes = held.position + held.length;
  }

  /** Writes the buffered bytes to the file. May be retried after a "full" error. */
  writeHeld(): void {
    const held = this.#held;
    if (held === null) return;
    this.dirty = true;
    this.#writable().writeAt(held.position, held.parts);
    this.#held = null;
    held.release();
  }

  readAt(position: number, into: Uint8Array): number {
    const inFile = this.#inFile(position, into);
    const held = this.#held?.copyInto(position, into) ?? 0;
    if (held === into.length) return held;
    const handle = this.#handleIfExists();
    let count = 0;
    try {
      count = handle?.readAt(position, inFile) ?? 0;
    } catch (error) {
      if (!isReadError(error)) throw error; // the scan that follows finds the bad sector, without blocking
    }
    return this.#shown(position, inFile, count, held);
  }

  read(position: number, into: Uint8Array): Promise<number> {
    return withDescriptor(this.#pool.disk, () => this.#read(position, into));
  }

  #read(position: number, into: Uint8Array): Promise<number> {
    const inFile = this.#inFile(position, into);
    const held = this.#held?.copyInto(position, into) ?? 0;
    const reading = this.#handleIfExists()?.read(position, inFile) ?? Promise.resolve(0);
    const shown = (count: number) => this.#shown(position, inFile, count, held);
    return reading.then(shown, (error: unknown) => this.#readAgain(error, position, inFile).then(shown));
  }

  async #readAgain(cause: unknown, position: number, into: Uint8Array): Promise<number> {
    if (!isReadError(cause)) throw cause;
    const read = (at: number, piece: Uint8Array) =>
      withDescriptor(this.#pool.disk, () => this.#handleIfExists()?.read(at, piece) ?? Promise.resolve(0));
    const { count, error } = await readUntilError({ read }, position, into);
    if (error === null) return count;
    await this.#pool.onReadError(this, error);
    this.hasBadSector = true;
    return count;
  }

  region(position: number, length: number): FileRegion | null {
    const isPlain = this.#placeholders.length === 0 && position + length <= (this.#held?.position ?? this.#bytes);
    return isPlain ? (this.#handle().region?.(position, length) ?? null) : null;
  }

  /** The part of a read that precedes the buffered bytes. */
  #inFile(position: number, into: Uint8Array): Uint8Array {
    const bytes = (this.#held?.position ?? Infinity) - position;
    if (bytes <= 0) return NOTHING;
    return bytes >= into.length ? into : into.subarray(0, bytes);
  }

  /** Applies placeholders. @returns the length of a read that got `count` bytes from the file and `held` from memory */
  #shown(position: number, inFile: Uint8Array, count: number, held: number): number {
    const shown =
      this.#placeholders.length === 0 ? count : overlayPlaceholders(this.#placeholders, position, inFile, count);
    return shown < inFile.length ? shown : shown + held;
  }

  /** Makes reads return the placeholder instead of the bytes on disk. */
  addPlaceholder(placeholder: Placeholder): void {
    const at = this.#placeholders.findLastIndex(({ position }) => position < placeholder.position) + 1;
    this.#placeholders.splice(at, this.#placeholders[at]?.position === placeholder.position ? 1 : 0, placeholder);
  }

  /** Whether the position is within a corrupt range, after the header of its placeholder begins. */
  isInsidePlaceholder(position: number): boolean {
    return this.#placeholders.length > 0 && isInsidePlaceholder(this.#placeholders, position);
  }

  /** Reads beyond `from` return the bytes on the disk again. */
  removePlaceholders(from: number): void {
    this.#placeholders = this.#placeholders.filter((one) => one.position < from);
  }

  sync(): Promise<void> {
    assert(this.#held === null, "held bytes are written before a sync");
    return withDescriptor(this.#pool.disk, () => {
      const handle = this.#writable();
      this.dirty = this.#held !== null; // bytes may have been buffered during the wait for a descriptor
      return this.#isRecreated ? handle.sync().then(() => this.#syncName()) : handle.sync();
    });
  }

  async #syncName(): Promise<void> {
    await this.#pool.disk.syncDirectory(parentDirectory(this.path));
    this.#isRecreated = false;
  }

  truncate(bytes: number): void {
    assert(this.#held === null, "held bytes are written before a truncation");
    assert(!this.isLinked, "a linked file is copied before it is cut");
    assert(bytes <= this.#bytes, `truncation to ${bytes} would grow ${this.path} from ${this.#bytes} bytes`);
    this.dirty = true;
    this.truncations++;
    const handle = this.#writable();
    if (handle.size() > bytes) handle.truncate(bytes); // the file may have been shortened
    this.#bytes = bytes;
  }

  /** Renames the file. Its handle stays open during the rename, for reads in progress. */
  async moveTo(path: string, disk: Disk): Promise<void> {
    this.#handle();
    this.dirty = true;
    await disk.rename(this.path, path);
    this.path = path;
    this.dirty = false;
  }

  /** Like `moveTo`, for a file that is being replaced, and may be missing for that reason. */
  async moveAside(path: string, disk: Disk): Promise<void> {
    try {
      await this.moveTo(path, disk);
    } catch (error) {
      if (!(error instanceof DiskFault && error.code === "missing")) throw error;
      this.path = path;
      this.dirty = false;
    }
  }

  /** Points this object at a copy of the file, possibly in another log directory. */
  relocate(pool: FilePool, path: string): void {
    this.close();
    this.#pool = pool;
    this.path = path;
    this.isLinked = false;
    this.dirty = false;
  }

  /** Frees the descriptor; the next use opens the file again. */
  close(): void {
    this.#pool.drop(this);
  }

  /** Closes the file permanently, before it is deleted. */
  retire(): void {
    this.#gone = true;
    this.dirty = false;
    this.#pool.drop(this);
  }

  /** Creates a missing file again. Its former bytes then read as zeros, which is corruption like any other. */
  #writable(): DiskFile {
    try {
      return this.#gone ? this.#handle() : this.#pool.handle(this);
    } catch (error) {
      if (!(error instanceof DiskFault && error.code === "missing")) throw error;
      this.#pool.disk.open(this.path, { create: true }).close();
      this.#isRecreated = true;
      this.isMissing = false;
      return this.#handle();
    }
  }

  #handleIfExists(): DiskFile | null {
    try {
      const handle = this.#gone ? this.#handle() : this.#pool.handle(this);
      this.isMissing = false;
      return handle;
    } catch (error) {
      if (!(error instanceof DiskFault && error.code === "missing")) throw error;
      this.isMissing = true;
      return null;
    }
  }

  #handle(): DiskFile {
    if (this.#gone) throw new DiskFault("closed", this.path, "the segment was removed");
    return this.#pool.handle(this);
  }
}
