/** Defines the rules of the oracle, and their context. */
import type { CoveragePoint } from "../coverage/rare-scenario-list.js";
import type { Excuse } from "../invariant-exemptions.js";
import { type Entry, type Write, counterOf, type FinalLog } from "./client-operation-history.js";
import type { Partition } from "./client-operation-types.js";
import type { ObservedLogs } from "./observed-logs.js";
import type { ObservedShares } from "./observed-shares.js";

/** Anomalies that are not violations, because the run's settings and faults permit them. */
export interface Allowances {
  /** The end of the offset gap that starts here in a copied log, or `offset` itself if there is no gap. */
  gapEnd?(partition: Partition, offset: number): number;
  /**
   * Whether committed records may have been lost, for example by an unclean election.
   * @param offset asks about the record at this offset. Without it, any lost record counts: a rule about transactions
   *   or share groups cannot tell how far the effects of a lost record or marker reach.
   * @param epoch asks about a record that was written in this leader epoch or later
   */
  mayLose(partition: Partition, offset?: number, epoch?: number): boolean;
  /** Counts an anomaly that a rule has accepted. */
  excuse?(excuse: Excuse, partition: Partition): void;
  hasRetention(partition: Partition): boolean;
  /** The topic is compacted, so that offsets have gaps. */
  isCompacted(partition: Partition): boolean;
  /** Earliest time at which a producer's state may have expired if its last batch was appended at `sinceMs`. */
  producerExpiresMs(sinceMs: number): number;
  /** Earliest time at which a group's committed offsets may have expired if it last had a member at `sinceMs`. */
  offsetsExpireMs(sinceMs: number): number;
  /** Whether an unclean election may have rolled back share group state. */
  mayLoseShareState?(): boolean;
  /**
   * The highest log start offset of any leader. Each replica applies retention by its own clock, so a later leader may
   * still have older records.
   */
  highestStart?(partition: Partition): number;
  /** The maximum duration of an OffsetFetch request, if it is known in advance. */
  readonly offsetFetchMaxMs?: number;
}

export interface RuleContext {
  readonly allowances: Allowances;
  /** The logs as consumers have observed them, including the current entry. */
  readonly observed: ObservedLogs;
  /** The deliveries and acknowledgements of share groups before the current entry. */
  readonly shares: ObservedShares;
  readonly cover: (point: CoveragePoint) => void;
}

/** A property of client-visible behavior. */
export interface Rule {
  /** The name under which violations are reported. */
  readonly name: string;
  /** Origin of the property. */
  readonly source: string;
  /** The property in a sentence or two, for docs/internals/invariants.md. */
  readonly says: string;
  /** @returns a function that checks every entry of the history in order, and reports violations to `violate` */
  watch(context: RuleContext, violate: (text: string) => void): (entry: Entry) => void;
}

/** Whether the log, or a share group's progress in it, may have been rolled back. */
export function mayForget(allowances: Allowances, partition: Partition): boolean {
  return allowances.mayLose(partition) || allowances.mayLoseShareState?.() === true;
}

/** Whether the batch may have been lost at an offset at which it was acknowledged or read. */
export function mayBeLost(allowances: Allowances, { partition, offset, baseOffsets }: Write): boolean {
  return [offset, ...baseOffsets].some((at) => at >= 0 && allowances.mayLose(partition, at));
}

/**
 * Whether a consumer's position may be outside the log: the record before it was lost, or the position was below the
 * start of a leader whose successor has deleted less.
 */
export function mayBeOutside(allowances: Allowances, partition: Partition, position: number): boolean {
  const isDeleted = position < (allowances.highestStart?.(partition) ?? 0);
  return allowances.mayLose(partition, isDeleted ? undefined : position - 1);
}

/**
 * How often a batch may appear in the log: once if it is idempotent, and otherwise once for each attempt that was not
 * rejected.
 */
export function copiesMax(write: Write): number {
  return write.writer.idempotent ? 1 : write.unknowns + 1;
}

/**
 * Returns a predicate for the offsets that compaction may have removed on some replica. Replicas compact independently,
 * so only the last value of each key is certain to exist.
 */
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
