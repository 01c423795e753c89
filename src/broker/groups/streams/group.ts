/**
 * The door of `streams/`: a streams group (KIP-1071) as plain data. Its members are the threads of a Kafka Streams application, and they are assigned tasks.
 *
 *   the first member brings the topology (topology.ts) ──▶ it is laid out on the cluster's topics (configure.ts), and missing ones are created (internal-topics.ts)
 *   members, topics or the number of standbys change ──▶ the group epoch is bumped ──▶ the assignor computes targets (sticky.ts)
 *        ──▶ each member reconciles by its own heartbeats (reconcile.ts): first it revokes tasks, then it gets those that others have released
 *
 * The part of a group that is in the log changes by `Change` alone (change.ts).
 */
import type { Client } from "../member.js";
import { heapBytes, MAP_BYTES, MAP_ENTRY_BYTES, SESSION_BYTES, SizedMap, weightless } from "../sized-map.js";
import { FIRST_EPOCH } from "../modern/epochs.js";
import type { ConfiguredTopology } from "./configure.js";
import { NO_TASKS, type Tasks } from "./tasks.js";
import type { Topology } from "./topology.js";

export interface StreamsGroup {
  readonly kind: "streams";
  readonly id: string;
  metadata: GroupMetadata | null;
  topology: Topology | null;
  topologyBytes: number; // with `readers` and `configured`
  targetMetadata: TargetMetadata | null;
  readonly members: SizedMap<string, Member>;
  readonly targets: SizedMap<string, Tasks>; // by member id
  /** By task: the members that have it in some role, or have not revoked it yet. */
  readonly holders: SizedMap<string, Set<string>>;
  /** The subtopology that reads a topic. */
  readers: ReadonlyMap<string, string>;

  // Not in the log. Times are monotonic.
  readonly sessions: SizedMap<string, Session>; // by member id
  delayedUntilMs: number; // the first assignment waits for further members
  shutdownBy: string | null; // the member that has asked all to shut down
  configured: ConfiguredTopology | null; // a cache
  endpoints: Endpoints | null; // a cache
}

/** The group epoch, and what it was last bumped for. */
export interface GroupMetadata {
  readonly epoch: number;
  readonly topicsHash: bigint;
  readonly readyTopologyEpoch: number; // NOT_READY while topics are missing or wrongly partitioned
  readonly standbys: number | null;
}

export interface TargetMetadata {
  readonly epoch: number; // the group epoch that the targets were computed for
  readonly atMs: number; // wall time of that, or of when the group became empty
}

export interface Member {
  readonly id: string;
  readonly profile: Profile;
  readonly current: CurrentAssignment;
}

export interface Profile extends Client {
  readonly rackId: string | null;
  readonly rebalanceTimeoutMs: number;
  readonly topologyEpoch: number;
  readonly processId: string;
  /** Where its process serves interactive queries. */
  readonly endpoint: { readonly host: string; readonly port: number } | null;
  readonly clientTags: readonly { readonly key: string; readonly value: string }[];
}

export interface CurrentAssignment {
  readonly epoch: number;
  readonly previousEpoch: number;
  /** stable: it has the target of `epoch`. unrevoked: it has to revoke tasks. unreleased: it waits for tasks of others. unknown: written by a newer Kafka. */
  readonly state: "stable" | "unrevoked" | "unreleased" | "unknown";
  readonly assigned: Tasks;
  readonly revoking: Tasks;
  /** By task: the member epoch in which each active one was assigned. Commits with that epoch or a later one are accepted. */
  readonly assignedIn: ReadonlyMap<string, number>;
}

export interface Session {
  deadlineMs: number;
  revokeMs: number; // when it must have revoked tasks; Infinity if it has none to revoke
  armedMs: number; // when its next timer fires; Infinity without one
  connection: number; // the newest connection that it has used
}

export interface Endpoints {
  /** Members get the list when they send another epoch. It is a checksum, so that every coordinator has the same; 0 for an empty list. */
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
  return SESSION_BYTES + heapBytes(member);
}

function holdersBytes(_holders: unknown, task: string): number {
  return MAP_BYTES + MAP_ENTRY_BYTES + heapBytes(task);
}

/** There are no records of it. While the log is loaded, the parts of a group come in any order. */
export function isBlank({ metadata, topology, targetMetadata, members, targets }: StreamsGroup): boolean {
  return metadata === null && topology === null && targetMetadata === null && members.size + targets.size === 0;
}

export function epochOf(group: StreamsGroup): number {
  return group.metadata?.epoch ?? FIRST_EPOCH;
}

export function targetEpochOf(group: StreamsGroup): number {
  return group.targetMetadata?.epoch ?? FIRST_EPOCH;
}

/** By Kafka's names. */
export function stateOf(group: StreamsGroup): "Empty" | "NotReady" | "Assigning" | "Reconciling" | "Stable" {
  if (group.members.size === 0) return "Empty";
  if (group.topology?.epoch !== (group.metadata ?? NO_METADATA).readyTopologyEpoch) return "NotReady";
  if (epochOf(group) !== targetEpochOf(group)) return "Assigning";
  for (const { current } of group.members.values()) if (!isSettled(current, group)) return "Reconciling";
  return "Stable";
}

/** Has the member its whole newest target? */
export function isSettled(current: CurrentAssignment, group: StreamsGroup): boolean {
  return current.state === "stable" && current.epoch === targetEpochOf(group);
}
