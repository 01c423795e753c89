/**
 * The steps shared by a heartbeat and a classic member's JoinGroup: bump the group epoch, compute the target
 * assignment, and reconcile the member, each if necessary.
 */
import { assign, assignmentIsDue } from "./compute-target-assignment.js";
import {
  isSettled,
  NOTHING,
  sessionOf,
  isSubscribedTo,
  type ConsumerGroup,
  type Member,
  type ResolvedPattern,
  type CurrentAssignment,
} from "./group.js";
import type { Partitions } from "./partition-sets.js";
import { reconcile } from "./reconcile.js";
import { dropPatterns, keepPatterns, raiseEpochIf } from "./subscribed-topics.js";
import { arm, change, type Turn } from "./event-context.js";

export interface MemberUpdate {
  /** The member has changed its subscription. */
  readonly subscriptionChanged: boolean;
  readonly owned: Partitions | null;
  readonly resolvedPatterns: ReadonlyMap<string, ResolvedPattern>;
}

/** @returns the member's assignment, the same object if it has not changed */
export function updateMember(
  group: ConsumerGroup,
  { id, current }: Member,
  update: MemberUpdate,
  turn: Turn,
): CurrentAssignment {
  const newMatches = keepPatterns(group, update.resolvedPatterns, turn);
  if (update.subscriptionChanged) dropPatterns(group, turn);
  if (update.subscriptionChanged || newMatches || group.topicsChanged || group.epoch === 0)
    raiseEpochIf(update.subscriptionChanged || newMatches, group, turn);
  if (assignmentIsDue(group, turn)) assign(group, turn);
  if (!update.subscriptionChanged && isSettled(current, group)) return current;

  const wanted = group.members.get(id)?.profile.subscription;
  const after = reconcile(current, {
    memberId: id,
    target: group.targets.get(id) ?? NOTHING,
    targetEpoch: group.targetEpoch,
    owned: update.owned,
    subscriptionChanged: update.subscriptionChanged,
    isSubscribedTo: (topicId) => {
      const name = turn.topics.topicById(topicId)?.name;
      return name !== undefined && wanted !== undefined && isSubscribedTo(group, wanted, name);
    },
    owner: (topicId, partition) => group.owners.get(topicId)?.get(partition),
  });
  if (after === current) return current;
  change(group, { of: "current", id, value: after }, turn);
  limitRevocation(group, id, turn);
  return after;
}

/** Sets the revocation deadline, after which the member is removed. Classic members have a rejoin deadline instead. */
export function limitRevocation(group: ConsumerGroup, memberId: string, turn: Turn): void {
  const member = group.members.get(memberId);
  const waits = member?.current.state === "unrevoked" && member.profile.classic === null;
  sessionOf(group, memberId).revokeMs = waits ? turn.nowMs + Math.max(0, member.profile.rebalanceTimeoutMs) : Infinity;
  arm(group, memberId, turn);
}
