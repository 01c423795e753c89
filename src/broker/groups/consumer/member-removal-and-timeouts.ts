/**
 * Removes members that leave, time out, or fail to revoke partitions in time, and restarts sessions after a failover.
 */
import { AWAY, NOTHING, sessionOf, type ConsumerGroup } from "./group.js";
import { limitRevocation } from "./update-epoch-and-assignment.js";
import { dropPatterns, raiseEpochIf } from "./subscribed-topics.js";
import { arm, change, extendSession, type Turn } from "./event-context.js";

/** Removes a member. Kafka expects the tombstones in this order. */
export function removeMember(group: ConsumerGroup, id: string, turn: Turn): void {
  change(group, { of: "current", id, value: null }, turn);
  change(group, { of: "target", id, value: null }, turn);
  change(group, { of: "profile", id, value: null }, turn);
}

/** Removes members, so that their partitions are reassigned. */
export function removeMembers(group: ConsumerGroup, ids: Iterable<string>, turn: Turn): void {
  let gone = false;
  for (const id of ids) {
    if (!group.members.has(id)) continue;
    gone = true;
    removeMember(group, id, turn);
  }
  if (!gone) return;
  dropPatterns(group, turn);
  raiseEpochIf(true, group, turn);
  // Record when the group became empty, which starts the retention period of its offsets.
  if (group.members.size === 0)
    change(group, { of: "target-epoch", value: { epoch: group.epoch, atMs: turn.wallMs } }, turn);
}

/** A static member leaves temporarily: it keeps its partitions until its session times out (KIP-345). */
export function stepAside(group: ConsumerGroup, id: string, turn: Turn): void {
  const current = group.members.get(id)?.current;
  if (current === undefined) return;
  const away = { ...current, epoch: AWAY, state: "stable", revoking: NOTHING } as const;
  change(group, { of: "current", id, value: away }, turn);
  limitRevocation(group, id, turn);
}

/** @returns why the member was removed; null if it stays */
export function onWake(group: ConsumerGroup, memberId: string, turn: Turn): string | null {
  const session = group.sessions.get(memberId);
  if (session === undefined || session.armedMs > turn.nowMs) return null;
  session.armedMs = Infinity;
  const why = overdue(session, turn.nowMs);
  if (why === null) arm(group, memberId, turn);
  else removeMembers(group, [memberId], turn);
  return why;
}

function overdue({ deadlineMs, revokeMs, joinMs, syncMs }: ReturnType<typeof sessionOf>, nowMs: number): string | null {
  if (deadlineMs <= nowMs) return "session timed out";
  if (revokeMs <= nowMs) return "did not revoke partitions within its rebalance timeout";
  if (joinMs <= nowMs) return "did not rejoin within its rebalance timeout";
  if (syncMs <= nowMs) return "did not send SyncGroup within its rebalance timeout";
  return null;
}

/** Restarts all members' timers, after the group was loaded or the log rejected a change. */
export function beginSessions(group: ConsumerGroup, turn: Turn): void {
  for (const { id, profile } of group.members.values()) {
    extendSession(group, id, turn, profile.classic?.sessionTimeoutMs ?? turn.rules.sessionTimeoutMs);
    limitRevocation(group, id, turn);
  }
}
