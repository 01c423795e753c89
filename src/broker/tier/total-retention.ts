/** Applies retention.ms and retention.bytes to the segments of both tiers. */
import { hasRecords, pendingFrom } from "../../controller/metadata/tier-table.js";
import { expiryOf } from "../../platform/world/expiry-clocks.js";
import { expiredSegments, type Limit, type SegmentFacts } from "../log/delete/retention.js";
import type { BlockSource } from "./block-cache.js";

export interface Expiration {
  readonly start: number;
  readonly cause: Exclude<Limit, "start">;
}

/**
 * Sizes come from one committed row, so no byte counts twice (KAFKA-20732) and no failed upload counts (KAFKA-17062).
 * @param local the log's current segments
 * @returns the new log start offset, or null if nothing has expired
 */
export async function findExpired(
  { replica, remote, row }: BlockSource,
  local: readonly SegmentFacts[],
): Promise<Expiration | null> {
  const { world } = remote.bucket;
  const { retentionMs, retentionBytes } = replica.rules.log;
  const rule = {
    retentionMs,
    retentionBytes,
    start: replica.log.visibleStart,
    nowMs: world.clock.wallMs(),
    upTo: replica.highWatermark,
  };
  const uploadedEnd = hasRecords(row) ? row.end : 0;
  const isContiguous = !hasRecords(row) || (local[0]?.base ?? 0) <= row.end;
  // The size of a partly uploaded segment's remainder is unknown. Omitting it only retains more.
  const pending = local
    .filter(({ next }) => next > pendingFrom(row))
    .map((segment) => (segment.base < uploadedEnd ? { ...segment, bytes: 0 } : segment));
  let pendingBytes = pending.reduce((sum, { bytes }) => sum + bytes, 0);
  let found: Expiration | null = null;
  const expires = (segment: SegmentFacts, newerBytes: number) => {
    const newer = { base: segment.next, next: Infinity, bytes: newerBytes, maxTimestampMs: -1 };
    const [cause] = expiredSegments([segment, newer], rule);
    if (cause !== undefined && cause !== "start") found = { start: segment.next, cause };
    return cause !== undefined;
  };
  const manifest = await remote.manifest(row);
  for await (const segment of remote.segments(manifest, ({ next }) => next > row.start)) {
    const { maxTimestampMs: stampedMs, appendedMs, position, bytes } = segment;
    const maxTimestampMs = stampedMs < 0 ? appendedMs : expiryOf(world).recordTimeMs(stampedMs, appendedMs);
    const newerBytes = (manifest?.endPosition ?? 0) - position - bytes + pendingBytes;
    if (!expires({ ...segment, maxTimestampMs }, newerBytes)) return found;
  }
  // Local segments count toward the size, but their age says nothing about the records in a gap before them.
  if (!isContiguous) return found;
  for (const segment of pending) if (!expires(segment, (pendingBytes -= segment.bytes))) break;
  return found;
}
