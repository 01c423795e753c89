/**
 * Plans the recovery of a log at startup. recovery.ts executes the plan.
 *
 *   files in the directory ──planScan──▶ read batches ──planRecovery──▶ steps
 *
 * The order of the steps protects the data: a loss is recorded before any truncation, possibly acknowledged bytes are
 * quarantined before they are truncated, and a marker is removed only after the corresponding repair is durable. After
 * a crash between two steps, the next startup recovers the log to the same end offset.
 */
import type { CorruptRange } from "./corrupt-range.js";
import { LOST, SUSPECT, SYNC_FAILED, UNSYNCED } from "../files/file-names.js";
import type { LogSettings } from "../types.js";

export interface RecoveryOptions {
  readonly directory: string;
  /** Whether the directory was just created and is empty. */
  readonly fresh: boolean;
  /** Whether it was created in place of a directory that startup had just listed. */
  readonly hasVanished?: boolean;
  /** The durable end offset from the last checkpoint, or null. */
  readonly recoveryPoint: number | null;
  readonly start: number | null;
  /** Whether the checkpoint of `start` was missing or corrupt. */
  readonly isStartLost?: boolean;
  readonly clean: boolean;
  /** The compacted offset from the last checkpoint, or null if unknown. */
  readonly cleanedTo: number | null;
  /** False on a non-durable topic, where a record is acknowledged before it is synced. */
  readonly durable: boolean;
  /** True if the host has not rebooted since the log was written. */
  readonly sameBoot: boolean;
  readonly settings: LogSettings;
  readonly nowMs: number;
  /** Keeps the batches after a write that a power loss may have torn. The caller resolves it: see `tornFrom`. */
  readonly defersTorn?: boolean;
  /** Saves the compacted offset in the checkpoint. @returns false if the disk is full */
  readonly saveCleaned?: (to: number) => Promise<boolean>;
  /** Durably lowers the compacted offset in the checkpoint, if it is higher. */
  readonly lowerCleaned?: (to: number) => Promise<void>;
  /** Records durably that data is about to be discarded: see `RecoveryPlan.discards`. */
  readonly beforeDiscard?: () => Promise<void>;
  /**
   * Saves a log start offset that was only inferred, before recovery rewrites the files that show it.
   * @returns false if the disk is full
   */
  readonly saveStart?: (start: number) => Promise<boolean>;
}

export const MARKERS = [LOST, SUSPECT, SYNC_FAILED, UNSYNCED] as const;
export type Marker = (typeof MARKERS)[number];

/** The facts about a log that are known before any batch is read. */
export interface FoundLog {
  /** Whether the log was shut down cleanly or was just created. */
  readonly clean: boolean;
  /** False on a non-durable topic, where a record is acknowledged before it is synced. */
  readonly durable: boolean;
  /** True if the host has not rebooted since the log was written. */
  readonly sameBoot: boolean;
  /** The durable end offset from the last checkpoint. */
  readonly recoveryPoint: number | null;
  readonly markers: ReadonlySet<Marker>;
  /** The durable end offset at the time of a failed sync. Null if it could not be recorded or the log was not open. */
  readonly syncedEnd: number | null;
  /** The leader epoch checkpoint is readable. */
  readonly hasEpochs: boolean;
  /** A segment other than the newest is empty. */
  readonly hasHole: boolean;
  /** There is no segment, or an index belongs to a segment after the last. */
  readonly lacksNewestSegment?: boolean;
  readonly hasVanished?: boolean;
}

export interface ScanPlan {
  /** Read all batches, not only those after the recovery point. */
  readonly everything: boolean;
  /** Batches from this offset on are discarded: they were never synced, so never acknowledged. */
  readonly discardFrom: number;
  /**
   * Whether all writes have survived, at least in the page cache. If not, part of the last group commit may be missing
   * even though intact batches follow it.
   */
  readonly cacheIsWhole: boolean;
}

export interface ScannedLog {
  /** The log start offset to apply. */
  readonly start: number;
  readonly end: number;
  /** Set if data after `end` must be truncated. `doubtful` means that it may have been acknowledged. */
  readonly cut: { readonly doubtful: boolean } | null;
  /** The corrupt ranges, which stay in the log but cannot be read. */
  readonly corruptRanges: readonly CorruptRange[];
  /** The first corrupt offset that may have been acknowledged. */
  readonly damagedAt: number | null;
}

export type RecoveryStep =
  | { readonly do: "mark" | "unmark"; readonly marker: Marker }
  /** Copies the data after the log end to a quarantine file. */
  | { readonly do: "quarantine" }
  | { readonly do: "cut" }
  /** Replaces the log with an empty one that starts at `at`. */
  | { readonly do: "restart"; readonly at: number }
  | { readonly do: "remove-stale-files" }
  /**
   * Syncs the retained data. `rewrite` writes it again first, because the kernel may have marked unwritten pages clean.
   */
  | { readonly do: "sync"; readonly rewrite: boolean };

export interface RecoveryPlan {
  /** Whether acknowledged records may be missing, so that the replica must not count as in sync. */
  readonly lost: boolean;
  /**
   * Whether the end of the log is missing or will be truncated, without proof that it was acknowledged. A crash and a
   * damaged disk leave the same traces, so only another replica can tell.
   */
  readonly discards: boolean;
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

  const isCorrupt = scanned.corruptRanges.length > 0;
  if (isCorrupt) mark(SUSPECT);
  // `PartitionLog.forgetLoss` removes this marker.
  if (lost) mark(LOST);
  if (scanned.cut?.doubtful === true) steps.push({ do: "quarantine" });
  if (scanned.cut !== null) steps.push({ do: "cut" });
  if (scanned.start > scanned.end) steps.push({ do: "restart", at: scanned.start });
  steps.push({ do: "remove-stale-files" });
  steps.push({ do: "sync", rewrite: markers.has(UNSYNCED) || keepsUnsynced(found) });
  unmark(SYNC_FAILED);
  unmark(UNSYNCED);
  if (!isCorrupt) unmark(SUSPECT);
  // Corrupt bytes at the end may hide later batches, even if the offsets that they are known to hold are deleted.
  const mayHideEnd = scanned.corruptRanges.at(-1)?.next === scanned.end;
  const isUnacknowledged = knowsUnacknowledged(found) && scanned.end >= found.syncedEnd;
  const discards =
    !lost &&
    !found.clean &&
    !isUnacknowledged &&
    (scanned.cut !== null || found.lacksNewestSegment === true || mayHideEnd);
  return { lost, discards, steps };
}

function isLost(found: FoundLog, { end, cut, damagedAt: corruptAt }: ScannedLog): boolean {
  if (found.markers.has(LOST) || found.hasVanished === true || corruptAt !== null) return true;
  if (end < (found.syncedEnd ?? found.recoveryPoint ?? 0)) return true;
  if (cut !== null && keepsUnsynced(found)) return true;
  // A reboot may have lost unsynced, acknowledged records without a trace, and so may remounting a failed disk.
  return !found.durable && !found.clean && (!found.sameBoot || found.markers.has(SYNC_FAILED));
}

/** Whether a sync failed and the unsynced records are known to be unacknowledged. */
function knowsUnacknowledged(found: FoundLog): found is FoundLog & { readonly syncedEnd: number } {
  return found.markers.has(SYNC_FAILED) && found.durable && found.syncedEnd !== null;
}

/** Whether a sync failed and unsynced records may have been acknowledged, so that all readable ones must be kept. */
function keepsUnsynced(found: FoundLog): boolean {
  return found.markers.has(SYNC_FAILED) && !knowsUnacknowledged(found);
}
