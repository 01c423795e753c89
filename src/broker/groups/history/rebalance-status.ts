/**
 * Reads the rebalance status of a group of any type, and of its members. Only `someUnsettled` and `readsTopic` may
 * visit more than one member.
 */
import { unreachable } from "../../../platform/base/assert.js";
import type { Awaited } from "../../../protocol/reports/rebalance-history-types.js";
import type * as classic from "../classic/group.js";
import { subscribedTopics } from "../classic/protocol-selection.js";
import * as consumer from "../consumer/group.js";
import type { AnyGroup } from "../any-group-type-helpers.js";
import type { ModernGroup } from "../server-assigned/group-type-registry.js";
import * as share from "../share/group.js";
import * as streams from "../streams/group.js";

export type Profile = classic.Profile | consumer.Profile | share.Profile | streams.Profile;

/** Returns the member's metadata. The object stays identical until the member sends new metadata. */
export function profileOf(group: AnyGroup, memberId: string): Profile | null {
  return (group.kind === "share" ? group.members.get(memberId) : group.members.get(memberId)?.profile) ?? null;
}

/** Returns a key that is equal for members with the same subscription. */
export function subscriptionKey(profile: Profile): string {
  if ("subscription" in profile) return profile.subscription.key;
  if ("topicNames" in profile) return profile.topicNames.join();
  const [first] = "protocols" in profile ? profile.protocols : [];
  return (first === undefined ? null : subscribedTopics(first.metadata))?.toSorted().join() ?? "";
}

export function generationOf(group: AnyGroup): number {
  if (group.kind === "classic") return group.current.generation;
  return group.kind === "streams" ? streams.epochOf(group) : group.epoch;
}

/** Null for a classic group, whose members watch their topics themselves. */
export function topicsHashOf(group: AnyGroup): bigint | null {
  if (group.kind === "classic") return null;
  return group.kind === "streams" ? (group.metadata?.topicsHash ?? 0n) : group.topicsHash;
}

export function readsTopic(group: AnyGroup): (topic: string) => boolean {
  if (group.kind === "consumer") return (topic) => consumer.readsTopic(group, topic);
  const topics =
    group.kind === "classic"
      ? group.subscribed
      : group.kind === "share"
        ? share.subscribedTopics(group)
        : group.readers;
  return (topic) => topics?.has(topic) === true;
}

/** Returns the action that the rebalance needs from this member, or null if there is none. */
export function awaitedOf(group: AnyGroup, memberId: string): Awaited | null {
  switch (group.kind) {
    case "classic": {
      const member = group.members.get(memberId);
      if (group.state === "PreparingRebalance") return member?.joining === null ? "join" : null;
      const assigns = group.state === "CompletingRebalance" && memberId === group.current.leader;
      return assigns && member?.syncing === null ? "assign" : null;
    }
    case "consumer": {
      const member = group.members.get(memberId);
      if (member?.current.epoch === consumer.AWAY) return "return";
      const step = nextStep(member?.current, group.targetEpoch);
      return step === "heartbeat" && member?.profile.classic !== null ? "join" : step;
    }
    case "streams": {
      const current = group.members.get(memberId)?.current;
      return current?.epoch === streams.AWAY ? "return" : nextStep(current, streams.targetEpochOf(group));
    }
    case "share":
      return (group.assignments.get(memberId)?.epoch ?? group.targetEpoch) === group.targetEpoch ? null : "heartbeat";
    default:
      return unreachable(group);
  }
}

/** A member that only waits for others to release partitions does not count as delaying the rebalance. */
function nextStep(
  current: Pick<consumer.CurrentAssignment, "state" | "epoch"> | undefined,
  targetEpoch: number,
): Awaited | null {
  if (current === undefined) return null;
  return current.state === "unrevoked" ? "revoke" : current.epoch === targetEpoch ? null : "heartbeat";
}

/**
 * Returns a member that keeps the group from being stable. It picks the last one, which is likely to respond last, so
 * that few events require a scan of all members.
 * @param known the member that the previous call returned
 */
export function someUnsettled(group: AnyGroup, known: string | null): string | null {
  if (group.kind === "classic") {
    const id = group.state === "PreparingRebalance" ? (group.awaited?.id ?? null) : group.current.leader;
    return id !== null && awaitedOf(group, id) !== null ? id : null;
  }
  if (known !== null && awaitedOf(group, known) !== null) return known;
  if (isAssigning(group)) return null;
  let [awaited, waiting]: (string | null)[] = [null, null];
  for (const id of group.members.keys()) {
    if (awaitedOf(group, id) !== null) awaited = id;
    else if (group.kind !== "share" && group.members.get(id)?.current.state !== "stable") waiting = id;
  }
  return awaited ?? waiting ?? null;
}

/** Whether the group's new assignment has not been computed yet. */
export function lacksAssignment(group: AnyGroup): boolean {
  if (group.kind === "classic") return group.state === "PreparingRebalance" || group.state === "CompletingRebalance";
  return group.members.size > 0 && isAssigning(group);
}

function isAssigning(group: ModernGroup): boolean {
  if (group.kind === "streams") return streams.epochOf(group) !== streams.targetEpochOf(group);
  return group.epoch !== group.targetEpoch;
}

/** Returns the session deadline on the session clock, or Infinity while the member waits for the coordinator. */
export function sessionDeadlineMs(group: AnyGroup, memberId: string): number {
  if (group.kind !== "classic") return group.sessions.get(memberId)?.deadlineMs ?? Infinity;
  const member = group.members.get(memberId);
  return member?.joining === null && member.syncing === null ? member.deadlineMs : Infinity;
}

/** Returns the member's deadline for joining, syncing or revoking, on the session clock. */
export function rebalanceDeadlineMs(group: AnyGroup, memberId: string): number {
  if (group.kind === "share") return Infinity;
  if (group.kind === "streams") return group.sessions.get(memberId)?.revokeMs ?? Infinity;
  if (group.kind === "consumer") {
    const session = group.sessions.get(memberId);
    return session === undefined ? Infinity : Math.min(session.revokeMs, session.joinMs, session.syncMs);
  }
  if (group.unsynced.has(memberId)) return group.syncDeadlineMs;
  const isDropped = awaitedOf(group, memberId) === "join" && group.members.get(memberId)?.instanceId === null;
  return isDropped ? group.joinDeadlineMs : Infinity;
}
