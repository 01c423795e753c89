/**
 * Handles StreamsGroupHeartbeat, which members use to join, keep their session alive, and leave. The cost of a
 * heartbeat that changes nothing is independent of the group size.
 */
import { findMember, reject, type Charged, type Client, type Found, type Rejection } from "../member.js";
import { assignIfDue, bumpEpoch, bumpEpochIf, type Running } from "./compute-target-assignment.js";
import { removalOfMember, type Turn } from "./replayable-state-changes.js";
import { configure, isCurrent } from "./configure-topology.js";
import {
  AWAY,
  epochOf,
  isSettled,
  NO_ASSIGNMENT,
  NO_METADATA,
  NO_PROFILE,
  targetEpochOf,
  type Member,
  type Profile,
  type StreamsGroup,
} from "./group.js";
import { reconcile } from "./reconcile.js";
import type { Status } from "./heartbeat-status-codes.js";
import { eachTask, has, includes, keyOf, NO_TASKS, ROLES, sameTasks, type Tasks } from "./task-sets.js";
import { sameTopology, type InternalTopic, type Topology } from "./topology.js";

/** A shorter heartbeat interval for members that await tasks, which arrive only in heartbeat responses. */
export const WAITING_INTERVAL_MS = 500;
/** Limits these early heartbeats to 500 a second for each group. */
const WAITING_MS_PER_MEMBER = 2;

/** A heartbeat request. Null fields are unchanged since the previous heartbeat. */
export interface Heartbeat extends Client, Charged {
  readonly memberId: string;
  /** The member epoch, 0 to join, -1 to leave, or AWAY to leave temporarily. */
  readonly epoch: number;
  readonly instanceId: string | null;
  readonly rackId: string | null;
  readonly rebalanceTimeoutMs: number | null;
  /** Present when a member joins, and already validated. */
  readonly topology: Topology | null;
  readonly processId: string | null;
  readonly endpoint: Profile["endpoint"];
  readonly clientTags: Profile["clientTags"] | null;
  readonly owned: Tasks | null;
  /** Asks all members to shut down. */
  readonly shutdown: boolean;
  /** The connection's sequence number, which increases with each connection that this broker accepts. */
  readonly connection: number;
}

export interface Accepted {
  readonly ok: true;
  readonly epoch: number;
  readonly heartbeatIntervalMs: number;
  /** Null: unchanged. */
  readonly assignment: Tasks | null;
  readonly statuses: readonly Status[];
  /** The internal topics that the broker should create. */
  readonly missingTopics: readonly InternalTopic[];
}

export function onHeartbeat(group: StreamsGroup, request: Heartbeat, turn: Turn): Accepted | Rejection {
  if (request.epoch < 0) return leave(group, request, turn);
  const isShutdownOver = request.epoch === 0 && group.shutdownBy !== null && haveAllLeft(group);
  const found = request.epoch === 0 ? enter(group, request, turn) : find(group, request);
  if (!found.ok) return found;
  const running = runningOf(group, request.topology, turn);
  if ("error" in running) return running;
  const wrong = checkOwned(found.member, request.owned, running);
  if (wrong !== null) return wrong;

  if (isShutdownOver) group.shutdownBy = null;
  if (group.members.size === 0 && group.delayedUntilMs <= turn.nowMs)
    group.delayedUntilMs = turn.nowMs + turn.rules.initialRebalanceDelayMs;
  const before = found.member;
  const { id } = before;
  if (request.shutdown) group.shutdownBy ??= id;
  // A request on an older connection may report stale tasks.
  const isStale = isLate(group, request);
  const profile = isStale ? before.profile : profileFrom(before.profile, request);
  if (profile !== before.profile) turn.changes.make({ of: "profile", id, value: profile });
  // A member has no target if the log accepted only some of the records of its first heartbeat.
  const wasLeftOut = !group.targets.has(id) && epochOf(group) === targetEpochOf(group);
  bumpEpochIf(affectsAssignment(before.profile, profile) || wasLeftOut, group, running, turn);
  const delay = assignIfDue(group, running, turn);
  const isDone = isStale || isSettled(before.current, group);
  const current = isDone ? before.current : reconcile(group, { ...before, profile }, request.owned);
  if (current !== before.current) turn.changes.make({ of: "current", id, value: current });

  // Resend the assignment if the reported tasks show that a response was lost.
  const mayLack = request.epoch === 0 || (request.owned !== null && !sameTasks(request.owned, current.assigned));
  const waitMs = current.state === "unreleased" ? 0 : (delay?.leftMs ?? Infinity);
  return {
    ok: true,
    epoch: current.epoch,
    heartbeatIntervalMs: intervalOf(group, running, waitMs, turn),
    assignment: mayLack || !sameTasks(current.assigned, before.current.assigned) ? current.assigned : null,
    statuses: [staleness(profile, running), delay?.status, running.configured.problem, shutdownOf(group)].filter(
      (status) => status != null,
    ),
    missingTopics: running.configured.missing,
  };
}

