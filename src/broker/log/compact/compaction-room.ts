/**
 * Keeps compaction possible on a full disk, where it may be the only way to make room. A pass writes each new segment beside the old one, so the segments of compacted logs
 * are kept small enough for the part of the reserve that no client can take. Pure.
 *
 *   free   ┤ reserve ├─────┤ 1/2 ├─────┤ 1/4 ├─────┤ 1/16 ├── 0
 *          clients stop    larger      internal    a pass stops
 *                          segments    topics stop
 */
import type { Room } from "../directory/room.js";
import type { LogSettings } from "../types.js";

/** Shares of the reserve. */
const SEGMENT_SHARE = 1 / 8;
const LAST_SHARE = 1 / 16;
const ALLOWED_SHARE = 1 / 4 - LAST_SHARE;
/** A tiny reserve on a large disk must not lead to more files than this. */
const SEGMENTS_MAX = 2 ** 18;

/** The size at which a log's segment is closed, and up to which compaction merges segments. */
export function segmentLimitBytes(
  { segmentBytes, cleanupCompact }: Pick<LogSettings, "segmentBytes" | "cleanupCompact">,
  room: Pick<Room, "reserveBytes" | "totalBytes">,
): number {
  if (!cleanupCompact || room.reserveBytes === 0) return segmentBytes;
  return Math.min(segmentBytes, Math.max(room.reserveBytes * SEGMENT_SHARE, room.totalBytes / SEGMENTS_MAX));
}

/** May a new segment that has `bytes` so far grow? One above the limit, as from before the topic was compacted, leaves half of the reserve to internal topics. */
export function hasRoomToCompact(
  { freeBytes, reserveBytes }: Pick<Room, "freeBytes" | "reserveBytes">,
  bytes: number,
): boolean {
  return freeBytes >= reserveBytes * (bytes <= reserveBytes * ALLOWED_SHARE ? LAST_SHARE : 1 / 2);
}
