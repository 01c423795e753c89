/** Estimates how much memory a request would add to a classic group. */
import { memberBytes, type Group } from "./group.js";
import type { JoinRequest } from "./join.js";
import { storedBytes, toStored } from "./stored-group.js";
import type { SyncingMember } from "./sync.js";

export function joinGrowth({ members, instances, pending }: Group, request: Omit<JoinRequest, "waiter">): number {
  const { memberId, newMemberId, instanceId } = request;
  // `join` rejects unknown member ids.
  if (memberId !== "" && !members.has(memberId) && !pending.has(memberId)) return 0;
  const replaced = memberId === "" && instanceId !== null ? instances.get(instanceId) : memberId;
  return memberBytes({ profile: request }, memberId || newMemberId) - members.bytesOf(replaced ?? "");
}

export function syncGrowth(group: Group, { memberId, generation, assignments }: SyncingMember): number {
  const { state, current, stored, members } = group;
  const isLeader = memberId === current.leader && generation === current.generation;
  if (state !== "CompletingRebalance" || !isLeader || current === stored) return 0;
  return storedBytes(toStored(current, members, (id) => assignments.get(id))) - group.storedBytes;
}