/** Removes a member, so that its tasks are reassigned. */
export function removeMember(group: StreamsGroup, id: string, turn: Turn): void {
  for (const change of removalOfMember(id)) turn.changes.make(change);
  bumpEpoch(group, turn, group.metadata ?? NO_METADATA);
  // Record when the group became empty, which starts the retention period of its offsets. It needs no assignment.
  if (group.members.size === 0)
    turn.changes.make({ of: "target-epoch", value: { epoch: epochOf(group), atMs: turn.wallMs } });
}

export function isLate(group: StreamsGroup, { memberId, connection }: Heartbeat): boolean {
  return connection < (group.sessions.get(memberId)?.connection ?? -1);
}

/**
 * Static members stay in the group after they have stopped. If a shutdown request waited for their sessions to expire,
 * it would stop every restarted instance, whose heartbeat renews the session.
 */
function haveAllLeft({ members }: StreamsGroup): boolean {
  for (const { current } of members.values()) if (current.epoch !== AWAY) return false;
  return true;
}

function leave(group: StreamsGroup, request: Heartbeat, turn: Turn): Accepted | Rejection {
  if (request.shutdown) group.shutdownBy ??= request.memberId; // Honored even if the member was already removed.
  const found = findMember(group, request);
  if (!found.ok) return found;
  if (!isLate(group, request)) {
    if (request.epoch === AWAY) leaveTemporarily(found.member, turn);
    else removeMember(group, request.memberId, turn);
  }
  return { ok: true, epoch: request.epoch, heartbeatIntervalMs: 0, assignment: null, statuses: [], missingTopics: [] };
}

/** A static member keeps its assigned tasks, and releases those that it was revoking. */
function leaveTemporarily({ id, current }: Member, turn: Turn): void {
  const kept = new Set(eachTask(current.assigned.active).map(keyOf));
  const assignedIn = new Map([...current.assignedIn].filter(([key]) => kept.has(key)));
  const away = { epoch: AWAY, previousEpoch: AWAY, state: "stable", revoking: NO_TASKS, assignedIn } as const;
  turn.changes.make({ of: "current", id, value: { ...current, ...away } });
}

/** A member joins: for the first time, again after it was fenced, or as the replacement of a static member. */
function enter(group: StreamsGroup, { memberId: id, instanceId }: Heartbeat, turn: Turn): Found<Member> {
  const { rules } = turn;
  const holderId = instanceId === null ? undefined : group.instances.get(instanceId);
  const holder = holderId === undefined || holderId === id ? undefined : group.members.get(holderId);
  if (holder?.current.epoch === AWAY) return { ok: true, member: replace(group, holder, id, turn) };
  if (holder !== undefined)
    return reject("UNRELEASED_INSTANCE_ID", `Instance id ${instanceId} is in use by member ${holder.id}.`);
  const known = group.members.get(id);
  if (known === undefined && group.members.size >= rules.membersMax)
    return reject("GROUP_MAX_SIZE_REACHED", `The group has reached its maximum of ${rules.membersMax} members.`);
  return { ok: true, member: known ?? { id, profile: NO_PROFILE, current: NO_ASSIGNMENT } };
}

/** Transfers a static member's current and target assignments to its new member id. Other members are not affected. */
function replace(group: StreamsGroup, holder: Member, id: string, turn: Turn): Member {
  if (group.members.has(id)) removeMember(group, id, turn); // Its own tasks must be reassigned.
  const target = group.targets.get(holder.id);
  const member: Member = { id, profile: holder.profile, current: { ...holder.current, epoch: 0, previousEpoch: 0 } };
  for (const change of removalOfMember(holder.id)) turn.changes.make(change);
  turn.changes.make({ of: "profile", id, value: member.profile });
  if (target !== undefined) turn.changes.make({ of: "target", id, value: target });
  turn.changes.make({ of: "current", id, value: member.current });
  return member;
}

