/**
 * Rules for replicas whose logs are on a failed disk. They are not recreated until the disk is replaced, because they
 * could fill another disk. Each replica is then reported as lost, and gets a new log once the controller has recorded
 * the loss. The report is a registration with a new broker epoch, so no leader mistakes the empty log for the old one
 * (KIP-903).
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { TopicIdPartition } from "../../../controller/coordination/broker-facing-interface.js";
import type { PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import { conditionOf } from "../../../controller/metadata/replica-disk-condition.js";
import { hasNoIntactReplica, wasLastEligible } from "../../../controller/metadata/replica-standing.js";

export interface OfflineReplica extends TopicIdPartition {
  /**
   * The failed directories that may contain the log and have not been replaced. There are several if they failed before
   * their logs were listed. Empty with no `replacement` if the log is in none of the broker's directories: see
   * `mustAwaitLog`.
   */
  paths: readonly string[];
  /** The directory that replaced the last entry of `paths`, or null. */
  replacement: string | null;
  /** The broker epoch in which the replica was reported as lost. */
  reportedIn: bigint | null;
}

/**
 * Whether no other replica is known to have all committed records, and the operator has not accepted the data loss with
 * `kontiki topics give-up`.
 */
export function isLastCopy(p: PartitionImage, self: NodeId): boolean {
  const eligible = [...p.isr, ...p.elr];
  if (p.replicas.length === 1) return !wasGivenUp(p);
  const hasOther = eligible.some((id) => id !== self && conditionOf(p, id) !== "offline");
  return wasLastEligible(p, self) || (eligible.includes(self) && !hasOther);
}

/**
 * Recognizes the state in which decide/accept-data-loss.ts leaves a partition that no other broker can host. After an
 * ordinary loss, `lastKnownElr` would contain this broker.
 */
function wasGivenUp(p: PartitionImage): boolean {
  return p.replicas.length === 1 && hasNoIntactReplica(p) && p.lastKnownElr.length === 0;
}

export type OfflineStep = "wait" | "report-lost" | "create";

/**
 * Decides the next step for an offline replica. Replacing a disk is not enough to report a partition's last copy as
 * lost: that requires `kontiki topics give-up`.
 *
 * @param brokerEpoch the epoch of this broker's registration; null until it appears in the metadata image
 */
export function nextStep(
  one: OfflineReplica,
  p: PartitionImage,
  self: NodeId,
  brokerEpoch: bigint | null,
): OfflineStep {
  const isGivenUp = wasGivenUp(p); // if so, the new log may use any disk
  if (brokerEpoch === null || (one.replacement === null && !isGivenUp)) return "wait";
  if (one.reportedIn === null)
    return (p.leader !== null && p.leader !== self) || isGivenUp || (hasNoIntactReplica(p) && !isLastCopy(p, self))
      ? "report-lost"
      : "wait";
  return brokerEpoch === one.reportedIn || p.isr.includes(self) || p.elr.includes(self) ? "wait" : "create";
}

/**
 * Whether a replica whose log was not found at startup must stay offline. With an empty log it would let the partition
 * resume without committed records that may still be on another disk.
 *
 * A log is also missing if the broker crashed before creating it, so there must be evidence that a directory is gone:
 * the broker's own list, or the controller's marks (decide/directory-change.ts).
 */
export function mustAwaitLog(p: PartitionImage, self: NodeId, hasRemovedDirectory: boolean): boolean {
  return wasLastEligible(p, self) && (hasRemovedDirectory || conditionOf(p, self) === "offline");
}

/**
 * Whether a replica with a missing log may get an empty log: the loss was accepted, or another replica was elected. An
 * unclean election can put the replica itself into the ISR before the controller learns that it is offline.
 */
export function mayReplaceLog(p: PartitionImage, self: NodeId): boolean {
  return !wasLastEligible(p, self) && !p.isr.includes(self) && !p.elr.includes(self);
}

/**
 * Whether a replica with an unidentified copy (unidentified-copies.ts) must not report its log end, because the copy
 * may be longer than all reported logs. A copy that no new log has replaced yet stays in place until there is a leader.
 */
export function mustAwaitCopy(p: PartitionImage, self: NodeId): boolean {
  return p.leader === null && mayReplaceLog(p, self) && !wasGivenUp(p);
}
