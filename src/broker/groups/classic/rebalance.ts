/** Starts and completes the rebalances of a classic group, including the initial rebalance delay (KIP-134). */
import { assert } from "../../../platform/base/assert.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import {
  dropMember,
  extendSession,
  joinError,
  NO_RECORD,
  rebalanceTimeoutMs,
  respond,
  syncError,
  type Generation,
  type Group,
  type JoinResponse,
  type Member,
  type Turn,
} from "./group.js";
import { electProtocol, metadataOf, topicsOf } from "./protocol-selection.js";

/** All members have to rejoin. Pending SyncGroup requests of the old generation get an error. */
export function prepareRebalance(group: Group, turn: Turn): void {
  assert(group.state !== "PreparingRebalance", "a rebalance begins once");
  const fromEmpty = group.state === "Empty";
  respondToSyncs(group, "REBALANCE_IN_PROGRESS", turn);
  group.unsynced.clear();
  group.syncDeadlineMs = Infinity;
  group.state = "PreparingRebalance";
  const timeoutMs = rebalanceTimeoutMs(group);
  if (fromEmpty) {
    // Consumers of one deployment start together: the delay avoids a rebalance for each of them.
    group.delay = { remainingMs: Math.max(timeoutMs - turn.limits.initialDelayMs, 0), joined: false };
    endJoiningAt(group, turn.nowMs + turn.limits.initialDelayMs, turn);
    return;
  }
  group.delay = null;
  endJoiningAt(group, turn.nowMs + timeoutMs, turn);
  maybeCompleteJoin(group, turn);
}

/** Ends the join phase early once all members have joined. */
export function maybeCompleteJoin(group: Group, turn: Turn): void {
  if (group.state !== "PreparingRebalance" || group.delay !== null || group.pending.size > 0) return;
  // A member that was missing before is likely to be missing still. Checking it first avoids a loop over all members at
  // each join.
  const { awaited } = group;
  if (awaited !== null && awaited.joining === null && group.members.get(awaited.id) === awaited) return;
  group.awaited = null;
  for (const member of group.members.values()) if (member.joining === null) group.awaited = member;
  if (group.awaited === null) completeJoin(group, turn);
}

export function rebalance(group: Group, turn: Turn): void {
  if (group.state === "PreparingRebalance") maybeCompleteJoin(group, turn);
  else prepareRebalance(group, turn);
}

/** Handles the group's timer: the join deadline, the sync deadline, or a write retry. */
export function onGroupDeadline(group: Group, turn: Turn): void {
  // Retry the write of the empty group's record, which the log rejected.
  if (group.state === "Empty" && group.current !== group.stored) writeEmpty(group, turn);
  if (group.state === "PreparingRebalance" && group.joinDeadlineMs <= turn.nowMs) {
    const { delay } = group;
    if (delay !== null && delay.joined && delay.remainingMs > 0) {
      const moreMs = Math.min(turn.limits.initialDelayMs, delay.remainingMs);
      group.delay = { remainingMs: delay.remainingMs - moreMs, joined: false };
      endJoiningAt(group, turn.nowMs + moreMs, turn);
    } else completeJoin(group, turn);
  }
  if (group.syncDeadlineMs <= turn.nowMs) expireUnsynced(group, turn);
}

function endJoiningAt(group: Group, atMs: number, turn: Turn): void {
  group.joinDeadlineMs = atMs;
  turn.effects.push({ do: "wake", atMs, memberId: null });
}

/** The members that have joined form the next generation. */
function completeJoin(group: Group, turn: Turn): void {
  for (const member of [...group.members.values()]) {
    // Static members may be restarting: they are kept until their session times out.
    if (member.joining === null && member.instanceId === null) dropMember(group, member);
  }
  const leader = findLeader(group);
  if (group.members.size > 0 && leader === null) {
    endJoiningAt(group, turn.nowMs + rebalanceTimeoutMs(group), turn); // only static members, and none has rejoined
    return;
  }
  group.delay = null;
  group.joinDeadlineMs = Infinity;
  group.current = {
    protocolType: group.current.protocolType,
    generation: group.current.generation + 1,
    protocol: leader === null ? null : electProtocol(group),
    leader,
    currentStateTimestamp: turn.wallMs,
  };
  group.subscribed = topicsOf(group);
  if (leader === null) {
    group.state = "Empty";
    return writeEmpty(group, turn);
  }
  group.state = "CompletingRebalance";
  for (const member of group.members.values()) {
    member.isNew = false;
    if (member.joining === null) continue; // A static member that has not rejoined.
    extendSession(member, turn);
    group.unsynced.add(member.id);
    respondToJoin(member, generationFor(group, member), turn);
  }
  group.syncDeadlineMs = turn.nowMs + rebalanceTimeoutMs(group);
  turn.effects.push({ do: "wake", atMs: group.syncDeadlineMs, memberId: null });
}

function writeEmpty({ current }: Group, turn: Turn): void {
  turn.effects.push({ do: "write", value: { ...current, members: NO_RECORD.members }, then: { kind: "emptied" } });
}

/** Returns the previous leader if it has rejoined, otherwise the first member that has. */
function findLeader({ current, members }: Group): string | null {
  if (current.leader !== null && members.get(current.leader)?.joining != null) return current.leader;
  for (const { id, joining } of members.values()) if (joining !== null) return id;
  return null;
}

function expireUnsynced(group: Group, turn: Turn): void {
  group.syncDeadlineMs = Infinity;
  if (group.unsynced.size === 0) return;
  for (const member of group.members.values()) if (group.unsynced.has(member.id)) removeMember(group, member, turn);
  prepareRebalance(group, turn);
}

/** Removes a member, with an error for its pending requests. The caller starts the rebalance. */
export function removeMember(group: Group, member: Member, turn: Turn): void {
  respondToJoin(member, joinError("UNKNOWN_MEMBER_ID", ""), turn);
  respondToSync(member, "UNKNOWN_MEMBER_ID", turn);
  dropMember(group, member);
}

export function respondToJoin(member: Member, response: JoinResponse, turn: Turn): void {
  if (member.joining === null) return;
  respond(member.joining, response, turn);
  member.joining = null;
}

export function respondToSync(member: Member, error: ErrorName, turn: Turn): void {
  if (member.syncing === null) return;
  respond(member.syncing, syncError(error), turn);
  member.syncing = null;
}

export function respondToSyncs(group: Group, error: ErrorName, turn: Turn): void {
  for (const member of group.members.values()) respondToSync(member, error, turn);
}

/** The JoinGroup response for this member: only the leader gets the list of members. */
export function generationFor({ current, members }: Group, member: Member): JoinResponse {
  return {
    api: "join",
    error: "NONE",
    memberId: member.id,
    generation: current.generation,
    protocolType: current.protocolType,
    protocolName: current.protocol,
    leader: current.leader ?? "",
    skipAssignment: false,
    members: member.id === current.leader ? memberList(members, current) : [],
  };
}

export function memberList(members: Group["members"], { protocol }: Generation): JoinResponse["members"] {
  return Array.from(members.values(), ({ id, instanceId, profile }) => ({
    memberId: id,
    groupInstanceId: instanceId,
    metadata: metadataOf(profile, protocol),
  }));
}
