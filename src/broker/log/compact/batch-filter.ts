/**
 * Decides which records of a batch compaction retains. Compaction only removes records: offsets, sequences, leader
 * epochs, timestamps and headers never change. Batches must be passed in order from the start of the log, because each
 * updates the state for the following batches.
 *
 *   a value           is retained while it is the newest for its key
 *   a tombstone       likewise, but only for delete.retention.ms; the batch header stores the deadline (KIP-534)
 *   aborted data      is removed
 *   a marker          is retained while its transaction has data left, and then for as long as a tombstone
 *   the last record   is retained until another follows, so that consumers and new followers reach the log end
 *   a batch header    is retained without records if a producer may retry it, or if it has a producer's last sequence
 *                     number, a segment's last offset, or a leader epoch's first offset that a replica may still need
 */
import type { BatchHeader } from "../../../protocol/records/batch.js";
import { assembleBatch, RecordsSection, varintBytes } from "../../../protocol/records/build-batch.js";
import { codecName, compress } from "../../../protocol/records/compression-codecs.js";
import {
  DECOMPRESSED_MAX_BYTES,
  RecordCursor,
  recordsSection,
  withRecordsSection,
} from "../../../protocol/records/record-reader.js";
import type { KeyHash } from "./key-hash.js";
import type { KeyMap } from "./key-map.js";

export interface FilterRules {
  readonly nowMs: number;
  readonly deleteRetentionMs: number;
  /** Tombstones and markers at or above this offset are retained, because a replica may not have them yet. */
  readonly forgetBelow: number;
  /** Records at or above this offset are retained, because their keys were not indexed. */
  readonly indexedTo: number;
  /** Log end offset. */
  readonly logEnd: number;
  /** Whether every replica has the whole compacted range, so that none will need the end offset of an earlier epoch. */
  readonly isEverywhere: boolean;
}

export interface TransactionRange {
  readonly producerId: bigint;
  readonly firstOffset: number;
  /** The offset of the transaction's marker. */
  readonly lastOffset: number;
}

/** A producer's epoch and the last offset of its last data batch. The offset is -1 if the epoch has no data. */
export interface LastRecord {
  readonly epoch: number;
  readonly lastOffset: number;
  /** The last offset of the oldest batch that the producer may still retry. */
  readonly retriedFrom?: number;
}

export class BatchFilter {
  /** The number of records removed for having no key. They were written before compaction was enabled. */
  keyless = 0;
  /** The number of expired tombstones and markers that were retained because a replica may not have them. */
  awaited = 0;
  /** The wall-clock time at which the next tombstone or marker expires. */
  dueMs = Infinity;
  /** The offsets of removed markers, whose entries must be removed from the aborted transaction index. */
  readonly goneMarkers: number[] = [];
  /** The offset after the last expired tombstone or marker that was removed, or 0. */
  purgedTo = 0;
  #epoch = -1;
  /** Producers with transactional data whose marker comes later. */
  readonly #open = new Set<bigint>();

  constructor(
    readonly rules: FilterRules,
    readonly keys: KeyMap,
    readonly hash: KeyHash,
    readonly aborted: AbortedData,
    readonly lastRecords: ReadonlyMap<bigint, LastRecord>,
  ) {}

