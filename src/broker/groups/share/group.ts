/**
 * The door of `share/`: a share group (KIP-932) as plain data. Its members take turns at records, not at partitions, so several may have one partition and nothing is ever
 * revoked. The records themselves are handed out by the partitions' leaders (src/broker/share).
 *
 *   a member subscribes ──▶ the state of each partition is initialized (lifecycle.ts) ──▶ the group epoch is bumped ──▶ the assignor computes the targets
 *        ──▶ each member gets its whole target with its next heartbeat (heartbeat.ts)
 *
 * The part of a group that is in the log changes by `Change` alone (change.ts).
 */
import type { Partitions } from "../consumer/partitions.js";
import type { Client } from "../member.js";
import { heapBytes, SESSION_BYTES, SizedMap, weightless } from "../sized-map.js";
import type { StatePartitions } from "./state-partitions.js";

export interface ShareGroup {
  readonly kind: "share";
  readonly id: string;
  epoch: number; // bumped when members, subscriptions or partitions change; 0 before the first member
  topicsHash: bigint; // of the subscribed topics, when the epoch was last bumped
  targetEpoch: number; // the group epoch that the targets were computed for
  targetMs: number; // wall time of that
  readonly members: SizedMap<string, Profile>;
  readonly targets: SizedMap<string, Partitions>; // by member id
  readonly assignments: SizedMap<string, CurrentAssignment>; // by member id
  statePartitions: StatePartitions | null;
  statePartitionsBytes: number;

  readonly sessions: SizedMap<string, Session>; // by member id
  /** The outcome of comparing the group with the topics, valid while neither changes. So an ordinary heartbeat visits no other member. */
  checked: { readonly imagePosition: bigint; readonly lacksState: boolean } | null;
}

export interface Profile extends Client {
  readonly rackId: string | null;
  readonly topicNames: readonly string[]; // sorted, without duplicates
}

export interface CurrentAssignment {
  readonly epoch: number;
  readonly previousEpoch: number;
  readonly assigned: Partitions;
}

/** Not in the log. One timer watches each of these objects. */
export interface Session {
  deadlineMs: number; // monotonic
}

export const NO_ASSIGNMENT: CurrentAssignment = { epoch: 0, previousEpoch: 0, assigned: new Map() };

export function newShareGroup(id: string): ShareGroup {
  return {
    kind: "share",
    id,
    epoch: 0,
    topicsHash: 0n,
    targetEpoch: 0,
    targetMs: 0,
    members: new SizedMap(memberBytes),
    targets: new SizedMap(),
    assignments: new SizedMap(),
    statePartitions: null,
    statePartitionsBytes: 0,
    sessions: new SizedMap(weightless),
    checked: null,
  };
}

const EMPTY_GROUP_BYTES = 420;

export function bytesOf({ members, targets, assignments, statePartitionsBytes }: ShareGroup): number {
  return EMPTY_GROUP_BYTES + members.bytes + targets.bytes + assignments.bytes + statePartitionsBytes;
}

function memberBytes(profile: Profile, id: string): number {
  return SESSION_BYTES + heapBytes(id) + heapBytes(profile);
}

/** There are no records of it. While the log is loaded, the parts of a group come in any order. */
export function isBlank({ epoch, targetEpoch, members, targets, assignments, statePartitions }: ShareGroup): boolean {
  return epoch === 0 && targetEpoch === 0 && members.size + targets.size + assignments.size === 0 && !statePartitions;
}

/** Kafka's group states. */
export function stateOf(group: ShareGroup): "Empty" | "Stable" {
  return group.members.size === 0 ? "Empty" : "Stable";
}

export function sortedNames(names: Iterable<string>): readonly string[] {
  return [...new Set(names)].sort();
}

export function sameNames(a: readonly string[], b: readonly string[]): boolean {
  return a === b || (a.length === b.length && a.every((name, i) => name === b[i]));
}

export function subscribedTopics(group: ShareGroup): ReadonlySet<string> {
  const names = new Set<string>();
  for (const { topicNames } of group.members.values()) for (const name of topicNames) names.add(name);
  return names;
}
