/**
 * Writes the objects of one generation concurrently, within the memory for uploads. After a failure, the same calls
 * write only what is missing, under the same keys. No object's content is held in between.
 */
import { bytesTotal } from "../../platform/base/bytes.js";
import { crc32c } from "../../platform/base/crc32c.js";
import type { MemoryPool } from "../../platform/world/memory-backpressure-pool.js";
import { ObjectStoreError } from "../../platform/world/object-store.js";
import { encodeAborted } from "../log/producers/aborted-transaction-index-format.js";
import type { ReadRecords } from "../log/read/read-records.js";
import { storeError } from "./bucket.js";
import {
  BLOCK_BYTES,
  type BlockEntry,
  cutSegment,
  type Documents,
  newId,
  type SegmentEntry,
  type Span,
  spanOf,
} from "./object-formats.js";
import type { RemoteLog } from "./remote-log.js";
import { headersOf } from "./select-batches.js";
import { UploadStopped } from "./tier-problems.js";

/** Small enough for a single PUT, so no multipart upload can be left behind. */
const OBJECT_BYTES = 4 * BLOCK_BYTES;

/** A stored block that is copied with its old checksum, so that reads still reject it. */
export interface CorruptBlock {
  readonly entry: BlockEntry;
  readonly content: Uint8Array;
}

/** Reads and verifies up to one block of the offsets [from, upTo). */
export type ReadBlock = (from: number, upTo: number) => Promise<ReadRecords | CorruptBlock>;

/** The offsets [base, next) of a local segment, or of one in the bucket. */
export interface Piece {
  readonly base: number;
  readonly next: number;
  /** The size of the whole segment, or Infinity if it is unknown. */
  readonly bytes: number;
  readonly lastAppendMs: number;
  /** The id of the segment in the bucket that is copied. */
  readonly storedId?: string;
}

/** The content of a data object. */
interface Filled {
  readonly blocks: readonly BlockEntry[];
  readonly next: number;
}

export class GenerationWriter {
  storedMax = 0;
  /** By the kind of document, or by the base offset of a segment. */
  readonly #ids = new Map<keyof Documents | number, string>();
  readonly #filled = new Map<string, Filled>();
  /** The sizes of the objects that the bucket has accepted, by key. */
  readonly #stored = new Map<string, number>();
  readonly #pending = new Set<Promise<unknown>>();
  #failure: ObjectStoreError | null = null;

  constructor(
    readonly remote: RemoteLog,
    readonly generation: number,
    readonly memory: MemoryPool,
  ) {}

  idOf(name: keyof Documents | number): string {
    const id = this.#ids.get(name) ?? newId(this.generation, this.remote.bucket.world.random);
    this.#ids.set(name, id);
    return id;
  }

