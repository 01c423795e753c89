/** Writes the objects of one generation concurrently, within the memory for uploads. */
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
  type Documents,
  newId,
  type SegmentEntry,
  type Span,
  spanOf,
} from "./object-formats.js";
import type { RemoteLog } from "./remote-log.js";
import type { LocalSegment } from "./segment-rules.js";
import { headersOf } from "./select-batches.js";

/** Small enough for a single PUT, so no multipart upload can be left behind. */
const OBJECT_BYTES = 4 * BLOCK_BYTES;

/** Reads and verifies up to one block of the offsets [from, upTo). */
export type ReadBlock = (from: number, upTo: number) => Promise<ReadRecords>;

export class GenerationWriter {
  /** The sizes of the objects, by key. */
  readonly #written = new Map<string, number>();
  readonly #pending: Promise<unknown>[] = [];
  #failure: ObjectStoreError | null = null;

  constructor(
    readonly remote: RemoteLog,
    readonly generation: number,
    readonly memory: MemoryPool,
  ) {}

  newId(): string {
    return newId(this.generation, this.remote.bucket.world.random);
  }

  /** Starts the write. @returns the document's id */
  document<Kind extends keyof Documents>(kind: Kind, value: Documents[Kind], id = this.newId()): string {
    this.#put(...this.remote.encode(id, kind, value));
    return id;
  }

  /** Starts writing the segment's batches from `base` on. */
  async segment(local: LocalSegment, base: number, position: number, read: ReadBlock): Promise<SegmentEntry> {
    const { next, lastAppendMs: appendedMs } = local;
    const id = this.newId();
    const blocks: BlockEntry[] = [];
    let objects = 0;
    for (let from = base; from < next; objects++) {
      const { buffer, lease, release } = await this.#takeBuffer(local.bytes);
      try {
        const object = new DataObject(objects, buffer);
        while (from < next && object.size + BLOCK_BYTES <= OBJECT_BYTES) {
          if (this.#failure !== null) throw this.#failure;
          const block = object.add(await read(from, next));
          if (block !== null) blocks.push(block);
          from = block?.next ?? next;
        }
        lease.resize(object.bytes.length);
        const key = this.remote.key(id, `${objects}.log`);
        this.#put(key, object.bytes.subarray(0, object.size), release);
      } catch (error) {
        release();
        throw error;
      }
    }
    this.document("index", blocks, id);
    return { ...spanOf(blocks), base: blocks[0]?.base ?? base, next, id, objects, position, appendedMs };
  }

  /** Waits for all writes, and verifies that the bucket lists each object with its size. @throws ObjectStoreError */
  async verify(): Promise<void> {
    await Promise.all(this.#pending);
    if (this.#failure !== null) throw this.#failure;
    if (this.#written.size === 0) return;
    for await (const { key, bytes } of this.remote.objects(this.generation))
      if (this.#written.get(key) === bytes && this.#written.delete(key) && this.#written.size === 0) return;
    const [key] = this.#written.keys();
    throw new ObjectStoreError("unavailable", `the bucket accepted ${key}, but does not list it with the right size`);
  }

  /** New large buffers would cause a full garbage collection every 20 MB. Shared ones can be used again. */
  async #takeBuffer(segmentBytes: number) {
    const { spareBuffers } = this.remote.bucket;
    const isLarge = segmentBytes > BLOCK_BYTES;
    const lease = await this.memory.take(isLarge ? OBJECT_BYTES : segmentBytes);
    const buffer = isLarge
      ? (spareBuffers.pop() ?? Buffer.from(new SharedArrayBuffer(OBJECT_BYTES)))
      : Buffer.allocUnsafeSlow(segmentBytes);
    const release = () => {
      if (isLarge) spareBuffers.push(buffer);
      lease.release();
    };
    return { buffer, lease, release };
  }

  #put(key: string, bytes: Uint8Array, onEnd?: () => void): void {
    const { bucket } = this.remote;
    this.#written.set(key, bytes.length);
    const put = bucket
      .put(key, bytes)
      .catch((error: unknown) => (this.#failure = storeError(error)))
      .finally(onEnd);
    this.#pending.push(put);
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
    const end = position + bytesTotal(read.parts) + aborted.length;
    if (end > this.bytes.length) {
      const larger = Buffer.allocUnsafeSlow(end);
      this.bytes.copy(larger, 0, 0, position);
      this.bytes = larger;
    }
    for (const part of [...read.parts, aborted]) {
      this.bytes.set(part, this.size);
      this.size += part.length;
    }
    read.release();
    const span = spanOfBatches(this.bytes.subarray(position, end - aborted.length));
    const crc = crc32c(this.bytes.subarray(position, end));
    return span.bytes === 0 ? null : { ...span, object: this.number, position, abortedBytes: aborted.length, crc };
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
