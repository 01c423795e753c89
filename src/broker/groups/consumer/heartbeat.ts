/**
 * Handles ConsumerGroupHeartbeat, which members use to join, keep their session alive, and leave. The cost of a
 * heartbeat that changes nothing is independent of the group size.
 */
import {
  findMember,
  reject,
  type Charged,
  type Client,
  type Found,
  type MemberName,
  type Rejection,
} from "../member.js";
import {
  AWAY,
  NO_ASSIGNMENT,
  NO_PROFILE,
  sessionOf,
  subscription,
  type ConsumerGroup,
  type Member,
  type Profile,
  type ResolvedPattern,
  type CurrentAssignment,
} from "./group.js";
import { removeMember, removeMembers, stepAside } from "./member-removal-and-timeouts.js";
import { holdsAll, samePartitions, type Partitions } from "./partition-sets.js";
import { updateMember } from "./update-epoch-and-assignment.js";
import { assignmentOf } from "./reconcile.js";
import { change, extendSession, type Turn } from "./event-context.js";

/** A shorter heartbeat interval for members that await partitions, which arrive only in heartbeat responses. */
const WAITING_INTERVAL_MS = 500;
/** Limits these early heartbeats to 500 a second for each group. */
const WAITING_MS_PER_MEMBER = 2;

/** A heartbeat request. Null fields are unchanged since the previous heartbeat. */
export interface Heartbeat extends MemberName, Client, Charged {
  /** The member epoch, or 0 to join. */
  readonly epoch: number;
  readonly rackId: string | null;
  readonly rebalanceTimeoutMs: number | null;
  readonly topicNames: readonly string[] | null;
  readonly pattern: string | null;
  readonly assignor: string | null;
  readonly owned: Partitions | null;
  /** The connection's sequence number, which increases with each connection that this broker accepts. */
  readonly connection: number;
  /** Regular expressions that were resolved for this heartbeat: patterns/resolve.ts. */
  readonly resolvedPatterns: ReadonlyMap<string, ResolvedPattern>;
  /** The error message if `pattern` is invalid, otherwise null. */
  readonly patternFault: string | null;
}

export type HeartbeatResponse =
  | Rejection
  | {
      readonly ok: true;
      readonly memberId: string;
      readonly epoch: number;
      readonly heartbeatIntervalMs: number;
      /** Null: unchanged. */
      readonly assignment: Partitions | null;
    };

export function onHeartbeat(group: ConsumerGroup, request: Heartbeat, turn: Turn): HeartbeatResponse {
  return request.epoch < 0 ? leave(group, request, turn) : heartbeat(group, request, turn);
}

function heartbeat(group: ConsumerGroup, request: Heartbeat, turn: Turn): HeartbeatResponse {
  const found = request.epoch === 0 ? enter(group, request, turn) : find(group, request);
  if (!found.ok) return found;
  if (request.patternFault !== null) return reject("INVALID_REGULAR_EXPRESSION", request.patternFault);
  const { member } = found;
  const session = sessionOf(group, member.id);
  // A request on an older connection is stale, and changes nothing. Its response may be lost, so it must not count as
  // having delivered a new assignment.
  if (request.connection < session.connection)
    return respond(group, member.id, member.current, { withAssignment: true }, turn);
  session.connection = request.connection;
  const { owned } = request;
  if (member.current.state === "unknown" && owned?.size !== 0)
    return reject("FENCED_MEMBER_EPOCH", "Unknown member assignment: release all partitions and rejoin.");

  const profile = profileFrom(member.profile, request);
  if (profile !== member.profile) change(group, { of: "profile", id: member.id, value: profile }, turn);
  const subscriptionChanged = profile.subscription.key !== member.profile.subscription.key;
  const current = updateMember(
    group,
    member,
    { subscriptionChanged, owned, resolvedPatterns: request.resolvedPatterns },
    turn,
  );
  extendSession(group, member.id, turn, turn.rules.sessionTimeoutMs);

  const isFull =
    request.rebalanceTimeoutMs !== null && (request.topicNames ?? request.pattern) !== null && request.owned !== null;
  const withAssignment =
    request.epoch === 0 ||
    isFull ||
    (current !== member.current && !samePartitions(assignmentOf(current), assignmentOf(member.current)));
  return respond(group, member.id, current, { withAssignment }, turn);
}

