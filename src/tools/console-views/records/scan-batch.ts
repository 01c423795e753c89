/**
 * Finds the matching records of one batch, in scan order.
 *
 * Partitions are merged by rank. A record's rank is its timestamp, negated in a backward scan, and raised to at least
 * the previous record's rank. This keeps each partition in offset order even if producers' clocks differ.
 */
import type { BatchHeader } from "../../../protocol/records/batch.js";
import { RecordCursor } from "../../../protocol/records/record-reader.js";
import type { Direction } from "../../../protocol/reports/record-view-types.js";
import type { CursorPosition } from "./cursor.js";

export interface ScanFilter {
  (record: RecordCursor, partition: number, offset: number, timestamp: number): boolean;
  /** Whether the filter has used up its time, so that the step should end after this batch. */
  isSpent?: () => boolean;
}

export interface Hit {
  readonly batch: BatchHeader;
  readonly offset: number;
  readonly timestamp: number;
  /** The record as it is encoded in its batch. */
  readonly bytes: Uint8Array;
  rank: number;
}

export interface BatchScan extends CursorPosition {
  readonly direction: Direction;
  /** Where the scan of the partition ends. */
  readonly stop: number;
  readonly matches: ScanFilter | null;
  /** The maximum number of matches to return. At least 1. */
  readonly maxRecords: number;
}

export interface Scanned extends CursorPosition {
  readonly hits: readonly Hit[];
}

/** A record without a timestamp gets -Infinity, so it inherits the previous record's rank. */
export function rankOf(direction: Direction, timestamp: number): number {
  return timestamp < 0 ? -Infinity : direction === "older" ? -timestamp : timestamp;
}

/** @param section the batch's records, decompressed. @throws RecordFault */
export function scanBatch(batch: BatchHeader, section: Uint8Array, scan: BatchScan, partition = 0): Scanned {
  const { direction, matches, maxRecords } = scan;
  const [from, end] = direction === "older" ? [scan.stop, scan.at] : [scan.at, scan.stop];
  const record = new RecordCursor(section, batch.recordCount);
  let hits: Hit[] = [];
  // The highest rank among the records that come after the last hit in the scan's direction.
  let rest = -Infinity;
  while (record.next()) {
    const offset = batch.baseOffset + record.offsetDelta;
    if (offset < from || offset >= end) continue;
    const timestamp = batch.logAppendTime ? batch.maxTimestamp : batch.baseTimestamp + record.timestampDelta;
    const rank = rankOf(direction, timestamp);
    const last = hits.at(-1);
    if (matches === null || matches(record, partition, offset, timestamp)) {
      const bytes = section.subarray(record.recordAt, record.recordEnd);
      hits.push({ batch, offset, timestamp, bytes, rank: direction === "newer" ? Math.max(rank, rest) : rank });
      if (direction === "newer" && hits.length === maxRecords) break;
      if (hits.length > 2 * maxRecords) hits = hits.slice(-maxRecords);
    } else if (direction === "older" && last !== undefined) last.rank = Math.max(last.rank, rank);
    else rest = Math.max(rest, rank);
  }
  if (direction === "older") hits = hits.slice(-maxRecords).reverse();
  let { bound } = scan;
  for (const hit of hits) bound = hit.rank = Math.max(bound, hit.rank);
  const last = hits[maxRecords - 1];
  if (last !== undefined) return { hits, bound, at: direction === "older" ? last.offset : last.offset + 1 };
  return { hits, bound: Math.max(bound, rest), at: beyond(batch, scan) };
}

/** Returns the position just past the batch in the scan direction. */
export function beyond(batch: BatchHeader, { direction, at, stop }: Pick<BatchScan, "direction" | "at" | "stop">) {
  return direction === "older"
    ? Math.max(stop, Math.min(at, batch.baseOffset))
    : Math.min(stop, Math.max(at, batch.lastOffset + 1));
}
