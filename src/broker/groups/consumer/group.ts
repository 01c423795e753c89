/**
 * The state of a consumer group (KIP-848), and helpers for its state machine. A rebalance has three steps:
 *
 * 1. A change of subscriptions or topics bumps the group epoch.
 * 2. An assignor computes each member's target assignment (compute-target-assignment.ts).
 * 3. Each member reconciles through its own heartbeats (reconcile.ts): it first revokes partitions, and then receives
 *    the partitions that other members have released.
 *
 * Members continue to consume the partitions that they keep. Persistent state changes only through a `Change`
 * (replayable-state-changes.ts), so that a new coordinator loads the same group. Sessions and caches are rebuilt.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { Client } from "../member.js";
import { heapBytes, MAP_BYTES, MAP_ENTRY_BYTES, SESSION_BYTES, SizedMap, weightless } from "../sized-map.js";
import type { Held, Partitions } from "./partition-sets.js";

export interface ConsumerGroup {
  readonly kind: "consumer";
  readonly id: string;
  epoch: number; // bumped when subscriptions or topics change; 0 before the first member
  topicsHash: bigint; // The hash of the subscribed topics' metadata at the last epoch bump.
  targetEpoch: number; // the group epoch that the targets were computed for
  targetMs: number; // The wall-clock time at which the target assignment was computed.
  readonly members: SizedMap<string, Member>;
  readonly instances: SizedMap<string, string>; // static members, KIP-345: instance id to member id
  readonly targets: SizedMap<string, Partitions>; // by member id
  readonly owners: SizedMap<Uuid, Map<number, string>>; // the member that owns a partition, or has not revoked it yet
  /** The distinct subscriptions by key, with reference counts. */
  readonly subscriptions: SizedMap<string, { readonly subscription: Subscription; members: number }>;
  readonly topicNames: SizedMap<string, number>; // The number of subscriptions that contain each topic.
  readonly patterns: SizedMap<string, ResolvedPattern>;
  classicCount: number; // The number of members that use the classic protocol.

  readonly sessions: SizedMap<string, Session>; // by member id
  topicChanges: number; // The value of the shard's topic change counter when the next two flags were updated.
  topicsChanged: boolean; // the subscribed topics may have changed since their hash was computed
  topicsCame: boolean; // Topics were created, so the regular expressions must be resolved again.
  patternsMs: number; // monotonic time when its regular expressions were last resolved
}

/** A member's metadata and current assignment. */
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

/** Additional metadata of a member that uses the classic protocol during an online upgrade or downgrade. */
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
  /** The member epoch, which never exceeds the group epoch, or AWAY if a static member has left temporarily. */
  readonly epoch: number;
  readonly previousEpoch: number;
  /**
   * - stable: the member has its target assignment for `epoch`.
   * - unrevoked: the member must revoke partitions.
   * - unreleased: the member waits for other members to revoke some of its target partitions.
   * - unknown: the state was written by a newer Kafka version.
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
  deadlineMs: number; // When the session expires.
  revokeMs: number; // The deadline for revoking partitions, or Infinity if there are none to revoke.
  joinMs: number; // The deadline for a classic member's JoinGroup, or Infinity if none is expected.
  syncMs: number; // The deadline for a classic member's SyncGroup.
  armedMs: number; // When the member's timer fires, or Infinity if no timer is set.
  connection: number; // The sequence number of the newest connection that the member has used.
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

/** Whether the group has no records. Every part is checked, because they may be loaded in any order. */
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

/** Whether the member has fully reconciled with the latest target assignment. */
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
