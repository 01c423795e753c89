/**
 * The CPU work of a compaction pass. It receives complete batches in log order in two phases: first the dirty batches,
 * to index their keys, and then all batches, to rewrite them. It needs memory only for the key map and one decompressed
 * batch.
 */
import { assert } from "../../../platform/base/assert.js";
import { crc32c } from "../../../platform/base/crc32c.js";
import {
  CHECKSUM_FROM,
  HEADER_BYTES,
  MAGIC,
  readBatchHeader,
  type BatchHeader,
} from "../../../protocol/records/batch.js";
import { CodecError } from "../../../protocol/records/codec-error.js";
import {
  DECOMPRESSED_MAX_BYTES,
  RecordCursor,
  RecordFault,
  withRecordsSection,
} from "../../../protocol/records/record-reader.js";
import { readMarker } from "../producers/aborted-transaction-index-format.js";
import { AbortedData, BatchFilter, type FilterRules, type LastRecord } from "./batch-filter.js";
import { KeyHash } from "./key-hash.js";
import { KeyMap } from "./key-map.js";

/** The offset range [from, end) that must contain all batches of a chunk. */
export interface ChunkRange {
  readonly from: number;
  readonly end: number;
}

export interface Corruption {
  readonly at: number;
  readonly detail: string;
}

/** The outcome so far of the transactions whose records were indexed as committed. */
export interface Confirmed {
  /** Whether a marker is yet to come. */
  readonly awaitsMarker: boolean;
  /** The offset of a marker that aborts such records, which proves that a transaction index is missing. */
  readonly unindexedAbort: number | null;
  readonly corruption: Corruption | null;
}

export interface Indexed extends Confirmed {
  /** The keys of all records below this offset are in the map. */
  readonly indexedTo: number;
  /** Whether the key map is full. */
  readonly full: boolean;
  readonly keys: number;
  readonly keysBytes: number;
}

export interface Rewritten {
  readonly corruption: Corruption | null;
  readonly keyless: number;
  readonly awaited: number;
  /** The earliest expiration time of the tombstones and markers seen so far, or null if there are none. */
  readonly dueMs: number | null;
  readonly goneMarkers: readonly number[];
  readonly purgedTo: number;
  readonly changed: boolean;
}

export class ChunkCompactor {
  readonly #keys: KeyMap;
  readonly #hash: KeyHash;
  #fates: BatchFilter | null = null;
  #full = false;
  /** The producers whose transactional records were indexed, and whose marker comes later. */
  readonly #unconfirmed = new Set<bigint>();
  #unindexedAbort: number | null = null;

  constructor(
    readonly aborted: AbortedData,
    readonly lastRecords: ReadonlyMap<bigint, LastRecord>,
    options: { readonly keysMaxBytes: number; readonly hashStart: ArrayLike<number> },
  ) {
    this.#keys = new KeyMap(options.keysMaxBytes);
    this.#hash = new KeyHash(options.hashStart);
  }

  /** @param dirtyFrom the offset below which an earlier pass has indexed the records */
  index(chunk: Uint8Array, range: ChunkRange, dirtyFrom: number): Indexed {
    let indexedTo = range.from;
    const visit = (batch: Uint8Array, header: BatchHeader): boolean => {
      const holdsKeys = !header.control && header.recordCount > 0 && header.lastOffset >= dirtyFrom;
      const isIndexed = holdsKeys && !this.aborted.holds(header);
      if (isIndexed && header.transactional) this.#unconfirmed.add(header.producerId);
      else this.#confirm(batch, header);
      const stoppedAt = isIndexed ? this.#indexBatch(batch, header, dirtyFrom) : null;
      indexedTo = stoppedAt ?? header.lastOffset + 1;
      this.#full = stoppedAt !== null;
      return !this.#full;
    };
    // Stop once the map is full: existing keys must not be updated with offsets beyond `indexedTo`.
    const corruption = this.#full ? null : eachBatch(chunk, range, visit);
    return {
      indexedTo,
      full: this.#full,
      keys: this.#keys.count,
      keysBytes: this.#keys.bytes,
      ...this.#confirmed(corruption),
    };
  }

