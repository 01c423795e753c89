/**
 * The state of a share group (KIP-932), and the entry point of `groups/share/`. Members acquire individual records, so
 * several members may share a partition and no revocation is needed. Partition leaders deliver the records
 * (src/broker/share). After a member subscribes:
 *
 * 1. The share state of each partition is initialized (share-state-lifecycle.ts).
 * 2. The group epoch is bumped, and the assignor computes the target assignment.
 * 3. Each member receives its whole target assignment with its next heartbeat (heartbeat.ts).
 *
 * Persistent state changes only through a `Change` (replayable-state-changes.ts).
 */
import type { Partitions } from "../consumer/partition-sets.js";
import type { Client } from "../member.js";
import { heapBytes, SESSION_BYTES, SizedMap, weightless } from "../sized-map.js";
import type { StatePartitions } from "./initialized-partition-tracking.js";

export interface ShareGroup {
  readonly kind: "share";
  readonly id: string;
  epoch: number; // bumped when members, subscriptions or partitions change; 0 before the first member
  topicsHash: bigint; // The hash of the subscribed topics' metadata at the last epoch bump.
  targetEpoch: number; // the group epoch that the targets were computed for
  targetMs: number; // The wall-clock time at which the target assignment was computed.
  readonly members: SizedMap<string, Profile>;
  readonly targets: SizedMap<string, Partitions>; // by member id
  readonly assignments: SizedMap<string, CurrentAssignment>; // by member id
  statePartitions: StatePartitions | null;
  statePartitionsBytes: number;

  readonly sessions: SizedMap<string, Session>; // by member id
  /**
   * The cached result of comparing the group with the topic metadata, valid until either changes. It saves an ordinary
   * heartbeat from visiting all members.
   */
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

/** A member's session, which is not persisted. Each session object has one timer. */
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

/** Whether the group has no records. Every part is checked, because they may be loaded in any order. */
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
