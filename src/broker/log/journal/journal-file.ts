/**
 * Writes one journal file. Each generation overwrites the previous one in place, because an fsync that does not change
 * the file's length costs half as much.
 */
import { InvariantError } from "../../../platform/base/assert.js";
import { unlinkDurably } from "../../../platform/world/atomic-file.js";
import { DiskFault, type Disk, type DiskFile } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import type { DiskSpaceMonitor } from "../directory/disk-space-monitor.js";
import {
  beginEntry,
  encodeHeader,
  entryBytes,
  HEAD_BYTES,
  GENERATION_ID_BYTES,
  generationId,
  sealFrame,
} from "./journal-format.js";
import type { SegmentRange } from "./journal-format.js";

const FRAME_MAX_BYTES = 1024 * 1024;
/** The file is extended in advance with zeros, by at most this many bytes at a time. */
const GROWTH_MAX_BYTES = 256 * 1024;
const ZEROS = Buffer.alloc(GROWTH_MAX_BYTES);

export interface JournalServices {
  readonly world: World;
  readonly disk: Disk;
  readonly diskSpace: DiskSpaceMonitor;
}

export interface UnsyncedRange extends SegmentRange {
  readonly file: Pick<DiskFile, "readAt" | "path">;
}

export class JournalFile {
  readonly path: string;
  readonly #file: DiskFile;
  /** The buffer in which the next frame is assembled. */
  readonly #frame: Buffer;
  /** The used length of `#frame`, including the frame header. */
  #frameBytes = HEAD_BYTES;
  /** The id in the file's header, which every frame repeats. */
  #generationId: Uint8Array = new Uint8Array(0);
  /** The file position of the next frame. */
  #position = 0;
  /** The file's length, including preallocated zeros and stale frames. */
  #size = 0;
  /** Whether the file was too short before an extension, which hides the truncation by filling the gap with zeros. */
  #wasTruncated = false;
  /** Invariant: true whenever a frame is written. Recovery ignores frames that do not match the header on disk. */
  #isHeaderDurable = false;

  /** Creates the file. @throws DiskFault "full" (no disk space) or "crowded" (no file descriptors) */
  constructor(
    readonly services: JournalServices,
    name: string,
    public maxBytes: number,
    readonly journalId: string,
  ) {
    this.path = `${services.diskSpace.path}/${name}`;
    this.#file = services.disk.open(this.path, { create: true });
    this.#frame = Buffer.allocUnsafeSlow(Math.min(FRAME_MAX_BYTES, maxBytes));
  }

  get frameMaxBytes(): number {
    return this.#frame.length;
  }

  get filledShare(): number {
    return this.#position / this.maxBytes;
  }

  /** Writes and syncs a new header, which invalidates all frames in the file. @throws DiskFault "full" */
  async beginGeneration(number: number): Promise<void> {
    const isNew = this.#size === 0;
    this.#generationId = generationId(number, this.journalId, this.services.world.random.bytes(GENERATION_ID_BYTES));
    this.#position = 0;
    this.#isHeaderDurable = false;
    this.#write(encodeHeader(this.#generationId));
    await this.#file.sync();
    if (isNew) await this.services.disk.syncDirectory(this.services.diskSpace.path);
    this.#isHeaderDurable = true;
  }

  /** Copies the range into the next frame. @returns false if the range does not fit in the frame or the file */
  add(range: UnsyncedRange): boolean {
    const end = this.#frameBytes + entryBytes(range);
    if (end > this.#frame.length || this.#position + end > this.maxBytes) return false;
    const into = this.#frame.subarray(beginEntry(this.#frame, this.#frameBytes, range), end);
    if (range.file.readAt(range.position, into) < range.bytes)
      throw new DiskFault("failed", range.file.path, "the file is shorter than the data that was written to it");
    this.#frameBytes = end;
    return true;
  }

  /** Writes the assembled frame. @throws DiskFault "full", after which the caller must end the generation */
  writeFrame(): void {
    if (!this.#isHeaderDurable) throw new InvariantError("a frame follows a durable header");
    if (this.#frameBytes === HEAD_BYTES) throw new InvariantError("a frame has at least one entry");
    const frame = this.#frame.subarray(0, this.#frameBytes);
    this.#frameBytes = HEAD_BYTES;
    sealFrame(frame, this.#generationId);
    this.#write(frame);
  }

  sync(): Promise<void> {
    return this.#file.sync();
  }

  /** Whether the path still has a file of the written length. Writes and syncs of a deleted file succeed. */
  isInPlace(): boolean {
    let file: DiskFile | undefined;
    try {
      file = this.services.world.disk.open(this.path, { readOnly: true });
      return !this.#wasTruncated && file.size() >= this.#size;
    } catch (error) {
      if (!(error instanceof DiskFault)) throw error;
      return error.code !== "missing"; // a failing disk also fails the next frame
    } finally {
      file?.close();
    }
  }

  remove(): Promise<void> {
    this.#file.close();
    return unlinkDurably(this.services.disk, this.path);
  }

  #write(bytes: Buffer): void {
    const end = this.#position + bytes.length;
    if (end <= this.#size) this.#file.writeAt(this.#position, [bytes]);
    else {
      this.#wasTruncated ||= this.#file.size() < this.#size;
      // Zeros are wasted after a large frame: another one of its size extends the file anyway.
      const aheadBytes = bytes.length > GROWTH_MAX_BYTES ? 0 : Math.min(end, GROWTH_MAX_BYTES, this.maxBytes - end);
      const zeros = ZEROS.subarray(0, Math.max(0, aheadBytes));
      this.#file.writeAt(this.#position, [bytes, zeros]);
      const addedBytes = end + zeros.length - this.#size;
      this.services.diskSpace.take(addedBytes);
      this.services.diskSpace.written(addedBytes);
      this.#size += addedBytes;
    }
    this.#position = end;
  }
}