  /** Starts the write. @returns the document's id */
  document<Kind extends keyof Documents>(kind: Kind, value: Documents[Kind], id = this.idOf(kind)): string {
    if (!this.#stored.has(this.remote.key(id, kind))) this.#put(...this.remote.encode(id, kind, value));
    return id;
  }

  /** Starts writing the piece's batches. */
  async segment(piece: Piece, position: number, read: ReadBlock): Promise<SegmentEntry> {
    const { base, next, lastAppendMs: appendedMs } = piece;
    const id = this.idOf(base);
    const blocks: BlockEntry[] = [];
    let objects = 0;
    for (let from = base; from < next; objects++) {
      const key = this.remote.key(id, `${objects}.log`);
      const stored = this.#stored.has(key) ? this.#filled.get(key) : undefined;
      const filled = stored ?? (await this.#dataObject(key, objects, { ...piece, base: from }, read));
      blocks.push(...filled.blocks);
      from = filled.next;
    }
    // A corrupt block is copied whole, so it may reach into the next piece.
    const index = blocks.map((block) => ({ ...cutSegment(block, next), bytes: block.bytes }));
    this.document("index", index, id);
    const span = spanOf(blocks.map((block) => cutSegment(block, next)));
    return { ...span, base: blocks[0]?.base ?? base, next, id, objects, position, appendedMs };
  }

  /** Waits for all writes. @returns the error of one that has failed */
  async settle(): Promise<ObjectStoreError | null> {
    await Promise.all(this.#pending);
    const failure = this.#failure;
    this.#failure = null;
    return failure;
  }

  /** Waits for all writes, and verifies that the bucket lists each object with its size. @throws ObjectStoreError */
  async verify(): Promise<void> {
    const failure = await this.settle();
    if (failure !== null) throw failure;
    const unlisted = new Map(this.#stored);
    if (unlisted.size === 0) return;
    for await (const { key, bytes } of this.remote.objects(this.generation))
      if (unlisted.get(key) === bytes && unlisted.delete(key) && unlisted.size === 0) return;
    for (const key of unlisted.keys()) this.#stored.delete(key);
    const [key] = unlisted.keys();
    throw new ObjectStoreError("unavailable", `the bucket accepted ${key}, but does not list it with the right size`);
  }

  async #dataObject(key: string, number: number, { base, next, bytes }: Piece, read: ReadBlock): Promise<Filled> {
    const { buffer, lease, release } = await this.#takeBuffer(bytes);
    try {
      const object = new DataObject(number, buffer);
      const blocks: BlockEntry[] = [];
      let from = base;
      while (from < next && object.size + BLOCK_BYTES <= OBJECT_BYTES) {
        if (this.#failure !== null) throw this.#failure;
        const found = await read(from, next);
        const block = "entry" in found ? object.addCorrupt(found) : object.add(found);
        if (block !== null) blocks.push(block);
        from = block?.next ?? next;
      }
      const filled = { blocks, next: from };
      // A failed write may still take effect, so a repetition must have the same content.
      if (JSON.stringify(this.#filled.get(key) ?? filled) !== JSON.stringify(filled)) throw new UploadStopped();
      this.#filled.set(key, filled);
      lease.resize(object.bytes.length);
      this.#put(key, object.bytes.subarray(0, object.size), release);
      return filled;
    } catch (error) {
      release(true);
      throw error;
    }
  }

  /** New large buffers would cause a full garbage collection every 20 MB. Shared ones can be used again. */
  async #takeBuffer(segmentBytes: number) {
    const { spareBuffers } = this.remote.bucket;
    const isLarge = segmentBytes > BLOCK_BYTES;
    const lease = await this.memory.take(isLarge ? OBJECT_BYTES : segmentBytes);
    const buffer = isLarge
      ? (spareBuffers.pop() ?? Buffer.from(new SharedArrayBuffer(OBJECT_BYTES)))
      : Buffer.allocUnsafeSlow(segmentBytes);
    /** A failed write may still read its buffer, and would store other bytes over those of its repetition. */
    const release = (isUnused: boolean) => {
      if (isLarge && isUnused) spareBuffers.push(buffer);
      lease.release();
    };
    return { buffer, lease, release };
  }

  #put(key: string, bytes: Uint8Array, onEnd?: (isStored: boolean) => void): void {
    const { bucket } = this.remote;
    const { length } = bytes;
    const put: Promise<unknown> = bucket
      .put(key, bytes)
      .then(() => (this.storedMax = Math.max(this.storedMax, this.#stored.set(key, length).size)))
      .catch((error: unknown) => (this.#failure = storeError(error)))
      .finally(() => {
        this.#pending.delete(put);
        onEnd?.(this.#stored.has(key));
      });
    this.#pending.add(put);
    bucket.world.own(put, "uploading an object");
  }
}

class DataObject {
  size = 0;

  constructor(
    readonly number: number,
    public bytes: Buffer,
  ) {}

  /** Copies and releases the records. @returns null if there are none, because compaction has left a gap */
  add(read: ReadRecords): BlockEntry | null {
    const position = this.size;
    const aborted = encodeAborted(read.aborted);
    this.#append([...read.parts, aborted]);
    const end = this.size;
    read.release();
    const span = spanOfBatches(this.bytes.subarray(position, end - aborted.length));
    const crc = crc32c(this.bytes.subarray(position, end));
    return span.bytes === 0 ? null : { ...span, object: this.number, position, abortedBytes: aborted.length, crc };
  }

  addCorrupt({ entry, content }: CorruptBlock): BlockEntry {
    const position = this.size;
    this.#append([content]);
    return { ...entry, object: this.number, position };
  }

  #append(parts: readonly Uint8Array[]): void {
    const end = this.size + bytesTotal(parts);
    if (end > this.bytes.length) {
      const larger = Buffer.allocUnsafeSlow(end);
      this.bytes.copy(larger, 0, 0, this.size);
      this.bytes = larger;
    }
    for (const part of parts) {
      this.bytes.set(part, this.size);
      this.size += part.length;
    }
  }
}

function spanOfBatches(batches: Uint8Array): Span {
  const span = { base: 0, next: 0, recordsEnd: 0, maxTimestampMs: -1, bytes: batches.length };
  for (const [header, position] of headersOf(batches)) {
    if (position === 0) span.base = header.baseOffset;
    span.next = header.lastOffset + 1;
    if (header.recordCount === 0) continue;
    span.recordsEnd = span.next;
    span.maxTimestampMs = Math.max(span.maxTimestampMs, header.maxTimestamp);
  }
  return span;
}
