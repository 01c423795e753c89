/**
 * The replicas whose logs are on a failed disk. They are not created again on another one, which would fill it, until the disk is replaced. Then each is reported as lost, and gets
 * a new log once the controller has taken note: the registration that reports it has a new broker epoch, so no leader takes the empty log for the old one (KIP-903).
 */
import type { NodeId } from "../../../platform/base/ids.js";
import type { TopicIdPartition } from "../../../controller/coordination/coordination.js";
import { waitsForEnds, wasLastEligible } from "../../../controller/coordination/decide/elections.js";
import type { PartitionImage } from "../../../controller/metadata/image.js";
import { conditionOf } from "../../../controller/metadata/replica-condition.js";

export interface OfflineReplica extends TopicIdPartition {
  /**
   * Directories that may have its log, and are not replaced yet. Several, if they have failed before their logs were listed.
   * Empty without a `replacement` if the log is in none of the broker's directories: see `mustAwaitLog`.
   */
  paths: readonly string[];
  /** The directory that has replaced the last of them. */
  replacement: string | null;
  /** The broker epoch in which it was reported as lost. */
  reportedIn: bigint | null;
}

/** No other replica is known to have all that is committed, and the partition was not given up. */
export function isLastCopy(p: PartitionImage, self: NodeId): boolean {
  const eligible = [...p.isr, ...p.elr];
  if (p.replicas.length === 1) return !wasGivenUp(p);
  const hasOther = eligible.some((id) => id !== self && conditionOf(p, id) !== "offline");
  return wasLastEligible(p, self) || (eligible.includes(self) && !hasOther);
}

/** As decide/give-up.ts leaves it where no other broker can take it; a loss would name this broker in `lastKnownElr`. */
function wasGivenUp(p: PartitionImage): boolean {
  return p.replicas.length === 1 && waitsForEnds(p) && p.lastKnownElr.length === 0;
}

export type OfflineStep = "wait" | "report-lost" | "create";

/**
 * What to do next for such a replica. The last copy of a partition is not reported as lost because its disk was replaced: that needs `kontiki topics give-up`.
 *
 * @param brokerEpoch of this broker's registration; null while the image does not show it
 */
export function nextStep(
  one: OfflineReplica,
  p: PartitionImage,
  self: NodeId,
  brokerEpoch: bigint | null,
): OfflineStep {
  const isGivenUp = wasGivenUp(p); // then any disk will do
  if (brokerEpoch === null || (one.replacement === null && !isGivenUp)) return "wait";
  if (one.reportedIn === null)
    return (p.leader !== null && p.leader !== self) || isGivenUp || (waitsForEnds(p) && !isLastCopy(p, self))
      ? "report-lost"
      : "wait";
  return brokerEpoch === one.reportedIn || p.isr.includes(self) || p.elr.includes(self) ? "wait" : "create";
}

/**
 * Whether a replica whose log was not found at startup must stay offline. With an empty log it would let the partition
 * resume without committed records that may still be on another disk.
 *
 * A log is also missing if the broker crashed before creating it, so there must be evidence that a directory is gone:
 * the broker's own list, or the controller's marks (decide/missing-directories.ts).
 */
export function mustAwaitLog(p: PartitionImage, self: NodeId, hasRemovedDirectory: boolean): boolean {
  return wasLastEligible(p, self) && (hasRemovedDirectory || conditionOf(p, self) === "offline");
}

/**
 * Whether such a replica may get an empty log: the loss was accepted, or another replica was elected. An unclean
 * election can put the replica itself into the ISR before the controller learns that it is offline.
 */
export function mayReplaceLog(p: PartitionImage, self: NodeId): boolean {
  return !wasLastEligible(p, self) && !p.isr.includes(self) && !p.elr.includes(self);
}
