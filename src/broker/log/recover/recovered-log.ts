/** The state that recovery found in a partition directory. */
import type { LeaderEpochCache } from "../leader-epoch-cache.js";
import type { ProducerStateManager } from "../producers/producer-state-manager.js";
import type { Segment } from "../segment.js";
import type { RecoveryReport } from "../types.js";
import type { CorruptRange } from "./corrupt-range.js";

export interface RecoveredLog {
  readonly segments: Segment[];
  readonly start: number;
  /** The offset of a start marker that the checkpoint could not replace yet (delete/start-marker.ts). */
  readonly startMarker?: number | null;
  readonly end: number;
  /** Recovery verified every batch from this offset on. */
  readonly checkedFrom: number;
  readonly corruptRanges: readonly CorruptRange[];
  /** The first offset that the scan had to skip, or null. */
  readonly unreplayedFrom: number | null;
  /** Corrupt ranges from this offset on may be torn writes. */
  readonly tornFrom: number | null;
  /** Compaction may have removed values below this offset. */
  readonly compactedTo: number;
  readonly epochs: LeaderEpochCache;
  readonly epochsChanged: boolean;
  readonly producers: ProducerStateManager;
  /** Offsets of the producer snapshots. */
  readonly snapshots: number[];
  readonly report: RecoveryReport;
}
