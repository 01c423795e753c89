/**
 * Decides what a start does with a log. recovery.ts carries it out.
 *
 *   files in the folder ──planScan──▶ read batches ──planRecovery──▶ steps
 *
 * The order of the steps protects the data: a loss is recorded before anything is cut, doubtful bytes are copied before they are cut, and a marker is removed only
 * when everything it stands for is on the disk. A crash between two steps leaves a log that the next start recovers to the same end.
 */
import { LOST, SUSPECT, SYNC_FAILED, UNSYNCED } from "../files/file-names.js";
import type { LogSettings } from "../types.js";

export interface RecoveryOptions {
  readonly folder: string;
  /** The folder was created just now, and is empty. */
  readonly fresh: boolean;
  /** Durable end by the last checkpoint, or null. */
  readonly recoveryPoint: number | null;
  readonly start: number | null;
  readonly clean: boolean;
  /** The compacted offset by the last checkpoint; null if unknown. */
  readonly cleanedTo: number | null;
  /** False on a non-durable topic, where a record is acknowledged before it is synced. */
  readonly durable: boolean;
  /** The host has not gone down since the log was written. */
  readonly sameBoot: boolean;
  readonly settings: LogSettings;
  readonly nowMs: number;
}

export const MARKERS = [LOST, SUSPECT, SYNC_FAILED, UNSYNCED] as const;
export type Marker = (typeof MARKERS)[number];

/** What is known before any batch is read. */
export interface FoundLog {
  /** Closed by a clean stop, or created just now. */
  readonly clean: boolean;
  /** False on a non-durable topic, where a record is acknowledged before it is synced. */
  readonly durable: boolean;
  /** The host has not gone down since the log was written. */
  readonly sameBoot: boolean;
  /** Durable end by the last checkpoint. */
  readonly recoveryPoint: number | null;
  readonly markers: ReadonlySet<Marker>;
  /** Durable end when a sync failed; null if that could not be written, or the log was not open then. */
  readonly syncedEnd: number | null;
  /** The leader epoch checkpoint is readable. */
  readonly hasEpochs: boolean;
  /** A segment other than the newest is empty. */
  readonly hasHole: boolean;
}

export interface ScanPlan {
  /** Read all batches, not only those after the recovery point. */
  readonly everything: boolean;
  /** Batches from this offset on are discarded: they were never synced, so never acknowledged. */
  readonly discardFrom: number;
  /** The page cache has all that was written. Else a part of the last group commit may be missing, with intact batches behind it. */
  readonly cacheIsWhole: boolean;
}

export interface ScannedLog {
  /** Log start offset that is to hold. */
  readonly start: number;
  readonly end: number;
  /** What lies behind the end is to go. `doubtful`: it may have been acknowledged. */
  readonly cut: { readonly doubtful: boolean } | null;
  /** Ranges that stay in the log, unreadable. */
  readonly damaged: readonly unknown[];
  /** First damaged offset that may have been acknowledged. */
  readonly damagedAt: number | null;
}

export type RecoveryStep =
  | { readonly do: "mark" | "unmark"; readonly marker: Marker }
  /** Copies what lies behind the end to a file beside the log. */
  | { readonly do: "quarantine" }
  | { readonly do: "cut" }
  /** Begins an empty log there. */
  | { readonly do: "restart"; readonly at: number }
  | { readonly do: "remove-stale-files" }
  /** Makes durable what is kept. `rewrite`: the kernel may call pages clean that are on no disk. */
  | { readonly do: "sync"; readonly rewrite: boolean };

export interface RecoveryPlan {
  /** Something that was acknowledged may be gone: the replica must not count as in sync. */
  readonly lost: boolean;
  readonly steps: readonly RecoveryStep[];
}

export function planScan(found: FoundLog): ScanPlan {
  return {
    everything: found.markers.has(SUSPECT) || found.hasHole || !found.hasEpochs,
    discardFrom: knowsUnacknowledged(found) ? found.syncedEnd : Infinity,
    cacheIsWhole: found.sameBoot && !keepsUnsynced(found),
  };
}

export function planRecovery(found: FoundLog, scanned: ScannedLog): RecoveryPlan {
  const { markers } = found;
  const lost = isLost(found, scanned);
  const steps: RecoveryStep[] = [];
  const mark = (marker: Marker) => {
    if (!markers.has(marker)) steps.push({ do: "mark", marker });
  };
  const unmark = (marker: Marker) => {
    if (markers.has(marker)) steps.push({ do: "unmark", marker });
  };

  const isDamaged = scanned.damaged.length > 0;
  if (isDamaged) mark(SUSPECT);
  if (lost) mark(LOST); // removed by the first sync of a new batch: by then the controller has made this replica a follower again
  if (scanned.cut?.doubtful === true) steps.push({ do: "quarantine" });
  if (scanned.cut !== null) steps.push({ do: "cut" });
  if (scanned.start > scanned.end) steps.push({ do: "restart", at: scanned.start });
  steps.push({ do: "remove-stale-files" });
  steps.push({ do: "sync", rewrite: markers.has(UNSYNCED) || keepsUnsynced(found) });
  unmark(SYNC_FAILED);
  unmark(UNSYNCED);
  if (!isDamaged) unmark(SUSPECT);
  return { lost, steps };
}

function isLost(found: FoundLog, { end, cut, damagedAt }: ScannedLog): boolean {
  if (found.markers.has(LOST) || damagedAt !== null) return true;
  if (end < (found.syncedEnd ?? found.recoveryPoint ?? 0)) return true;
  if (cut !== null && keepsUnsynced(found)) return true;
  return !found.durable && !found.clean && !found.sameBoot; // acknowledged from the page cache, which is gone
}

/** A sync failed, and what it did not cover was never acknowledged. */
function knowsUnacknowledged(found: FoundLog): found is FoundLog & { readonly syncedEnd: number } {
  return found.markers.has(SYNC_FAILED) && found.durable && found.syncedEnd !== null;
}

/** A sync failed, and what it did not cover may have been acknowledged: all that can be read is kept. */
function keepsUnsynced(found: FoundLog): boolean {
  return found.markers.has(SYNC_FAILED) && !knowsUnacknowledged(found);
}
