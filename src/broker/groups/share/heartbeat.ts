/** Handles ShareGroupHeartbeat, which members use to join, keep their session alive, and leave. */
import { samePartitions, type Partitions } from "../consumer/partition-sets.js";
import { reject, type Charged, type Client, type Rejection } from "../member.js";
import { removalOfMember, type Turn } from "./replayable-state-changes.js";
import {
  NO_ASSIGNMENT,
  sameNames,
  sortedNames,
  type CurrentAssignment,
  type Profile,
  type ShareGroup,
} from "./group.js";
import { bumpEpoch, updateTargets } from "./target-assignment.js";

/** A shorter heartbeat interval for members that await partitions, which arrive only in heartbeat responses. */
const WAITING_INTERVAL_MS = 100;
/** Limits these early heartbeats to 200 a second for each group. */
const WAITING_MS_PER_MEMBER = 5;

export const JOINS = 0;
export const LEAVES = -1;

/** A heartbeat request. Null fields are unchanged since the previous heartbeat. */
export interface ShareHeartbeat extends Client, Charged {
  readonly memberId: string;
  /** The member epoch, or JOINS or LEAVES. */
  readonly epoch: number;
  readonly rackId: string | null;
  readonly topicNames: readonly string[] | null;
}

export type ShareHeartbeatResponse =
  | Rejection
  | {
      readonly ok: true;
      readonly epoch: number;
      readonly heartbeatIntervalMs: number;
      /** Null: unchanged. */
      readonly assignment: Partitions | null;
      /** Partitions of the group's topics have yet to be initialized. */
      readonly lacksState: boolean;
    };

/** A rejected heartbeat makes no changes to the group. */
export function onHeartbeat(group: ShareGroup, request: ShareHeartbeat, turn: Turn): ShareHeartbeatResponse {
  const { memberId: id, epoch } = request;
  const known = group.members.get(id);
  if (known === undefined && epoch !== LEAVES && group.members.size >= turn.membersMax)
    return reject("GROUP_MAX_SIZE_REACHED", `The group has reached its maximum of ${turn.membersMax} members.`);
  if (known === undefined && epoch !== JOINS) return reject("UNKNOWN_MEMBER_ID", `The group has no member ${id}.`);
  if (epoch === LEAVES) {
    removeMember(group, id, turn);
    return { ok: true, epoch, heartbeatIntervalMs: 0, assignment: null, lacksState: false };
  }
  const before = group.assignments.get(id) ?? NO_ASSIGNMENT;
  // The previous epoch is accepted, because the response with the current epoch may have been lost.
  if (epoch !== JOINS && epoch !== before.epoch && (epoch > before.epoch || epoch !== before.previousEpoch))
    return reject("FENCED_MEMBER_EPOCH", `The member is at epoch ${before.epoch}, not ${epoch}: rejoin.`);

  const profile = profileFrom(known, request);
  if (profile !== known) turn.changes.make({ of: "profile", id, value: profile });
  const subscriptionChanged = !sameNames(profile.topicNames, known?.topicNames ?? []);
  const { lacksState } = updateTargets(group, { subscriptionChanged }, turn);
  const current = reconcile(group, id, { before, profile, subscriptionChanged }, turn);
  if (current !== before) turn.changes.make({ of: "current", id, value: current });

  const intervalMs = turn.settings.heartbeatIntervalMs;
  const soonMs = Math.max(WAITING_INTERVAL_MS, group.members.size * WAITING_MS_PER_MEMBER);
  const mayBeNews =
    epoch !== before.epoch || request.topicNames !== null || !samePartitions(current.assigned, before.assigned);
  return {
    ok: true,
    epoch: current.epoch,
    heartbeatIntervalMs: lacksState || group.epoch !== group.targetEpoch ? Math.min(intervalMs, soonMs) : intervalMs,
    assignment: mayBeNews ? current.assigned : null,
    lacksState,
  };
}

/** Removes a member. The remaining members receive its partitions with their next heartbeats. */
export function removeMember(group: ShareGroup, id: string, turn: Turn): void {
  for (const change of removalOfMember(id)) turn.changes.make(change);
  bumpEpoch(group, turn);
}

/**
 * Moves the member to its target assignment, excluding topics that it has since unsubscribed from.
 * @returns `before` if nothing changes
 */
function reconcile(
  group: ShareGroup,
  id: string,
  member: { readonly before: CurrentAssignment; readonly profile: Profile; readonly subscriptionChanged: boolean },
  turn: Turn,
): CurrentAssignment {
  const { before, profile, subscriptionChanged } = member;
  const isBehind = before.epoch !== group.targetEpoch;
  if (!isBehind && !subscriptionChanged) return before;
  const subscribed = new Set(profile.topicNames.map((name) => turn.topics.topic(name)?.id));
  const offered = isBehind ? (group.targets.get(id) ?? NO_ASSIGNMENT.assigned) : before.assigned;
  const assigned = new Map([...offered].filter(([topicId]) => subscribed.has(topicId)));
  if (isBehind) return { epoch: group.targetEpoch, previousEpoch: before.epoch, assigned };
  return samePartitions(assigned, before.assigned) ? before : { ...before, assigned };
}

/** @returns the same object if nothing has changed */
function profileFrom(before: Profile | undefined, request: ShareHeartbeat): Profile {
  const { clientId, clientHost } = request;
  const rackId = request.rackId ?? before?.rackId ?? null;
  const topicNames = request.topicNames === null ? (before?.topicNames ?? []) : sortedNames(request.topicNames);
  const isSame =
    before?.clientId === clientId &&
    before.clientHost === clientHost &&
    before.rackId === rackId &&
    sameNames(before.topicNames, topicNames);
  return isSame ? before : { clientId, clientHost, rackId, topicNames };
}
