/**
 * Members with the classic protocol in a group of the consumer protocol. JoinGroup acts as a heartbeat that reports the
 * owned partitions, SyncGroup returns the assignment, and Heartbeat asks the member to rejoin when partitions are to be
 * revoked or assigned. Their generation is their member epoch, and none of them is leader.
 */
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { joinError, syncError, type JoinResponse, type SyncResponse } from "../classic/group.js";
import type { JoinRequest } from "../classic/join.js";
import type { SyncingMember } from "../classic/sync.js";
import { findMember, type Caller } from "../member.js";
import { assignmentIsDue } from "./compute-target-assignment.js";
import { readSubscription, writeAssignment } from "./classic-subscription-assignment-codec.js";
import {
  NOTHING,
  sessionOf,
  subscription,
  type ClassicSide,
  type ConsumerGroup,
  type Member,
  type CurrentAssignment,
} from "./group.js";
import { newMember, replace } from "./heartbeat.js";
import { updateMember } from "./update-epoch-and-assignment.js";
import { assignmentOf } from "./reconcile.js";
import { arm, change, extendSession, type Turn } from "./event-context.js";

export const CONSUMERS = "consumer";

export function joinClassic(group: ConsumerGroup, request: Omit<JoinRequest, "waiter">, turn: Turn): JoinResponse {
  const id = request.memberId === "" ? request.newMemberId : request.memberId;
  const holderId = request.instanceId === null ? undefined : group.instances.get(request.instanceId);
  const isKnown = group.members.has(id) || holderId !== undefined;
  if (!isKnown && group.members.size >= turn.rules.membersMax) return joinError("GROUP_MAX_SIZE_REACHED", id);
  const [first] = request.protocols;
  const subscribed = first === undefined ? null : readSubscription(first.metadata, turn.topics);
  if (
    first === undefined ||
    subscribed === null ||
    request.protocolType !== CONSUMERS ||
    !speaksWithAll(group, id, request.protocols)
  )
    return joinError("INCONSISTENT_GROUP_PROTOCOL", id);
  if (request.memberId === "" && request.instanceId === null && request.needsId)
    return joinError("MEMBER_ID_REQUIRED", id);

  const found = enter(group, request, id, turn);
  if (typeof found === "string") return joinError(found, id);
  const { profile } = found;
  const wanted = subscription(subscribed.topicNames, "");
  const subscriptionChanged = wanted.key !== profile.subscription.key;
  const classic: ClassicSide = { sessionTimeoutMs: request.sessionTimeoutMs, protocols: request.protocols };
  const value = {
    clientId: request.clientId,
    clientHost: request.clientHost,
    instanceId: request.instanceId ?? profile.instanceId,
    rackId: subscribed.rackId ?? profile.rackId,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs,
    subscription: subscriptionChanged ? wanted : profile.subscription,
    assignor: null,
    classic,
  };
  change(group, { of: "profile", id, value }, turn);
  const current = updateMember(
    group,
    found,
    { subscriptionChanged, owned: subscribed.owned, resolvedPatterns: new Map() },
    turn,
  );
  const session = sessionOf(group, id);
  session.joinMs = Infinity;
  session.syncMs = turn.nowMs + request.rebalanceTimeoutMs;
  extendSession(group, id, turn, request.sessionTimeoutMs);
  return {
    api: "join",
    error: "NONE",
    memberId: id,
    generation: current.epoch,
    protocolType: CONSUMERS,
    protocolName: first.name,
    leader: "",
    skipAssignment: false,
    members: [],
  };
}

/** A static member that rejoins without its id replaces the previous one, whatever protocol that used. */
function enter(group: ConsumerGroup, request: Omit<JoinRequest, "waiter">, id: string, turn: Turn): Member | ErrorName {
  const holder =
    request.instanceId === null ? undefined : group.members.get(group.instances.get(request.instanceId) ?? "");
  if (request.instanceId === null) return group.members.get(id) ?? newMember(id);
  if (request.memberId === "") return holder === undefined ? newMember(id) : replace(group, holder, id, turn);
  if (holder === undefined) return "UNKNOWN_MEMBER_ID";
  return holder.id === id ? holder : "FENCED_INSTANCE_ID";
}

