/** Defines the rules of the oracle, and their context. */
import type { CoveragePoint } from "../coverage/points.js";
import { type Entry, type Write, counterOf, type FinalLog } from "./history.js";
import type { Partition } from "./operation.js";
import type { ObservedLogs } from "./observed-logs.js";
import type { ObservedShares } from "./observed-shares.js";

/** What a run's settings and faults allow, so that it is no violation. */
export interface Allowances {
  /** The end of the gap that a copied log was given at this offset, or the offset itself if there is none. */
  gapEnd?(partition: Partition, offset: number): number;
  /** Acknowledged records may be lost: unclean elections are enabled, or the topic does not wait for fsync and too many nodes have lost power. */
  mayLose(partition: Partition): boolean;
  hasRetention(partition: Partition): boolean;
  /** The topic is compacted, so that offsets have gaps. */
  isCompacted(partition: Partition): boolean;
  /** Earliest time at which a producer's state may have expired if its last batch was appended at `sinceMs`. */
  producerExpiresMs(sinceMs: number): number;
  /** Earliest time at which a group's committed offsets may have expired if it last had a member at `sinceMs`. */
  offsetsExpireMs(sinceMs: number): number;
  /** The state of share groups may have gone back, by an unclean election. */
  mayLoseShareState?(): boolean;
  /** The highest log start of any leader. Each replica deletes by its own clock, so a later leader may still have older records. */
  highestStart?(partition: Partition): number;
  /** The longest that an OffsetFetch takes, if that is known beforehand. */
  readonly offsetFetchMaxMs?: number;
}

export interface RuleContext {
  readonly allowances: Allowances;
  /** What readers have seen of each log, including the current entry. */
  readonly observed: ObservedLogs;
  /** What share groups have seen and said, before the current entry. */
  readonly shares: ObservedShares;
  readonly cover: (point: CoveragePoint) => void;
}

/** One property of what clients see. */
export interface Rule {
  /** Its file's name. */
  readonly name: string;
  /** Origin of the property. */
  readonly source: string;
  /** The property in a sentence or two, for docs/internals/invariants.md. */
  readonly says: string;
  /** @returns a function that checks every entry of the history in order, and reports violations to `violate` */
  watch(context: RuleContext, violate: (text: string) => void): (entry: Entry) => void;
}

/** Whether the log, or a group's progress in it, may have gone back. */
export function mayForget(allowances: Allowances, partition: Partition): boolean {
  return allowances.mayLose(partition) || allowances.mayLoseShareState?.() === true;
}

/** How often a batch may be in the log: once if it is idempotent, otherwise once for each attempt that was not refused. */
export function copiesMax(write: Write): number {
  return write.writer.idempotent ? 1 : write.unknowns + 1;
}

/** Offsets that any replica may have lost to compaction, since each compacts by itself: all but the last value of each key. */
export function removableIn(
  log: FinalLog,
  { allowances, observed }: Pick<RuleContext, "allowances" | "observed">,
): (offset: number) => boolean {
  if (!allowances.isCompacted(log.partition)) return () => false;
  const last = new Map<string, number | null>();
  log.values.forEach((value, i) => {
    const write = observed.write(value);
    const keyed = write?.keys?.[counterOf(value) % write.writer.perBatch];
    if (keyed !== undefined && log.committed?.hidden.has(log.start + i) !== true)
      last.set(keyed.key, keyed.tombstone ? null : log.start + i);
  });
  const kept = new Set(last.values());
  return (offset) => !kept.has(offset);
}
