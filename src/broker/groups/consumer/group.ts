/**
 * A group of the consumer protocol (KIP-848) as plain data, and what several rules need of it.
 *
 *   subscriptions or topics change ──▶ the group epoch is bumped ──▶ an assignor computes the target of each member (assign.ts)
 *        ──▶ each member reconciles by its own heartbeats (reconcile.ts): first it revokes partitions, then it gets those that others have released
 *
 * No member stops consuming the partitions that it keeps. The part of a group that is in the log changes by `Change` alone (change.ts), so that a new coordinator has the same
 * group; sessions and caches are rebuilt.
 */
import type { Uuid } from "../../../platform/base/ids.js";
import type { Client } from "../member.js";
import { heapBytes, MAP_BYTES, MAP_ENTRY_BYTES, SESSION_BYTES, SizedMap, weightless } from "../sized-map.js";
import type { Held, Partitions } from "./partitions.js";

export interface ConsumerGroup {
  readonly kind: "consumer";
  readonly id: string;
  epoch: number; // bumped when subscriptions or topics change; 0 before the first member
  topicsHash: bigint; // of the subscribed topics, when the epoch was last bumped
  targetEpoch: number; // the group epoch that the targets were computed for
  targetMs: number; // wall time of that
  readonly members: SizedMap<string, Member>;
  readonly instances: SizedMap<string, string>; // static members, KIP-345: instance id to member id
  readonly targets: SizedMap<string, Partitions>; // by member id
  readonly owners: SizedMap<Uuid, Map<number, string>>; // the member that owns a partition, or has not revoked it yet
  readonly subscriptions: SizedMap<string, { readonly subscription: Subscription; members: number }>; // by key, shared by members
  readonly topicNames: SizedMap<string, number>; // how many subscriptions have a topic
  readonly patterns: SizedMap<string, ResolvedPattern>;
  classicCount: number; // members with the classic protocol

  readonly sessions: SizedMap<string, Session>; // by member id
  topicChanges: number; // how many changes of topics the next two fields reflect
  topicsChanged: boolean; // the subscribed topics may have changed since their hash was computed
  topicsCame: boolean; // there are new topics, against which its regular expressions are to be resolved
  patternsMs: number; // monotonic time when its regular expressions were last resolved
}

/** A member: what it has sent of itself, and what it is assigned. */
export interface Member {
  readonly id: string;
  readonly profile: Profile;
  readonly current: CurrentAssignment;
}

export interface Profile extends Client {
  readonly instanceId: string | null;
  readonly rackId: string | null;
  readonly rebalanceTimeoutMs: number;
  readonly subscription: Subscription;
  readonly assignor: string | null; // null: the group's default
  readonly classic: ClassicSide | null;
}

/** Of a member with the classic protocol, while the group migrates from or to it. */
export interface ClassicSide {
  readonly sessionTimeoutMs: number;
  readonly protocols: readonly { readonly name: string; readonly metadata: Uint8Array }[];
}

/** Topics by name, and a regular expression. Members with equal subscriptions share one object. */
export interface Subscription {
  readonly key: string;
  readonly names: ReadonlySet<string>;
  readonly pattern: string; // "" for none
}

export interface CurrentAssignment {
  readonly epoch: number; // the member's own, at most the group's; AWAY for a static member that has left temporarily
  readonly previousEpoch: number;
  /**
   * stable: it has the target of `epoch`. unrevoked: it has to revoke partitions. unreleased: it has its target except for partitions that others have not revoked yet.
   * unknown: written by a newer Kafka.
   */
  readonly state: MemberState;
  readonly assigned: Held;
  readonly revoking: Held;
}

export type MemberState = "stable" | "unrevoked" | "unreleased" | "unknown";

export interface ResolvedPattern {
  readonly topics: ReadonlySet<string>;
  readonly atMs: number; // wall time
}

/** Timers of a member, which are not in the log. Times are monotonic. */
export interface Session {
  deadlineMs: number; // of its session
  revokeMs: number; // when it must have revoked partitions; Infinity if it has none to revoke
  joinMs: number; // when a classic member must have rejoined; Infinity if it need not
  syncMs: number; // when a classic member must have sent SyncGroup
  armedMs: number; // when its next timer fires; Infinity without one
  connection: number; // the newest connection that it has used
}

