/** Metadata checks that a local replica performs before it deletes records or writes into the disk space reserve. */
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { PartitionLog } from "../../log/partition-log.js";
import { hasReserve, hasSpace } from "../disks/low-space-write-rules.js";

type Which = Pick<PartitionLog, "topicId" | "partition">;

/**
 * Whether the replica is in the ISR or the ELR. Such a replica could be elected on the assumption that it has all
 * committed records, so it must keep the records after a corrupt range.
 */
export function isElectable({ image }: Coordination, self: NodeId, { topicId, partition }: Which): boolean {
  const known = image.topicById(topicId)?.partition(partition);
  return known?.isr.includes(self) === true || known?.elr.includes(self) === true;
}

/**
 * Whether the follower may append fetched records. It may use the disk space reserve only if it is in the ISR, where
 * producers wait for it, or in the ELR, where it is needed and is missing few records.
 */
export function takesRecords(coordination: Coordination, self: NodeId, log: PartitionLog): boolean {
  return hasSpace(log) || (hasReserve(log) && isElectable(coordination, self, log));
}

/**
 * The partition's latest leader epoch. Infinity until the metadata includes our registration: only then does it include
 * every epoch in which an earlier process on this broker has led.
 */
export function newestLeaderEpoch(
  { image, brokerEpoch }: Coordination,
  self: NodeId,
  { topicId, partition }: Which,
): number {
  const isCurrent = brokerEpoch !== null && image.broker(self)?.epoch === brokerEpoch;
  return isCurrent ? (image.topicById(topicId)?.partition(partition)?.leaderEpoch ?? Infinity) : Infinity;
}
