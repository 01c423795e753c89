/** Finds records by timestamp in both tiers. */
import { epoch, offset } from "../../platform/base/branded-id-types.js";
import { findTimestamp } from "../../protocol/records/find-timestamp.js";
import type { TimestampHit } from "../log/types.js";
import type { BlockSource } from "./block-cache.js";
import type { Span } from "./object-formats.js";
import { headersOf } from "./select-batches.js";

export interface TimeSearch {
  readonly timestampMs: number | "max";
  readonly upTo: number;
  /** Runs the part of the search that needs the bucket. */
  readonly inBucket: (find: () => Promise<TimestampHit | null>) => Promise<TimestampHit | null>;
}

/**
 * Searches the local log first: records that are deleted from it meanwhile are then found in the bucket.
 * @returns "stale" if the log start offset has passed the result, or the row was rolled back
 */
export async function searchTiers(source: BlockSource, search: TimeSearch): Promise<TimestampHit | "stale" | null> {
  const { log } = source.replica;
  const { timestampMs } = search;
  const upTo = offset(search.upTo);
  const local = await (timestampMs === "max" ? log.timestamps.findMax(upTo) : log.timestamps.find(timestampMs, upTo));
  const { row } = source;
  const end = Math.min(log.start, upTo);
  const fromMs = timestampMs === "max" ? (local?.timestampMs ?? 0) : timestampMs;
  if (log.visibleStart < end && row.end < end) return "stale";
  const fixed = { ...source, row };
  const find = async () => findFirst(fixed, end, timestampMs === "max" ? await findMax(fixed, end, fromMs) : fromMs);
  const remote = log.visibleStart < end && row.maxTimestampMs >= fromMs ? await search.inBucket(find) : null;
  const hit = remote ?? local;
  return hit !== null && hit.offset < log.visibleStart ? "stale" : hit;
}

async function findFirst({ remote, row }: BlockSource, end: number, fromMs: number): Promise<TimestampHit | null> {
  const mayMatch = (span: Span) => span.recordsEnd > row.start && span.base < end && span.maxTimestampMs >= fromMs;
  for await (const location of remote.blocks(row, mayMatch)) {
    const { batches } = await remote.download(location);
    for (const [header, position] of headersOf(batches)) {
      if (header.lastOffset < row.start || header.maxTimestamp < fromMs || header.recordCount === 0) continue;
      const batch = batches.subarray(position, position + header.bytes);
      const record = header.logAppendTime
        ? { timestamp: header.maxTimestamp, offset: Math.max(header.baseOffset, row.start) }
        : await findTimestamp(remote.bucket.world, batch, { timestamp: fromMs, offset: row.start });
      if (record === null) continue;
      if (record.offset >= end) return null;
      return { timestampMs: record.timestamp, offset: offset(record.offset), epoch: epoch(header.leaderEpoch) };
    }
  }
  return null;
}

/** The largest timestamp in [row.start, end), and at least `fromMs`. Only the blocks at both ends are downloaded. */
async function findMax({ remote, row }: BlockSource, end: number, fromMs: number): Promise<number> {
  let maxMs = fromMs;
  const mustOpen = ({ base, next, maxTimestampMs }: Span) => {
    if (base >= row.start && next <= end) maxMs = Math.max(maxMs, maxTimestampMs);
    return next > row.start && base < end && maxTimestampMs > maxMs;
  };
  for await (const location of remote.blocks(row, mustOpen))
    for (const [header] of headersOf((await remote.download(location)).batches))
      if (header.lastOffset >= row.start && header.baseOffset < end && header.recordCount > 0)
        maxMs = Math.max(maxMs, header.maxTimestamp);
  return maxMs;
}
