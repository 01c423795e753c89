/** Heartbeats, LeaveGroup, and session timeouts. */
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { findLeaving, findMember, type Caller, type MemberName } from "../member.js";
import { addMember, arm, extendSession, type Group, type Member, type Turn } from "./group.js";
import { topicsOf } from "./protocol-selection.js";
import { maybeCompleteJoin, onGroupDeadline, prepareRebalance, rebalance, removeMember } from "./rebalance.js";
import { membersFrom } from "./stored-group.js";

export function heartbeat(group: Group, request: Caller, turn: Turn): ErrorName {
  const found = findMember(group, request);
  if (!found.ok) return found.error;
  if (request.generation !== group.current.generation) return "ILLEGAL_GENERATION";
  extendSession(found.member, turn);
  return group.state === "PreparingRebalance" ? "REBALANCE_IN_PROGRESS" : "NONE";
}

export function leave(group: Group, request: MemberName, turn: Turn): ErrorName {
  if (group.pending.delete(request.memberId)) {
    maybeCompleteJoin(group, turn);
    return "NONE";
  }
  const found = findLeaving(group, request);
  if (!found.ok) return found.error;
  removeAndRebalance(group, found.member, turn);
  return "NONE";
}

/** Whether the timer that was set for `atMs` is still needed. */
export function needsWake(group: Group, memberId: string | null, atMs: number): boolean {
  if (memberId !== null) return group.pending.has(memberId) || group.members.get(memberId)?.armedMs === atMs;
  if (group.state === "Empty") return group.current !== group.stored;
  return atMs === group.joinDeadlineMs || atMs === group.syncDeadlineMs;
}

/** Handles a member's timer, or the group's timer if `memberId` is null. */
export function onWake(group: Group, memberId: string | null, turn: Turn): void {
  if (memberId === null) return onGroupDeadline(group, turn);
  const pendingUntilMs = group.pending.get(memberId);
  if (pendingUntilMs !== undefined) {
    if (pendingUntilMs > turn.nowMs) return;
    group.pending.delete(memberId);
    return maybeCompleteJoin(group, turn);
  }
  const member = group.members.get(memberId);
  if (member === undefined || member.armedMs > turn.nowMs) return;
  member.armedMs = Infinity;
  if (member.deadlineMs > turn.nowMs) return arm(member, turn);
  // A member with a pending request cannot send heartbeats, so its session is extended. A new member that waits for too
  // long is removed.
  const waits = member.joining !== null || member.syncing !== null;
  if (waits && !member.isNew) return extendSession(member, turn);
  removeAndRebalance(group, member, turn);
}

function removeAndRebalance(group: Group, member: Member, turn: Turn): void {
  removeMember(group, member, turn);
  rebalance(group, turn);
}

/** A new coordinator has loaded the group. */
export function onLoaded(group: Group, turn: Turn): void {
  beginSessions(group, membersFrom(group.stored), turn);
  if (group.members.size > turn.limits.membersMax) prepareRebalance(group, turn);
}

/**
 * Restores the members of the stored generation. All session timeouts restart, because the times of the last heartbeats
 * are unknown.
 */
export function beginSessions(group: Group, members: Iterable<Member>, turn: Turn): void {
  group.state = "Stable";
  for (const member of members) {
    addMember(group, member);
    extendSession(member, turn);
  }
  group.subscribed = topicsOf(group);
}