  /** Looks for the remaining markers in the batches from `indexedTo` on. */
  confirm(chunk: Uint8Array, range: ChunkRange, indexedTo: number): Confirmed {
    const corruption = eachBatch(chunk, range, (batch, header) => {
      if (header.baseOffset >= indexedTo) this.#confirm(batch, header);
      return this.#unconfirmed.size > 0;
    });
    return this.#confirmed(this.#unconfirmed.size > 0 ? corruption : null);
  }

  #confirm(batch: Uint8Array, header: BatchHeader): void {
    // A later transaction can end first only if an operator has discarded the marker.
    const isEnded = header.control || this.aborted.holds(header);
    if (!isEnded || !this.#unconfirmed.delete(header.producerId) || !header.control) return;
    if (readMarker(batch, 0, batch.length)?.commit === false) this.#unindexedAbort ??= header.baseOffset;
  }

  #confirmed(corruption: Corruption | null): Confirmed {
    return { awaitsMarker: this.#unconfirmed.size > 0, unindexedAbort: this.#unindexedAbort, corruption };
  }

  /** @returns the offset of the first record whose key did not fit, or null */
  #indexBatch(batch: Uint8Array, header: BatchHeader, dirtyFrom: number): number | null {
    return withRecordsSection(batch, header, DECOMPRESSED_MAX_BYTES, (section) => {
      const cursor = new RecordCursor(section, header.recordCount);
      while (cursor.next()) {
        const offset = header.baseOffset + cursor.offsetDelta;
        if (cursor.keyBytes < 0 || offset < dirtyFrom) continue;
        this.#hash.of(section, cursor.keyAt, cursor.keyBytes);
        if (!this.#keys.put(this.#hash, offset)) return offset;
      }
      return null;
    });
  }

  /** Ends indexing. Next, `rewrite` must receive every batch from the start of the log. */
  begin(rules: FilterRules): void {
    this.#fates = new BatchFilter(rules, this.#keys, this.#hash, this.aborted, this.lastRecords);
  }

  /**
   * @param closes whether the chunk's last batch is the last batch of the new segment
   * @param take receives each retained batch, which may be a view of the chunk
   */
  rewrite(chunk: Uint8Array, range: ChunkRange, closes: boolean, take: (batch: Uint8Array) => void): Rewritten {
    const fates = this.#fates;
    assert(fates !== null, "keys are indexed before batches are rewritten");
    const before = { keyless: fates.keyless, awaited: fates.awaited };
    let changed = false;
    let seen = 0;
    const corruption = eachBatch(chunk, range, (batch, header) => {
      seen += batch.length;
      const left = fates.of(batch, header, closes && seen === chunk.length);
      if (left !== batch) changed = true;
      if (left !== null) take(left);
      return true;
    });
    return {
      corruption,
      changed,
      keyless: fates.keyless - before.keyless,
      awaited: fates.awaited - before.awaited,
      dueMs: fates.dueMs === Infinity ? null : fates.dueMs,
      goneMarkers: fates.goneMarkers.splice(0),
      purgedTo: fates.purgedTo,
    };
  }
}

/** Visits batches until one is corrupt or `visit` returns false. */
function eachBatch(
  chunk: Uint8Array,
  range: ChunkRange,
  visit: (batch: Uint8Array, header: BatchHeader) => boolean,
): Corruption | null {
  let next = range.from;
  for (let at = 0; at < chunk.length;) {
    const left = chunk.length - at;
    if (left < HEADER_BYTES) return { at: next, detail: "incomplete batch" };
    const header = readBatchHeader(chunk, at);
    if (header.magic !== MAGIC || header.bytes < HEADER_BYTES || header.bytes > left)
      return { at: next, detail: "invalid batch header" };
    const batch = chunk.subarray(at, at + header.bytes);
    if (crc32c(batch.subarray(CHECKSUM_FROM)) !== header.crc)
      return { at: next, detail: "batch has an invalid checksum" };
    if (header.baseOffset < next || header.lastOffsetDelta < 0 || header.lastOffset >= range.end)
      return { at: next, detail: "batch has invalid offsets" };
    try {
      if (!visit(batch, header)) return null;
    } catch (error) {
      if (!(error instanceof CodecError || error instanceof RecordFault)) throw error;
      return { at: header.baseOffset, detail: error.message };
    }
    next = header.lastOffset + 1;
    at += header.bytes;
  }
  return null;
}
