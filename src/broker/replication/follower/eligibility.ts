/** What the metadata says of a replica on this broker. It is checked before a replica deletes records, or takes some from its reserve. */
import type { Coordination } from "../../../controller/coordination/coordination.js";
import type { NodeId } from "../../../platform/base/ids.js";
import type { PartitionLog } from "../../log/partition-log.js";
import { hasReserve, hasRoom } from "../disks/room-rules.js";

type Which = Pick<PartitionLog, "topicId" | "partition">;

/** Is it in the ISR or the ELR? Then it could be elected for the records that it is believed to have, so it keeps those behind a corrupt range. */
export function isElectable({ image }: Coordination, self: NodeId, { topicId, partition }: Which): boolean {
  const known = image.topicById(topicId)?.partition(partition);
  return known?.isr.includes(self) === true || known?.elr.includes(self) === true;
}

/** Does it append what it fetches? Without room only in the ISR, where producers wait for it, or in the ELR: it is needed then, and lacks little. */
export function takesRecords(coordination: Coordination, self: NodeId, log: PartitionLog): boolean {
  return hasRoom(log) || (hasReserve(log) && isElectable(coordination, self, log));
}

/** The partition's latest leader epoch. Infinity until the metadata includes our registration: only then does it include every epoch in which an earlier process on this broker has led. */
export function newestLeaderEpoch(
  { image, brokerEpoch }: Coordination,
  self: NodeId,
  { topicId, partition }: Which,
): number {
  const isCurrent = brokerEpoch !== null && image.broker(self)?.epoch === brokerEpoch;
  return isCurrent ? (image.topicById(topicId)?.partition(partition)?.leaderEpoch ?? Infinity) : Infinity;
}
