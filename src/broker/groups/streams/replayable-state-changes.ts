/**
 * Changes to a streams group, and the context in which they are made. Each change corresponds to one record, and sets
 * or deletes one value.
 */
import type { StreamsGroupSettings } from "../../../controller/metadata/effective-group-settings.js";
import { unreachable } from "../../../platform/base/assert.js";
import { put, type UndoableChanges } from "../server-assigned/undoable-changes.js";
import { heapBytes } from "../sized-map.js";
import type { Topics } from "./configure-topology.js";
import {
  NO_ASSIGNMENT,
  NO_PROFILE,
  type CurrentAssignment,
  type GroupMetadata,
  type Member,
  type Profile,
  type StreamsGroup,
  type TargetMetadata,
} from "./group.js";
import { eachTask, keyOf, ROLES, type Tasks } from "./task-sets.js";
import { inputsOf, type Topology } from "./topology.js";

export type Change =
  | { readonly of: "group"; readonly value: GroupMetadata | null }
  | { readonly of: "topology"; readonly value: Topology | null }
  | { readonly of: "target-epoch"; readonly value: TargetMetadata | null }
  | { readonly of: "profile"; readonly id: string; readonly value: Profile | null }
  | { readonly of: "target"; readonly id: string; readonly value: Tasks | null }
  | { readonly of: "current"; readonly id: string; readonly value: CurrentAssignment | null };

/** Applies a change. Nothing else may modify persistent state. @returns the inverse change */
export function replay(group: StreamsGroup, change: Change): Change {
  const undo = undoOf(group, change);
  switch (change.of) {
    case "group":
      group.metadata = change.value;
      group.endpoints = null;
      break;
    case "topology":
      setTopology(group, change.value);
      break;
    case "target-epoch":
      group.targetMetadata = change.value;
      break;
    case "profile": {
      const { id, value: profile } = change;
      setMember(group, id, profile && { id, profile, current: group.members.get(id)?.current ?? NO_ASSIGNMENT });
      break;
    }
    case "target":
      put(group.targets, change.id, change.value);
      break;
    case "current": {
      // In a compacted log, the assignment may precede the member's metadata, or follow the member's removal.
      const { id, value } = change;
      const profile = group.members.get(id)?.profile ?? (value && NO_PROFILE);
      setMember(group, id, profile && { id, profile, current: value ?? NO_ASSIGNMENT });
      break;
    }
    default:
      unreachable(change);
  }
  return undo;
}

function undoOf(group: StreamsGroup, change: Change): Change {
  switch (change.of) {
    case "group":
      return { ...change, value: group.metadata };
    case "topology":
      return { ...change, value: group.topology };
    case "target-epoch":
      return { ...change, value: group.targetMetadata };
    case "profile":
      return { ...change, value: group.members.get(change.id)?.profile ?? null };
    case "target":
      return { ...change, value: group.targets.get(change.id) ?? null };
    case "current":
      return { ...change, value: group.members.get(change.id)?.current ?? null };
    default:
      return unreachable(change);
  }
}

/** The changes that remove a member, in the order that Kafka expects. */
export function removalOfMember(id: string): readonly Change[] {
  return [
    { of: "current", id, value: null },
    { of: "target", id, value: null },
    { of: "profile", id, value: null },
  ];
}

/** The changes that delete a group. */
export function removalOf({ members, targets }: StreamsGroup): readonly Change[] {
  return [
    ...[...new Set([...members.keys(), ...targets.keys()])].flatMap(removalOfMember),
    { of: "target-epoch", value: null },
    { of: "group", value: null },
    { of: "topology", value: null },
  ];
}

function setTopology(group: StreamsGroup, topology: Topology | null): void {
  const subtopologies = topology?.subtopologies ?? [];
  group.topology = topology;
  group.topologyBytes = 3 * heapBytes(topology);
  group.readers = new Map(
    subtopologies.flatMap((subtopology) => inputsOf(subtopology).map((topic) => [topic, subtopology.subtopologyId])),
  );
  group.configured = null;
  group.endpoints = null;
}

function setMember(group: StreamsGroup, id: string, member: Member | null): void {
  const { holders, instances, members } = group;
  const [oldInstance, newInstance] = [members.get(id)?.profile.instanceId, member?.profile.instanceId];
  if (oldInstance != null && instances.get(oldInstance) === id) instances.delete(oldInstance);
  if (newInstance != null) instances.set(newInstance, id);
  for (const key of keysOf(members.get(id)?.current ?? NO_ASSIGNMENT)) {
    holders.get(key)?.delete(id);
    if (holders.get(key)?.size === 0) holders.delete(key);
  }
  for (const key of keysOf(member?.current ?? NO_ASSIGNMENT)) holders.set(key, (holders.get(key) ?? new Set()).add(id));
  if ((members.get(id)?.profile.endpoint ?? member?.profile.endpoint ?? null) !== null) group.endpoints = null;
  put(members, id, member);
}

function keysOf({ assigned, revoking }: CurrentAssignment): readonly string[] {
  return ROLES.flatMap((role) => [...eachTask(assigned[role]), ...eachTask(revoking[role])]).map(keyOf);
}

// A turn is the handling of one streams group event. It holds the state machine's inputs and collects its changes.

export interface Turn {
  readonly nowMs: number; // monotonic
  readonly wallMs: number;
  readonly topics: Topics;
  readonly rules: StreamsGroupSettings & { readonly membersMax: number };
  readonly changes: UndoableChanges<StreamsGroup, Change>;
}
