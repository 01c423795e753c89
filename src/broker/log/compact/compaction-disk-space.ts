/**
 * Keeps compaction possible on a full disk, where it may be the only way to free space. A pass writes each new segment
 * before deleting the old one, so segments of compacted logs are kept small enough to fit into the part of the reserve
 * that clients cannot use. No I/O.
 *
 *   free space below      effect
 *   the reserve           client writes stop
 *   1/2 of the reserve    compaction of oversized segments stops
 *   1/4 of the reserve    writes to internal topics stop
 *   1/16 of the reserve   all compaction stops
 */
import type { DiskSpaceState } from "../directory/free-space-levels.js";
import type { LogSettings } from "../types.js";

/** Fractions of the disk space reserve. */
const SEGMENT_SHARE = 1 / 8;
const LAST_SHARE = 1 / 16;
const ALLOWED_SHARE = 1 / 4 - LAST_SHARE;
/** A tiny reserve on a large disk must not lead to more files than this. */
const SEGMENTS_MAX = 2 ** 18;

/** The size at which a log's segment is closed, and up to which compaction merges segments. */
export function segmentLimitBytes(
  { segmentBytes, cleanupCompact }: Pick<LogSettings, "segmentBytes" | "cleanupCompact">,
  space: Pick<DiskSpaceState, "reserveBytes" | "totalBytes">,
): number {
  if (!cleanupCompact || space.reserveBytes === 0) return segmentBytes;
  return Math.min(segmentBytes, Math.max(space.reserveBytes * SEGMENT_SHARE, space.totalBytes / SEGMENTS_MAX));
}

/**
 * Whether a new segment of `bytes` may keep growing. An oversized segment, such as one written before compaction was
 * enabled, must leave half of the reserve for internal topics.
 */
export function hasSpaceToCompact(
  { freeBytes, reserveBytes }: Pick<DiskSpaceState, "freeBytes" | "reserveBytes">,
  bytes: number,
): boolean {
  return freeBytes >= reserveBytes * (bytes <= reserveBytes * ALLOWED_SHARE ? LAST_SHARE : 1 / 2);
}
