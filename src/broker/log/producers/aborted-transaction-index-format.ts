/**
 * The index of aborted transactions, whose records a read-committed reader skips. `.txnindex` files have Kafka's
 * format.
 */
import { crc32c } from "../../../platform/base/crc32c.js";
import { CodecError } from "../../../protocol/records/codec-error.js";
import { readControlRecord } from "../../../protocol/records/control-records.js";
import { readRecords, RecordFault } from "../../../protocol/records/record-reader.js";

/** The end of a transaction: parsed from a control batch, or as its coordinator sent it. */
export interface Marker {
  readonly commit: boolean;
  readonly coordinatorEpoch: number;
  /** Whether the marker carries the next transaction's epoch. Only the leader knows this. */
  readonly epochRises?: boolean;
}

export interface AbortedTransaction {
  readonly producerId: bigint;
  readonly firstOffset: number;
  /** The marker's offset. */
  readonly lastOffset: number;
  /** The last stable offset after this transaction ended. */
  readonly lastStable: number;
}

/** Entries that a reader of [from, upTo) needs. @param entries in order of lastOffset */
export function abortedIn(entries: readonly AbortedTransaction[], from: number, upTo: number): AbortedTransaction[] {
  const found: AbortedTransaction[] = [];
  for (let i = firstEndingAt(entries, from); i < entries.length; i++) {
    const entry = entries[i] as AbortedTransaction;
    if (entry.firstOffset < upTo) found.push(entry);
    if (entry.lastStable >= upTo) break;
  }
  return found;
}

/** Index of the first entry whose marker is at or above `offset`. */
function firstEndingAt(entries: readonly AbortedTransaction[], offset: number): number {
  let low = 0;
  let high = entries.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((entries[middle] as AbortedTransaction).lastOffset < offset) low = middle + 1;
    else high = middle;
  }
  return low;
}

export const ENTRY_BYTES = 34;

export function encodeAborted(entries: readonly AbortedTransaction[]): Buffer {
  const bytes = Buffer.alloc(entries.length * ENTRY_BYTES);
  entries.forEach((entry, i) => {
    const at = i * ENTRY_BYTES; // the first two bytes are the version, 0
    bytes.writeBigInt64BE(entry.producerId, at + 2);
    bytes.writeBigInt64BE(BigInt(entry.firstOffset), at + 10);
    bytes.writeBigInt64BE(BigInt(entry.lastOffset), at + 18);
    bytes.writeBigInt64BE(BigInt(entry.lastStable), at + 26);
  });
  return bytes;
}

/** Computes the `.txnsum` contents. Kafka's format has no checksum, and a bit flip could expose aborted records. */
export function abortedChecksum(entries: Uint8Array): Buffer {
  const sum = Buffer.alloc(4);
  sum.writeUInt32BE(crc32c(entries));
  return sum;
}

/** Decodes entries up to the first incomplete, invalid or out-of-order one. */
export function decodeAborted(bytes: Uint8Array): AbortedTransaction[] {
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const entries: AbortedTransaction[] = [];
  for (let at = 0; at + ENTRY_BYTES <= view.length; at += ENTRY_BYTES) {
    const entry = {
      producerId: view.readBigInt64BE(at + 2),
      firstOffset: Number(view.readBigInt64BE(at + 10)),
      lastOffset: Number(view.readBigInt64BE(at + 18)),
      lastStable: Number(view.readBigInt64BE(at + 26)),
    };
    const last = entries.at(-1);
    if (
      view.readInt16BE(at) !== 0 ||
      entry.firstOffset > entry.lastOffset ||
      (last !== undefined && entry.lastOffset <= last.lastOffset)
    )
      break;
    entries.push(entry);
  }
  return entries;
}

/**
 * Parses the transaction marker in a control batch. Returns null for other control types, and for a corrupt batch,
 * which checksum verification reports separately.
 */
export function readMarker(batch: Uint8Array, position: number, bytes: number): Marker | null {
  try {
    const [record] = readRecords(batch.subarray(position, position + bytes));
    // Compaction may have removed the record.
    const { type, coordinatorEpoch } = readControlRecord(record ?? { key: null, value: null });
    return coordinatorEpoch === null ? null : { commit: type === "commit", coordinatorEpoch };
  } catch (error) {
    if (error instanceof RecordFault || error instanceof CodecError) return null;
    throw error;
  }
}