/** The epoch of a static member that has left temporarily. */
export const AWAY = -2;
export const NOTHING: ReadonlyMap<Uuid, never> = new Map<Uuid, never>();
export const NO_ASSIGNMENT: CurrentAssignment = {
  epoch: 0,
  previousEpoch: 0,
  state: "stable",
  assigned: NOTHING,
  revoking: NOTHING,
};

export function newConsumerGroup(id: string): ConsumerGroup {
  return {
    kind: "consumer",
    id,
    epoch: 0,
    topicsHash: 0n,
    targetEpoch: 0,
    targetMs: 0,
    members: new SizedMap(memberBytes),
    instances: new SizedMap(weightless),
    targets: new SizedMap(),
    owners: new SizedMap(ownersBytes),
    subscriptions: new SizedMap(subscriptionBytes),
    topicNames: new SizedMap(weightless),
    patterns: new SizedMap(),
    classicCount: 0,
    sessions: new SizedMap(weightless),
    topicChanges: 0,
    topicsChanged: true,
    topicsCame: true,
    patternsMs: -Infinity,
  };
}

const EMPTY_GROUP_BYTES = 560;

export function bytesOf({
  members,
  instances,
  targets,
  owners,
  subscriptions,
  topicNames,
  patterns,
}: ConsumerGroup): number {
  const subscribedBytes = subscriptions.bytes + topicNames.bytes + patterns.bytes;
  return EMPTY_GROUP_BYTES + members.bytes + instances.bytes + targets.bytes + owners.bytes + subscribedBytes;
}

/** Includes the member's entries in `owners`, but not the subscription, which members share. */
function memberBytes({ id, profile, current }: Member): number {
  let bytes = SESSION_BYTES + heapBytes(id) + heapBytes({ ...profile, subscription: null }) + heapBytes(current);
  for (const held of [current.assigned, current.revoking])
    for (const { partitions } of held.values()) bytes += partitions.length * MAP_ENTRY_BYTES;
  return bytes;
}

function ownersBytes(): number {
  return MAP_BYTES;
}

function subscriptionBytes(shared: { readonly subscription: Subscription }): number {
  return heapBytes(shared);
}

/** There are no records of it. While the log is loaded, the parts of a group come in any order. */
export function isBlank({ epoch, targetEpoch, members, targets, patterns }: ConsumerGroup): boolean {
  return epoch === 0 && targetEpoch === 0 && members.size + targets.size + patterns.size === 0;
}

export function subscription(names: Iterable<string>, pattern: string): Subscription {
  const sorted = [...new Set(names)].sort();
  return { key: JSON.stringify([pattern, ...sorted]), names: new Set(sorted), pattern };
}

export const NO_PROFILE: Profile = {
  clientId: "",
  clientHost: "",
  instanceId: null,
  rackId: null,
  rebalanceTimeoutMs: -1,
  subscription: subscription([], ""),
  assignor: null,
  classic: null,
};

/** Kafka's group states. */
export type ConsumerGroupState = "Empty" | "Assigning" | "Reconciling" | "Stable";

export function stateOf(group: ConsumerGroup): ConsumerGroupState {
  if (group.members.size === 0) return "Empty";
  if (group.epoch > group.targetEpoch) return "Assigning";
  for (const { current } of group.members.values()) if (!isSettled(current, group)) return "Reconciling";
  return "Stable";
}

/** Has the member its whole newest target? */
export function isSettled(current: CurrentAssignment, group: Pick<ConsumerGroup, "targetEpoch">): boolean {
  return current.state === "stable" && current.epoch === group.targetEpoch;
}

export function sessionOf(group: ConsumerGroup, memberId: string): Session {
  let session = group.sessions.get(memberId);
  if (session === undefined) {
    const [deadlineMs, revokeMs, joinMs, syncMs, armedMs] = [Infinity, Infinity, Infinity, Infinity, Infinity];
    session = { deadlineMs, revokeMs, joinMs, syncMs, armedMs, connection: -1 };
    group.sessions.set(memberId, session);
  }
  return session;
}

/** Is the group subscribed to this topic? */
export function readsTopic(group: ConsumerGroup, name: string): boolean {
  if (group.topicNames.has(name)) return true;
  for (const { topics } of group.patterns.values()) if (topics.has(name)) return true;
  return false;
}

export function isSubscribedTo(group: ConsumerGroup, { names, pattern }: Subscription, name: string): boolean {
  return names.has(name) || (pattern !== "" && group.patterns.get(pattern)?.topics.has(name) === true);
}
