/** Decides which segments are deleted before their time when a disk is near its reserve, and which are closed early so that there are some to delete. Pure. */
import type { LogSettings } from "../types.js";

/** Of the disk, the logs that may be deleted always keep this much together. If they hold no more, something else has filled it. */
export const FLOOR_SHARE = 1 / 4;
/** Of the disk, active segments may hold this much together: with segments of 1 GiB, a small disk would be full before any is closed. */
export const ACTIVE_SHARE = 1 / 16;

/** Of the reserve, the active segments of logs whose compaction is urgent may hold this much together. */
export const SHRINKABLE_SHARE = 1 / 16;
/** Ten years. Tools write such a retention, up to the largest long, where they mean -1. */
const FOR_EVER_MS = 3_650 * 86_400_000;

export interface PressedSegment {
  readonly base: number;
  readonly next: number;
  readonly bytes: number;
  /** By the broker's clock. Timestamps are up to producers: a backfill would go first, before anybody has read it. */
  readonly lastAppendMs: number;
}

/** A log that may be deleted from. */
export interface PressedLog {
  /** Oldest first; the last one is active. */
  readonly segments: readonly PressedSegment[];
  /** Nothing at or above it is deleted: the last stable offset. */
  readonly upTo: number;
}

export interface Doomed<Log> {
  readonly log: Log;
  readonly segment: PressedSegment;
}

/** A topic that says how many bytes to keep, or to keep all for ever, is taken at its word. A compacted one holds state, not history. */
export function yieldsToPressure(
  settings: Pick<LogSettings, "cleanupDelete" | "cleanupCompact" | "retentionMs" | "retentionBytes">,
): boolean {
  const expires = settings.retentionMs >= 0 && settings.retentionMs < FOR_EVER_MS;
  return settings.cleanupDelete && !settings.cleanupCompact && expires && settings.retentionBytes < 0;
}

/** The closed segments that free `wantedBytes`, or as much as the floor allows: the oldest of all logs first, and those of one log in their order. */
export function segmentsToDelete<Log extends PressedLog>(
  logs: readonly Log[],
  disk: { readonly totalBytes: number; readonly wantedBytes: number },
): readonly Doomed<Log>[] {
  let spareBytes = sum(logs.flatMap((log) => log.segments)) - disk.totalBytes * FLOOR_SHARE;
  let wantedBytes = disk.wantedBytes;
  const doomed: Doomed<Log>[] = [];
  for (const { log, segment } of logs.flatMap(deletable).sort((a, b) => a.writtenMs - b.writtenMs)) {
    // Newer segments do not go in place of an older one that is too large.
    if (wantedBytes <= 0 || segment.bytes > spareBytes) break;
    wantedBytes -= segment.bytes;
    spareBytes -= segment.bytes;
    doomed.push({ log, segment });
  }
  return doomed;
}

/** `writtenMs` never falls within a log, whatever the clock did, so a stable sort keeps its order. */
function deletable<Log extends PressedLog>(log: Log): readonly (Doomed<Log> & { readonly writtenMs: number })[] {
  let writtenMs = -Infinity;
  return log.segments
    .slice(0, -1)
    .filter((segment) => segment.next <= log.upTo)
    .map((segment) => ({ log, segment, writtenMs: (writtenMs = Math.max(writtenMs, segment.lastAppendMs)) }));
}

/** The logs whose active segment is closed now, the largest first, until the others hold `allowedBytes` together. Quiet logs keep theirs, and with it their records. */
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
