/**
 * The state of a streams group (KIP-1071), and the entry point of `streams/`. Its members are the threads of a Kafka
 * Streams application, and they are assigned tasks.
 *
 * 1. The first member supplies the topology (topology.ts). It is resolved against the cluster's topics
 *    (configure-topology.ts), and missing internal topics are created (internal-topics.ts).
 * 2. A change of members, topics or the standby count bumps the group epoch, and the assignor computes the target
 *    assignment (sticky-assignor.ts).
 * 3. Each member reconciles through its own heartbeats (reconcile.ts): it first revokes tasks, and then receives the
 *    tasks that other members have released.
 *
 * Persistent state changes only through a `Change` (replayable-state-changes.ts).
 */
import type { Client } from "../member.js";
import { heapBytes, MAP_BYTES, MAP_ENTRY_BYTES, SESSION_BYTES, SizedMap, weightless } from "../sized-map.js";
import { FIRST_EPOCH } from "../server-assigned/epochs-and-topic-hash.js";
import type { ConfiguredTopology } from "./configure-topology.js";
import { NO_TASKS, type Tasks } from "./task-sets.js";
import type { Topology } from "./topology.js";

export interface StreamsGroup {
  readonly kind: "streams";
  readonly id: string;
  metadata: GroupMetadata | null;
  topology: Topology | null;
  topologyBytes: number; // Includes the memory of `readers` and `configured`.
  targetMetadata: TargetMetadata | null;
  readonly members: SizedMap<string, Member>;
  readonly instances: Map<string, string>; // static members, KIP-345: instance id to member id
  readonly targets: SizedMap<string, Tasks>; // by member id
  /** For each task, the members that own it in any role or are still revoking it. */
  readonly holders: SizedMap<string, Set<string>>;
  /** The subtopology that reads a topic. */
  readers: ReadonlyMap<string, string>;

  // The remaining fields are not persisted. Times are monotonic.
  readonly sessions: SizedMap<string, Session>; // by member id
  delayedUntilMs: number; // The end of the initial rebalance delay.
  shutdownBy: string | null; // The member that requested an application shutdown.
  configured: ConfiguredTopology | null; // The cached result of `configure`.
  endpoints: Endpoints | null; // The cached result of `endpointsOf`.
}

/** The group epoch, and the assignment inputs at its last bump. */
export interface GroupMetadata {
  readonly epoch: number;
  readonly topicsHash: bigint;
  readonly readyTopologyEpoch: number; // NOT_READY while topics are missing or wrongly partitioned
  readonly standbys: number | null;
}

export interface TargetMetadata {
  readonly epoch: number; // the group epoch that the targets were computed for
  readonly atMs: number; // The wall-clock time at which the targets were computed or the group became empty.
}

export interface Member {
  readonly id: string;
  readonly profile: Profile;
  readonly current: CurrentAssignment;
}

export interface Profile extends Client {
  readonly instanceId: string | null;
  readonly rackId: string | null;
  readonly rebalanceTimeoutMs: number;
  readonly topologyEpoch: number;
  readonly processId: string;
  /** Where its process serves interactive queries. */
  readonly endpoint: { readonly host: string; readonly port: number } | null;
  readonly clientTags: readonly { readonly key: string; readonly value: string }[];
}

export interface CurrentAssignment {
  /** The member epoch, or AWAY. */
  readonly epoch: number;
  readonly previousEpoch: number;
  /**
   * - stable: the member has its target assignment for `epoch`.
   * - unrevoked: the member must revoke tasks.
   * - unreleased: the member waits for other members to revoke tasks.
   * - unknown: the state was written by a newer Kafka version.
   */
  readonly state: "stable" | "unrevoked" | "unreleased" | "unknown";
  readonly assigned: Tasks;
  readonly revoking: Tasks;
  /** The member epoch in which each active task was assigned. Commits with that epoch or a later one are accepted. */
  readonly assignedIn: ReadonlyMap<string, number>;
}

