/**
 * Handles JoinGroup: KIP-394 (member ids), KIP-345 (static members), KIP-389 (group size), KIP-814 (skipped
 * assignments).
 */
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { findMember, type Charged, type Client, type MemberName, type Waiter } from "../member.js";
import {
  addMember,
  extendSession,
  joinError,
  newMember,
  respond,
  type Group,
  type JoinResponse,
  type Member,
  type Profile,
  type Turn,
} from "./group.js";
import { acceptsProtocols, electProtocol, sameNames, sameProtocols } from "./protocol-selection.js";
import { respondToJoin, respondToSync, generationFor, memberList, rebalance } from "./rebalance.js";
import { toStored } from "./stored-group.js";

/** The fields of a JoinGroup request. */
export interface JoiningMember extends MemberName, Charged, Omit<Profile, keyof Client> {
  readonly protocolType: string;
  /**
   * Whether a new member must first obtain a member id and rejoin with it, so that a lost response leaves no orphaned
   * member (KIP-394). False for old clients.
   */
  readonly needsId: boolean;
  /** The client supports `skipAssignment` (KIP-814). */
  readonly maySkipAssignment: boolean;
  /** The reason for joining, as reported by the client (KIP-800). */
  readonly reason?: string | null;
}

export interface JoinRequest extends JoiningMember, Client {
  readonly waiter: Waiter;
  readonly newMemberId: string; // The id to assign if the request has no member id.
}

/**
 * The timeout for a new member's first JoinGroup. Without it, a member whose client has died would never be removed.
 */
const NEW_MEMBER_TIMEOUT_MS = 300_000;
/** The maximum number of issued but unused member ids per group. */
export const PENDING_MEMBERS_MAX = 10_000;

export function join(group: Group, request: JoinRequest, turn: Turn): void {
  if (isFull(group, request, turn)) return reject(request, "GROUP_MAX_SIZE_REACHED", turn);
  if (!acceptsProtocols(group, request)) return reject(request, "INCONSISTENT_GROUP_PROTOCOL", turn);
  if (request.memberId === "") joinNew(group, request, turn);
  else joinAgain(group, request, turn);
}

function isFull({ state, members, instances }: Group, request: JoinRequest, { limits }: Turn): boolean {
  if (state === "Empty" || members.size < limits.membersMax) return false;
  if (request.instanceId !== null && instances.has(request.instanceId)) return false;
  const known = members.get(request.memberId);
  if (state !== "PreparingRebalance") return known === undefined;
  // Members that do not rejoin are dropped, so only those that have joined count.
  if (known?.joining != null) return false;
  let joined = 0;
  for (const { joining } of members.values()) if (joining !== null) joined++;
  return joined >= limits.membersMax;
}

function joinNew(group: Group, request: JoinRequest, turn: Turn): void {
  if (request.instanceId !== null) {
    const before = group.members.get(group.instances.get(request.instanceId) ?? "");
    if (before === undefined) return admit(group, request, request.newMemberId, turn);
    return replaceStatic(group, request, before, turn);
  }
  if (!request.needsId) return admit(group, request, request.newMemberId, turn);
  // Clients retry this error.
  if (group.pending.size >= PENDING_MEMBERS_MAX) return reject(request, "COORDINATOR_LOAD_IN_PROGRESS", turn);
  const deadlineMs = turn.nowMs + request.sessionTimeoutMs;
  group.pending.set(request.newMemberId, deadlineMs);
  turn.effects.push({ do: "wake", atMs: deadlineMs, memberId: request.newMemberId });
  respond(request.waiter, joinError("MEMBER_ID_REQUIRED", request.newMemberId), turn);
}