function respond(
  group: ConsumerGroup,
  memberId: string,
  current: CurrentAssignment,
  { withAssignment }: { readonly withAssignment: boolean },
  turn: Turn,
): HeartbeatResponse {
  const intervalMs = turn.rules.heartbeatIntervalMs;
  const waits = group.epoch > group.targetEpoch || current.state === "unreleased";
  const soonMs = Math.max(WAITING_INTERVAL_MS, group.members.size * WAITING_MS_PER_MEMBER);
  return {
    ok: true,
    memberId,
    epoch: current.epoch,
    heartbeatIntervalMs: waits ? Math.min(intervalMs, soonMs) : intervalMs,
    assignment: withAssignment ? assignmentOf(current) : null,
  };
}

/** Epoch -1 removes the member. With epoch -2 (AWAY), a static member keeps its partitions. */
function leave(group: ConsumerGroup, request: Heartbeat, turn: Turn): HeartbeatResponse {
  const found = findMember(group, request);
  if (!found.ok) return found;
  const { id } = found.member;
  const isLate = request.connection < (group.sessions.get(id)?.connection ?? -1); // Rejoined on a newer connection.
  if (!isLate && request.epoch === AWAY) stepAside(group, id, turn);
  else if (!isLate) removeMembers(group, [id], turn);
  return { ok: true, memberId: id, epoch: request.epoch, heartbeatIntervalMs: 0, assignment: null };
}

/** A member joins: for the first time, again after it was fenced, or as the replacement of a static member. */
function enter(group: ConsumerGroup, request: Heartbeat, turn: Turn): Found<Member> {
  const known = group.members.get(request.memberId);
  const holderId = request.instanceId === null ? undefined : group.instances.get(request.instanceId);
  const holder = holderId === undefined || holderId === request.memberId ? undefined : group.members.get(holderId);
  if (holder !== undefined) {
    if (holder.profile.classic === null && holder.current.epoch !== AWAY)
      return reject("UNRELEASED_INSTANCE_ID", `Instance id ${request.instanceId} is in use by member ${holder.id}.`);
    return { ok: true, member: replace(group, holder, request.memberId, turn) };
  }
  if (known !== undefined) return { ok: true, member: known };
  if (group.members.size >= turn.rules.membersMax)
    return reject("GROUP_MAX_SIZE_REACHED", `The group has reached its maximum of ${turn.rules.membersMax} members.`);
  return { ok: true, member: newMember(request.memberId) };
}

export function newMember(id: string): Member {
  return { id, profile: NO_PROFILE, current: NO_ASSIGNMENT };
}

/** Transfers a static member's current and target assignments to its new member id. Other members are not affected. */
export function replace(group: ConsumerGroup, holder: Member, id: string, turn: Turn): Member {
  const target = group.targets.get(holder.id) ?? null;
  const member: Member = { id, profile: holder.profile, current: { ...holder.current, epoch: 0, previousEpoch: 0 } };
  removeMember(group, holder.id, turn);
  change(group, { of: "profile", id, value: member.profile }, turn);
  if (target !== null) change(group, { of: "target", id, value: target }, turn);
  change(group, { of: "current", id, value: member.current }, turn);
  return member;
}

function find(group: ConsumerGroup, request: Heartbeat): Found<Member> {
  const found = findMember(group, request);
  if (!found.ok) return found;
  const { epoch, previousEpoch, assigned } = found.member.current;
  if (request.epoch === epoch) return found;
  // The response with its current epoch may have been lost.
  if (
    request.epoch < epoch &&
    request.epoch === previousEpoch &&
    request.owned !== null &&
    holdsAll(assigned, request.owned)
  )
    return found;
  const message = `The member is at epoch ${epoch}, not ${request.epoch}: release all partitions and rejoin.`;
  return reject("FENCED_MEMBER_EPOCH", message);
}

/** @returns the same object if nothing has changed */
function profileFrom(before: Profile, request: Heartbeat): Profile {
  const { names, pattern } = before.subscription;
  const isGiven = request.topicNames !== null || request.pattern !== null;
  const wanted = isGiven ? subscription(request.topicNames ?? names, request.pattern ?? pattern) : before.subscription;
  const after: Profile = {
    clientId: request.clientId,
    clientHost: request.clientHost,
    instanceId: request.instanceId ?? before.instanceId,
    rackId: request.rackId ?? before.rackId,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs ?? before.rebalanceTimeoutMs,
    subscription: wanted.key === before.subscription.key ? before.subscription : wanted,
    assignor: request.assignor ?? before.assignor,
    classic: null,
  };
  const fields = Object.keys(after) as (keyof Profile)[];
  return fields.every((name) => after[name] === before[name]) ? before : after;
}