  /**
   * @param closesSegment whether this is the last batch of the new segment
   * @returns the compacted batch: the same object if it is unchanged, or null if it is removed
   * @throws CodecError, RecordFault
   */
  of(batch: Uint8Array, header: BatchHeader, closesSegment: boolean): Uint8Array | null {
    const stays = closesSegment || (header.leaderEpoch !== this.#epoch && !this.rules.isEverywhere);
    this.#epoch = header.leaderEpoch;
    if (header.control) return this.#marker(batch, header, stays);
    if (header.transactional) this.#open.add(header.producerId);
    if (header.baseOffset >= this.rules.indexedTo) return batch;
    if (header.recordCount === 0 || (header.transactional && this.aborted.holds(header)))
      return this.#withoutRecords(batch, header, stays);
    return withRecordsSection(batch, header, DECOMPRESSED_MAX_BYTES, (section) =>
      this.#data(batch, header, section, stays),
    );
  }

  #marker(batch: Uint8Array, header: BatchHeader, stays: boolean): Uint8Array | null {
    const hasData = this.#open.delete(header.producerId);
    const { indexedTo, forgetBelow, nowMs, deleteRetentionMs, logEnd } = this.rules;
    if (!header.transactional || hasData || header.baseOffset >= indexedTo) return batch;
    if (!header.deleteHorizon) {
      const kept = {
        ...this.#whole(recordsSection(batch, header), header),
        baseTimestamp: nowMs + deleteRetentionMs,
        horizon: true,
      };
      this.#waitsUntil(kept.baseTimestamp);
      return rebuild(header, kept);
    }
    if (this.#isLastRecord(header) || header.lastOffset === logEnd - 1) return batch;
    if (header.baseTimestamp > nowMs) {
      this.#waitsUntil(header.baseTimestamp);
      return batch;
    }
    if (header.lastOffset >= forgetBelow) {
      this.awaited++;
      return batch;
    }
    this.goneMarkers.push(header.lastOffset);
    this.purgedTo = header.lastOffset + 1;
    return stays ? placeholder(header) : null;
  }

  #data(batch: Uint8Array, header: BatchHeader, section: Uint8Array, stays: boolean): Uint8Array | null {
    const kept = this.#whole(section, header);
    const isOver = header.deleteHorizon && header.baseTimestamp <= this.rules.nowMs;
    const cursor = new RecordCursor(kept.section, header.recordCount);
    let from = 0; // start of the current run of retained records
    let tombstones = false;
    kept.count = 0;
    kept.maxTimestamp = -1;
    while (cursor.next()) {
      const fate = this.#record(cursor, header.baseOffset + cursor.offsetDelta, isOver);
      if (fate === "removed") {
        if (from < cursor.recordAt) kept.runs.push([from, cursor.recordAt]);
        from = cursor.recordEnd;
        continue;
      }
      if (fate === "tombstone") tombstones = true;
      kept.count++;
      kept.maxTimestamp = Math.max(kept.maxTimestamp, header.baseTimestamp + cursor.timestampDelta);
    }
    if (from < kept.section.length) kept.runs.push([from, kept.section.length]);
    const begins = tombstones && !header.deleteHorizon;
    const horizonMs = begins ? this.rules.nowMs + this.rules.deleteRetentionMs : header.baseTimestamp;
    if (tombstones && !isOver) this.#waitsUntil(horizonMs);
    if (kept.count === header.recordCount && !begins) return batch;
    if (kept.count === 0) return this.#withoutRecords(batch, header, stays);
    if (header.logAppendTime) kept.maxTimestamp = header.maxTimestamp;
    if (!begins) return rebuild(header, kept);
    return rebuild(header, {
      ...kept,
      baseTimestamp: horizonMs,
      horizon: true,
    });
  }

  #waitsUntil(ms: number): void {
    this.dueMs = Math.min(this.dueMs, ms);
  }

  #record(record: RecordCursor, offset: number, isOver: boolean): "value" | "tombstone" | "removed" {
    if (offset >= this.rules.indexedTo) return "value"; // even for a tombstone, because older values may still exist
    if (offset === this.rules.logEnd - 1) return record.valueBytes < 0 ? "tombstone" : "value";
    if (record.keyBytes < 0) {
      this.keyless++;
      return "removed";
    }
    this.hash.of(record.section, record.keyAt, record.keyBytes);
    if (this.keys.get(this.hash) > offset) return "removed";
    if (record.valueBytes >= 0) return "value";
    if (!isOver) return "tombstone";
    if (offset < this.rules.forgetBelow) {
      this.purgedTo = offset + 1;
      return "removed";
    }
    this.awaited++;
    return "tombstone";
  }

  #whole(section: Uint8Array, header: BatchHeader): Kept {
    const { recordCount: count, maxTimestamp, baseTimestamp, deleteHorizon: horizon } = header;
    return { section, runs: [], count, maxTimestamp, baseTimestamp, horizon };
  }

  #withoutRecords(batch: Uint8Array, header: BatchHeader, stays: boolean): Uint8Array | null {
    if (this.#isLastRecord(header)) return header.recordCount === 0 ? batch : emptied(header);
    if (!stays) return null;
    return header.recordCount === 0 && header.producerId < 0n ? batch : placeholder(header);
  }

  /**
   * Whether this batch is needed to rebuild its producer's state from the log. A transaction is compacted only after it
   * has ended, so its batches are no longer retried.
   */
  #isLastRecord({ producerId, producerEpoch, lastOffset, control, transactional }: BatchHeader): boolean {
    const known = producerId < 0n ? undefined : this.lastRecords.get(producerId);
    if (known === undefined) return false;
    if (known.lastOffset < 0) return control && known.epoch === producerEpoch;
    return known.lastOffset === lastOffset || (!transactional && lastOffset >= (known.retriedFrom ?? Infinity));
  }
}