export interface Session {
  deadlineMs: number;
  revokeMs: number; // The deadline for revoking tasks, or Infinity if there are none to revoke.
  armedMs: number; // When the member's timer fires, or Infinity if no timer is set.
  connection: number; // The sequence number of the newest connection that the member has used.
}

export interface Endpoints {
  /**
   * A checksum of the list, so that every coordinator computes the same value, or 0 for an empty list. A member
   * receives the list if it reports a different epoch.
   */
  readonly epoch: number;
  readonly list: readonly {
    readonly userEndpoint: NonNullable<Profile["endpoint"]>;
    readonly activePartitions: readonly TopicPartitions[];
    readonly standbyPartitions: readonly TopicPartitions[];
  }[];
}

interface TopicPartitions {
  readonly topic: string;
  readonly partitions: readonly number[];
}

/** The epoch of a static member that has left temporarily. It keeps its tasks until its session times out. */
export const AWAY = -2;
export const NOT_READY = -1;
export const NO_METADATA: GroupMetadata = {
  epoch: FIRST_EPOCH,
  topicsHash: 0n,
  readyTopologyEpoch: NOT_READY,
  standbys: null,
};

export const NO_PROFILE: Profile = {
  clientId: "",
  clientHost: "",
  instanceId: null,
  rackId: null,
  rebalanceTimeoutMs: -1,
  topologyEpoch: -1,
  processId: "",
  endpoint: null,
  clientTags: [],
};

export const NO_ASSIGNMENT: CurrentAssignment = {
  epoch: 0,
  previousEpoch: 0,
  state: "stable",
  assigned: NO_TASKS,
  revoking: NO_TASKS,
  assignedIn: new Map(),
};

export function newStreamsGroup(id: string): StreamsGroup {
  return {
    kind: "streams",
    id,
    metadata: null,
    topology: null,
    topologyBytes: 0,
    targetMetadata: null,
    members: new SizedMap(memberBytes),
    instances: new Map(),
    targets: new SizedMap(),
    holders: new SizedMap(holdersBytes),
    readers: new Map(),
    sessions: new SizedMap(weightless),
    delayedUntilMs: -Infinity,
    shutdownBy: null,
    configured: null,
    endpoints: null,
  };
}

const EMPTY_GROUP_BYTES = 800;

export function bytesOf({ members, targets, holders, topologyBytes }: StreamsGroup): number {
  return EMPTY_GROUP_BYTES + members.bytes + targets.bytes + holders.bytes + topologyBytes;
}

function memberBytes(member: Member): number {
  return SESSION_BYTES + heapBytes(member) + (member.profile.instanceId === null ? 0 : MAP_ENTRY_BYTES);
}

function holdersBytes(_holders: unknown, task: string): number {
  return MAP_BYTES + MAP_ENTRY_BYTES + heapBytes(task);
}

/** Whether the group has no records. Every part is checked, because they may be loaded in any order. */
export function isBlank({ metadata, topology, targetMetadata, members, targets }: StreamsGroup): boolean {
  return metadata === null && topology === null && targetMetadata === null && members.size + targets.size === 0;
}

export function epochOf(group: StreamsGroup): number {
  return group.metadata?.epoch ?? FIRST_EPOCH;
}

export function targetEpochOf(group: StreamsGroup): number {
  return group.targetMetadata?.epoch ?? FIRST_EPOCH;
}

/** Returns the group's state, as Kafka names it. */
export function stateOf(group: StreamsGroup): "Empty" | "NotReady" | "Assigning" | "Reconciling" | "Stable" {
  if (group.members.size === 0) return "Empty";
  if (group.topology?.epoch !== (group.metadata ?? NO_METADATA).readyTopologyEpoch) return "NotReady";
  if (epochOf(group) !== targetEpochOf(group)) return "Assigning";
  for (const { current } of group.members.values()) if (!isSettled(current, group)) return "Reconciling";
  return "Stable";
}

/** Whether the member has fully reconciled with the latest target assignment. */
export function isSettled(current: CurrentAssignment, group: StreamsGroup): boolean {
  return current.state === "stable" && current.epoch === targetEpochOf(group);
}
