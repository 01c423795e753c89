/**
 * Decides which segments are deleted before their retention expires when free disk space is near the reserve, and which
 * active segments are rolled early so that they become deletable. No I/O.
 */
import type { LogSettings } from "../types.js";

/**
 * Early deletion never shrinks the eligible logs below this fraction of the disk in total. If they are that small,
 * something else has filled the disk.
 */
export const FLOOR_SHARE = 1 / 4;
/**
 * The fraction of the disk that all active segments together may use. With 1 GiB segments, a small disk would otherwise
 * fill up before any segment rolls.
 */
export const ACTIVE_SHARE = 1 / 16;

/** The fraction of the reserve that the active segments of all logs with urgent compaction may use together. */
export const SHRINKABLE_SHARE = 1 / 16;
/** Ten years. A retention of at least this counts as unlimited, because tools write such values instead of -1. */
const FOR_EVER_MS = 3_650 * 86_400_000;

export interface PressedSegment {
  readonly base: number;
  readonly next: number;
  readonly bytes: number;
  /** The broker's time of the last append. With producers' timestamps, a backfill would be deleted first, unread. */
  readonly lastAppendMs: number;
}

/** A log that is eligible for early deletion. */
export interface PressedLog {
  /** Oldest first; the last one is active. */
  readonly segments: readonly PressedSegment[];
  /** The last stable offset. Records at or above it are not deleted. */
  readonly upTo: number;
}

export interface Doomed<Log> {
  readonly log: Log;
  readonly segment: PressedSegment;
}

/**
 * Whether a topic's settings permit early deletion. An explicit retention.bytes or an unlimited retention is honored,
 * and compacted topics are exempt because they hold state, not history.
 */
export function yieldsToPressure(
  settings: Pick<LogSettings, "cleanupDelete" | "cleanupCompact" | "retentionMs" | "retentionBytes">,
): boolean {
  const expires = settings.retentionMs >= 0 && settings.retentionMs < FOR_EVER_MS;
  return settings.cleanupDelete && !settings.cleanupCompact && expires && settings.retentionBytes < 0;
}

/**
 * Selects closed segments that free `wantedBytes`, or as much as `FLOOR_SHARE` allows. The oldest segments across all
 * logs come first, and each log's segments stay in order.
 */
export function segmentsToDelete<Log extends PressedLog>(
  logs: readonly Log[],
  disk: { readonly totalBytes: number; readonly wantedBytes: number },
): readonly Doomed<Log>[] {
  let spareBytes = sum(logs.flatMap((log) => log.segments)) - disk.totalBytes * FLOOR_SHARE;
  let wantedBytes = disk.wantedBytes;
  const doomed: Doomed<Log>[] = [];
  for (const { log, segment } of logs.flatMap(deletable).sort((a, b) => a.writtenMs - b.writtenMs)) {
    // Never skip a segment that is too large in order to delete newer ones.
    if (wantedBytes <= 0 || segment.bytes > spareBytes) break;
    wantedBytes -= segment.bytes;
    spareBytes -= segment.bytes;
    doomed.push({ log, segment });
  }
  return doomed;
}

/** `writtenMs` never decreases within a log, even if the clock went back, so a stable sort preserves segment order. */
function deletable<Log extends PressedLog>(log: Log): readonly (Doomed<Log> & { readonly writtenMs: number })[] {
  let writtenMs = -Infinity;
  return log.segments
    .slice(0, -1)
    .filter((segment) => segment.next <= log.upTo)
    .map((segment) => ({ log, segment, writtenMs: (writtenMs = Math.max(writtenMs, segment.lastAppendMs)) }));
}

/**
 * Selects the logs to roll, largest active segment first, until the remaining active segments total at most
 * `allowedBytes`. Low-traffic logs are not rolled, so they keep their records.
 */
export function segmentsToClose<Log extends PressedLog>(logs: readonly Log[], allowedBytes: number): readonly Log[] {
  const active = logs.map((log) => ({ log, bytes: log.segments.at(-1)?.bytes ?? 0 }));
  let excessBytes = sum(active) - allowedBytes;
  if (excessBytes <= 0) return [];
  const closed: Log[] = [];
  for (const { log, bytes } of active.sort((a, b) => b.bytes - a.bytes)) {
    if (excessBytes <= 0) break;
    excessBytes -= bytes;
    closed.push(log);
  }
  return closed;
}

function sum(ones: readonly { readonly bytes: number }[]): number {
  return ones.reduce((total, { bytes }) => total + bytes, 0);
}
