/**
 * Changes to a share group, and the context in which they are made. Each change corresponds to one record, and sets or
 * deletes one value.
 */
import type { ShareGroupSettings } from "../../../controller/metadata/effective-group-settings.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { unreachable } from "../../../platform/base/assert.js";
import type { Partitions } from "../consumer/partition-sets.js";
import { put, type UndoableChanges } from "../server-assigned/undoable-changes.js";
import { heapBytes } from "../sized-map.js";
import type { CurrentAssignment, Profile, ShareGroup } from "./group.js";
import type { StatePartitions } from "./initialized-partition-tracking.js";

export type Change =
  | { readonly of: "group"; readonly value: { readonly epoch: number; readonly topicsHash: bigint } | null }
  | { readonly of: "target-epoch"; readonly value: { readonly epoch: number; readonly atMs: number } | null }
  | { readonly of: "profile"; readonly id: string; readonly value: Profile | null }
  | { readonly of: "target"; readonly id: string; readonly value: Partitions | null }
  | { readonly of: "current"; readonly id: string; readonly value: CurrentAssignment | null }
  | { readonly of: "state-partitions"; readonly value: StatePartitions | null };

/**
 * Applies a change, both when handling a request and when loading the log. Nothing else may change persistent state.
 * @returns the inverse change
 */
export function replay(group: ShareGroup, change: Change): Change {
  if (change.of !== "current") group.checked = null;
  switch (change.of) {
    case "group": {
      const before = { epoch: group.epoch, topicsHash: group.topicsHash };
      group.epoch = change.value?.epoch ?? 0;
      group.topicsHash = change.value?.topicsHash ?? 0n;
      return { of: "group", value: before };
    }
    case "target-epoch": {
      const before = { epoch: group.targetEpoch, atMs: group.targetMs };
      group.targetEpoch = change.value?.epoch ?? 0;
      group.targetMs = change.value?.atMs ?? 0;
      return { of: "target-epoch", value: before };
    }
    case "profile":
      return { ...change, value: put(group.members, change.id, change.value) };
    case "target":
      return { ...change, value: put(group.targets, change.id, change.value) };
    case "current":
      return { ...change, value: put(group.assignments, change.id, change.value) };
    case "state-partitions": {
      const before = group.statePartitions;
      group.statePartitions = change.value;
      group.statePartitionsBytes = heapBytes(change.value);
      return { of: "state-partitions", value: before };
    }
    default:
      return unreachable(change);
  }
}

/** The changes that remove a member. Kafka expects the tombstones in this order. */
export function removalOfMember(id: string): readonly Change[] {
  return [
    { of: "current", id, value: null },
    { of: "target", id, value: null },
    { of: "profile", id, value: null },
  ];
}

/** The changes that delete a group. */
export function removalOf({ members, targets, assignments }: ShareGroup): readonly Change[] {
  const ids = new Set([...members.keys(), ...targets.keys(), ...assignments.keys()]);
  return [
    ...[...ids].flatMap(removalOfMember),
    { of: "target-epoch", value: null },
    { of: "state-partitions", value: null },
    { of: "group", value: null },
  ];
}

// A turn is the handling of one share group event. It holds the state machine's inputs and collects its changes.

export interface Turn {
  readonly wallMs: number;
  readonly topics: Pick<MetadataImage, "topic" | "topicById" | "position">;
  readonly settings: Pick<ShareGroupSettings, "sessionTimeoutMs" | "heartbeatIntervalMs" | "assignmentIntervalMs">;
  readonly membersMax: number;
  readonly changes: UndoableChanges<ShareGroup, Change>;
}