function find(group: StreamsGroup, request: Heartbeat): Found<Member> {
  const found = findMember(group, request);
  if (!found.ok) return found;
  const { epoch, owned } = request;
  const { current } = found.member;
  const hasMissedResponse = epoch === current.previousEpoch && owned !== null && includes(current.assigned, owned);
  if (epoch === current.epoch || hasMissedResponse) return found;
  const message = `The member is at epoch ${current.epoch}, not ${epoch}: release all tasks and rejoin.`;
  return reject("FENCED_MEMBER_EPOCH", message);
}

/**
 * The first member's topology becomes the group's. As in Kafka it cannot be replaced, not even in an empty group.
 */
function runningOf(group: StreamsGroup, sent: Topology | null, turn: Turn): Running | Rejection {
  if (group.topology === null && sent !== null) turn.changes.make({ of: "topology", value: sent });
  const { topology } = group;
  if (topology === null) return reject("FENCED_MEMBER_EPOCH", "The group has no topology: rejoin.");
  if (sent !== null && sent.epoch >= topology.epoch && !sameTopology(sent, topology))
    return reject(
      "INVALID_REQUEST",
      `Group ${group.id} has a different topology, and topology updates are not supported. To keep the offsets, stop all instances and run one instance ` +
        "once with group.protocol=classic. Otherwise use a new application.id.",
    );
  if (group.configured === null || !isCurrent(group.configured, turn.topics))
    group.configured = configure(topology, turn.topics);
  return { topology, configured: group.configured };
}

function checkOwned({ current }: Member, owned: Tasks | null, { configured }: Running): Rejection | null {
  if (current.state === "unknown" && (owned === null || !includes(NO_TASKS, owned)))
    return reject("FENCED_MEMBER_EPOCH", "Unknown member assignment: release all tasks and rejoin.");
  if (owned === null || configured.problem !== null) return null;
  // Assigned tasks are not checked, because they may no longer exist if a topic was recreated with fewer partitions.
  const wrong = ROLES.flatMap((role) =>
    eachTask(owned[role]).filter((task) => !has(current.assigned[role], task) && !has(current.revoking[role], task)),
  ).find(({ subtopology, partition }) => partition < 0 || partition >= (configured.taskCounts.get(subtopology) ?? 0));
  return wrong === undefined ? null : reject("INVALID_REQUEST", `The topology has no task ${keyOf(wrong)}.`);
}

/** @returns the same object if nothing has changed */
function profileFrom(before: Profile, request: Heartbeat): Profile {
  const after: Profile = {
    clientId: request.clientId,
    clientHost: request.clientHost,
    instanceId: request.instanceId ?? before.instanceId,
    rackId: request.rackId ?? before.rackId,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs ?? before.rebalanceTimeoutMs,
    topologyEpoch: request.topology?.epoch ?? before.topologyEpoch,
    processId: request.processId ?? before.processId,
    endpoint: request.epoch === 0 ? request.endpoint : (request.endpoint ?? before.endpoint),
    clientTags: request.clientTags ?? before.clientTags,
  };
  return differ(before, after, Object.keys(after) as (keyof Profile)[]) ? after : before;
}

/** A static member may return with another client id, host or endpoint without causing a rebalance. */
function affectsAssignment(before: Profile, after: Profile): boolean {
  if (after.instanceId === null) return after !== before;
  return differ(before, after, ["topologyEpoch", "rackId", "clientTags", "processId"]);
}

function differ(a: Profile, b: Profile, fields: readonly (keyof Profile)[]): boolean {
  return fields.some((name) => a[name] !== b[name] && JSON.stringify(a[name]) !== JSON.stringify(b[name]));
}

function intervalOf(group: StreamsGroup, { configured }: Running, waitMs: number, { rules }: Turn): number {
  // Do not shorten the interval: Kafka Streams fails after two intervals with missing source topics.
  if (configured.problem?.code === "MISSING_SOURCE_TOPICS") return rules.heartbeatIntervalMs;
  const soonMs = Math.max(Math.ceil(waitMs), WAITING_INTERVAL_MS, group.members.size * WAITING_MS_PER_MEMBER);
  return Math.min(rules.heartbeatIntervalMs, soonMs);
}

function staleness({ topologyEpoch }: Profile, { topology }: Running): Status | null {
  if (topologyEpoch >= topology.epoch) return null;
  const detail = `The member has topology epoch ${topologyEpoch}, but the group has topology epoch ${topology.epoch}.`;
  return { code: "STALE_TOPOLOGY", detail };
}

function shutdownOf({ shutdownBy }: StreamsGroup): Status | null {
  if (shutdownBy === null) return null;
  return { code: "SHUTDOWN_APPLICATION", detail: `Member ${shutdownBy} requested a shutdown of the application.` };
}