/** Looks up aborted data. Transactions of one producer do not overlap. */
export class AbortedData {
  readonly #byProducer = new Map<bigint, TransactionRange[]>();

  constructor(ranges: Iterable<TransactionRange>) {
    this.replace(ranges);
  }

  /** Replaces the ranges with the aborted transactions that overlap the next batches. */
  replace(ranges: Iterable<TransactionRange>): void {
    this.#byProducer.clear();
    for (const range of ranges) {
      const own = this.#byProducer.get(range.producerId);
      if (own === undefined) this.#byProducer.set(range.producerId, [range]);
      else own.push(range);
    }
  }

  holds({ producerId, baseOffset }: BatchHeader): boolean {
    const own = this.#byProducer.get(producerId) ?? [];
    let low = 0;
    let high = own.length; // search for the first transaction whose marker follows the batch
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((own[middle] as TransactionRange).lastOffset < baseOffset) low = middle + 1;
      else high = middle;
    }
    return (own[low]?.firstOffset ?? Infinity) <= baseOffset;
  }
}

interface Kept {
  readonly section: Uint8Array;
  /** The retained byte ranges. An empty list means that everything is retained. */
  readonly runs: [number, number][];
  count: number;
  maxTimestamp: number;
  readonly baseTimestamp: number;
  readonly horizon: boolean;
}

const DELETE_HORIZON = 64;
const CODEC = 7;

function rebuild(header: BatchHeader, kept: Kept): Uint8Array {
  const runs = kept.runs.length === 0 ? [kept.section] : kept.runs.map(([from, to]) => kept.section.subarray(from, to));
  const later = header.baseTimestamp - kept.baseTimestamp;
  const plain = runs.length === 1 && runs[0] !== undefined ? runs[0] : Buffer.concat(runs);
  const section = later === 0 ? plain : withTimestamps(plain, kept.count, later);
  return assembleBatch(compress(codecName(header.codec), section), {
    ...header,
    attributes: kept.horizon ? header.attributes | DELETE_HORIZON : header.attributes,
    baseTimestamp: kept.baseTimestamp,
    maxTimestamp: kept.maxTimestamp,
    recordCount: kept.count,
  });
}

/** Re-encodes the records with `later` added to each timestamp delta, to match a new base timestamp. */
function withTimestamps(section: Uint8Array, count: number, later: number): Uint8Array {
  const out = new RecordsSection(section.length + count * 4 + 16);
  const cursor = new RecordCursor(section, count);
  while (cursor.next()) {
    const timestampDelta = cursor.timestampDelta + later;
    const rest = section.subarray(cursor.restAt, cursor.recordEnd);
    out.varint(1 + varintBytes(timestampDelta) + varintBytes(cursor.offsetDelta) + rest.length);
    out.byte(section[cursor.bodyAt] ?? 0);
    out.varint(timestampDelta);
    out.varint(cursor.offsetDelta);
    out.raw(rest);
  }
  return out.view();
}

const NOTHING = new Uint8Array(0);

/** Builds a batch without records that keeps the header's producer fields. */
function emptied(header: BatchHeader): Uint8Array {
  const attributes = header.attributes & ~(CODEC | DELETE_HORIZON);
  return assembleBatch(NOTHING, { ...header, attributes, baseTimestamp: -1, maxTimestamp: -1, recordCount: 0 });
}

/** Builds an empty batch without producer fields, so that recovery does not restore an expired producer from it. */
function placeholder(header: BatchHeader): Uint8Array {
  return emptied({ ...header, producerId: -1n, producerEpoch: -1, baseSequence: -1, attributes: 0 });
}