/** In case the group is downgraded to the classic protocol, all its classic members need an assignor in common. */
function speaksWithAll(group: ConsumerGroup, id: string, protocols: ClassicSide["protocols"]): boolean {
  if (group.classicCount === 0) return true;
  let common = new Set(protocols.map(({ name }) => name));
  for (const member of group.members.values()) {
    const others = member.id === id ? null : member.profile.classic;
    if (others !== null) common = new Set(others.protocols.map(({ name }) => name).filter((name) => common.has(name)));
  }
  return common.size > 0;
}

export function syncClassic(group: ConsumerGroup, request: SyncingMember, turn: Turn): SyncResponse {
  const found = findClassic(group, request);
  if (typeof found === "string") return syncError(found);
  const { id, classic, current } = found;
  const [protocol] = classic.protocols;
  const isOther =
    (request.protocolType !== null && request.protocolType !== CONSUMERS) ||
    (request.protocolName !== null && request.protocolName !== protocol?.name);
  if (isOther) return syncError("INCONSISTENT_GROUP_PROTOCOL");
  // A member with partitions to revoke gets the smaller assignment here. Then it revokes them, and rejoins.
  if (isBehind(group, current, turn) && current.state !== "unrevoked") {
    expectJoin(group, found, turn);
    return syncError("REBALANCE_IN_PROGRESS");
  }
  sessionOf(group, id).syncMs = Infinity;
  extendSession(group, id, turn, classic.sessionTimeoutMs);
  return {
    api: "sync",
    error: "NONE",
    protocolType: CONSUMERS,
    protocolName: protocol?.name ?? null,
    assignment: writeAssignment(assignmentOf(current), protocol?.metadata ?? new Uint8Array(0), turn.topics),
  };
}

export function heartbeatClassic(group: ConsumerGroup, request: Caller, turn: Turn): ErrorName {
  const found = findClassic(group, request);
  if (typeof found === "string") return found;
  extendSession(group, found.id, turn, found.classic.sessionTimeoutMs);
  const { current } = found;
  const joins =
    isBehind(group, current, turn) ||
    current.state === "unrevoked" ||
    (current.state === "unreleased" && mayGetMore(group, found.id));
  if (!joins) return "NONE";
  expectJoin(group, found, turn);
  return "REBALANCE_IN_PROGRESS";
}

/** Is there a newer target, or will there be one when the member rejoins? */
function isBehind(group: ConsumerGroup, { epoch }: CurrentAssignment, turn: Turn): boolean {
  return epoch < group.targetEpoch || assignmentIsDue(group, turn);
}

/** Have others released all partitions that the member waits for? */
function mayGetMore(group: ConsumerGroup, id: string): boolean {
  for (const [topicId, partitions] of group.targets.get(id) ?? NOTHING) {
    const owners = group.owners.get(topicId);
    if (partitions.some((partition) => (owners?.get(partition) ?? id) !== id)) return false;
  }
  return true;
}

type ClassicMember = Pick<Member, "id" | "current"> & {
  readonly classic: ClassicSide;
  readonly rebalanceTimeoutMs: number;
};

function findClassic(group: ConsumerGroup, request: Caller): ClassicMember | ErrorName {
  const found = findMember(group, request);
  if (!found.ok) return found.error;
  const { id, current, profile } = found.member;
  if (profile.classic === null) return "UNKNOWN_MEMBER_ID";
  if (request.generation !== current.epoch) return "ILLEGAL_GENERATION";
  return { id, current, classic: profile.classic, rebalanceTimeoutMs: profile.rebalanceTimeoutMs };
}

function expectJoin(group: ConsumerGroup, { id, rebalanceTimeoutMs }: ClassicMember, turn: Turn): void {
  const session = sessionOf(group, id);
  session.joinMs = Math.min(session.joinMs, turn.nowMs + rebalanceTimeoutMs);
  arm(group, id, turn);
}
