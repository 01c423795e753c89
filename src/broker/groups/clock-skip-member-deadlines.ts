/**
 * Extends members' deadlines before a test advances the clock, because live members would have sent heartbeats and
 * rejoined during the skipped time.
 */
import type { Group, Turn } from "./classic/group.js";
import type { ConsumerGroup } from "./consumer/group.js";

export interface Postponement {
  readonly byMs: number;
  isAlive(groupId: string, memberId: string, sessionTimeoutMs: number): boolean;
}

/** A member's timer sees the extended deadline when it fires, but the group's timers must be set again. */
export function postponeClassic(group: Group, { byMs, isAlive }: Postponement, turn: Turn): void {
  const alive = [...group.members.values()].filter(({ id, profile }) =>
    isAlive(group.id, id, profile.sessionTimeoutMs),
  );
  for (const member of alive) member.deadlineMs += byMs;
  if (group.state === "PreparingRebalance" && alive.some(({ joining }) => joining === null))
    turn.effects.push({ do: "wake", atMs: (group.joinDeadlineMs += byMs), memberId: null });
  if (alive.some(({ id }) => group.unsynced.has(id)))
    turn.effects.push({ do: "wake", atMs: (group.syncDeadlineMs += byMs), memberId: null });
}

export function postponeConsumer(group: ConsumerGroup, { byMs, isAlive }: Postponement, sessionMs: number): void {
  for (const [id, session] of group.sessions) {
    if (!isAlive(group.id, id, group.members.get(id)?.profile.classic?.sessionTimeoutMs ?? sessionMs)) continue;
    session.deadlineMs += byMs;
    session.revokeMs += byMs;
    session.joinMs += byMs;
    session.syncMs += byMs;
  }
}