function joinAgain(group: Group, request: JoinRequest, turn: Turn): void {
  if (group.pending.has(request.memberId)) {
    // Static members are never pending.
    if (request.instanceId !== null) return reject(request, "UNKNOWN_MEMBER_ID", turn);
    return admit(group, request, request.memberId, turn);
  }
  const found = findMember(group, request);
  if (!found.ok) return reject(request, found.error, turn);
  const { member } = found;
  const unchanged = sameProtocols(member.profile.protocols, request.protocols);
  // The response was lost, so it is sent again. A changed subscription, or a leader that rejoins, starts a new
  // generation.
  const isRetry =
    group.state === "CompletingRebalance"
      ? unchanged
      : group.state === "Stable" && unchanged && member.id !== group.current.leader;
  if (isRetry) {
    extendSession(member, turn);
    return respond(request.waiter, generationFor(group, member), turn);
  }
  update(group, member, request, turn);
  rebalance(group, turn);
}

function admit(group: Group, request: JoinRequest, id: string, turn: Turn): void {
  group.pending.delete(id);
  if (group.members.size === 0) group.current = { ...group.current, protocolType: request.protocolType };
  const member: Member = { ...newMember(id, request), joining: request.waiter, isNew: true };
  if (group.delay !== null) group.delay.joined = true;
  addMember(group, member);
  extendSession(member, turn, NEW_MEMBER_TIMEOUT_MS);
  // `checkGroup` requires a rebalance to be in progress while a JoinGroup is pending.
  rebalance(group, turn);
}

/**
 * Updates the member from a new JoinGroup request. Any earlier pending request came from a connection that is now dead.
 */
function update(group: Group, member: Member, request: JoinRequest, turn: Turn): void {
  respondToJoin(member, joinError("REBALANCE_IN_PROGRESS", member.id), turn);
  if (!sameNames(member.profile.protocols, request.protocols)) group.common = null;
  group.members.mutate(member.id, () => (member.profile = request));
  member.joining = request.waiter;
  extendSession(member, turn, member.isNew ? NEW_MEMBER_TIMEOUT_MS : request.sessionTimeoutMs);
}

/** A static member rejoins without its member id: it gets a new one, and the old one is fenced. */
function replaceStatic(group: Group, request: JoinRequest, before: Member, turn: Turn): void {
  const { state, current, stored } = group;
  const after: Member = { ...newMember(request.newMemberId, request), isNew: before.isNew };
  const members = state === "Stable" ? withReplaced(group.members, before, after) : null;
  if (members === null || electProtocol({ members, common: null }) !== current.protocol) {
    respondToJoin(before, joinError("FENCED_INSTANCE_ID", before.id), turn);
    respondToSync(before, "FENCED_INSTANCE_ID", turn);
    replaceMember(group, before, after, turn);
    after.joining = request.waiter;
    return rebalance(group, turn);
  }
  // No rebalance is needed: the new member id inherits the old id's assignment once the record is written.
  const leads = current.leader === before.id;
  const generation = leads ? { ...current, leader: after.id } : current;
  const assignmentOf = (id: string) => stored.members.get(id === after.id ? before.id : id)?.assignment;
  const response: JoinResponse = {
    ...generationFor(group, after),
    // A leader older than KIP-814 would compute a new assignment, so the response names its old member id as leader.
    ...(leads &&
      request.maySkipAssignment && {
        leader: after.id,
        skipAssignment: true,
        members: memberList(members, generation),
      }),
  };
  turn.effects.push({
    do: "write",
    value: toStored(generation, members, assignmentOf),
    then: { kind: "replaced", before, after, waiter: request.waiter, response },
  });
}

export function replaceMember(group: Group, before: Member, after: Member, turn: Turn): void {
  group.members = withReplaced(group.members, before, after);
  group.common = null;
  if (after.instanceId !== null) group.instances.set(after.instanceId, after.id);
  if (group.unsynced.delete(before.id)) group.unsynced.add(after.id);
  if (group.current.leader === before.id) group.current = { ...group.current, leader: after.id };
  extendSession(after, turn);
}

/** Returns the members with `after` at the position of `before` in the join order. */
function withReplaced(members: Group["members"], before: Member, after: Member): Group["members"] {
  return members.replacing(before.id, after.id, after);
}

function reject(request: JoinRequest, error: ErrorName, turn: Turn): void {
  respond(request.waiter, joinError(error, request.memberId), turn);
}
