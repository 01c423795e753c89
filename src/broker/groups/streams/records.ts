/** Changes of a streams group as records of `__consumer_offsets`, in the formats of Kafka 4.3. */
import { unreachable } from "../../../platform/base/assert.js";
import {
  decodeKey,
  decodeVersioned,
  encodeKey,
  encodeVersioned,
  STREAMS_GROUP_KEYS as KEYS,
} from "../../../protocol/wire/internal/version-prefix.js";
import * as declared from "../../../protocol/wire/internal/streams-group-records.js";
import type { CoordinatorRecord } from "../../shards/coordinator-shard.js";
import type { Change } from "./replayable-state-changes.js";
import type { CurrentAssignment, GroupMetadata, Profile, TargetMetadata } from "./group.js";
import { fromLists, fromTaskIds, keyOf, toLists, toTaskIds, type Tasks, type TaskSet } from "./task-sets.js";
import { topologyOf, type Topology } from "./topology.js";

const VERSION = 0;
const STATE_CODES = { stable: 1, unrevoked: 2, unreleased: 3, unknown: 127 } as const;
const KNOWN_STATES = ["stable", "unrevoked", "unreleased"] as const;
const STANDBYS = "num.standby.replicas";

export function recordOf(groupId: string, change: Change): CoordinatorRecord {
  const ofGroup = (type: number) => encodeKey(declared.StreamsGroupMetadataKey, type, { groupId });
  const ofMember = (type: number, memberId: string) =>
    encodeKey(declared.StreamsGroupMemberMetadataKey, type, { groupId, memberId });
  switch (change.of) {
    case "group":
      return { key: ofGroup(KEYS.group), value: change.value && encodeMetadata(change.value) };
    case "topology":
      return { key: ofGroup(KEYS.topology), value: change.value && encodeTopology(change.value) };
    case "target-epoch":
      return { key: ofGroup(KEYS.targetEpoch), value: change.value && encodeTargetMetadata(change.value) };
    case "profile":
      return { key: ofMember(KEYS.member, change.id), value: change.value && encodeProfile(change.value) };
    case "target":
      return { key: ofMember(KEYS.target, change.id), value: change.value && encodeTarget(change.value) };
    case "current":
      return { key: ofMember(KEYS.current, change.id), value: change.value && encodeCurrent(change.value) };
    default:
      return unreachable(change);
  }
}

/** Null for a key of another kind. Keeps no reference to the buffers. @throws ProtocolError */
export function changeOf(
  type: number,
  key: Uint8Array,
  value: Uint8Array | null,
): { readonly group: string; readonly change: Change } | null {
  // There are only two layouts of keys.
  const ofGroup = (change: Change) => ({ group: decodeKey(declared.StreamsGroupMetadataKey, key).groupId, change });
  const ofMember = (change: (id: string) => Change) => {
    const { groupId, memberId } = decodeKey(declared.StreamsGroupMemberMetadataKey, key);
    return { group: groupId, change: change(memberId) };
  };
  switch (type) {
    case KEYS.group:
      return ofGroup({ of: "group", value: value && decodeMetadata(value) });
    case KEYS.topology:
      return ofGroup({ of: "topology", value: value && decodeTopology(value) });
    case KEYS.targetEpoch:
      return ofGroup({ of: "target-epoch", value: value && decodeTargetMetadata(value) });
    case KEYS.member:
      return ofMember((id) => ({ of: "profile", id, value: value && decodeProfile(value) }));
    case KEYS.target:
      return ofMember((id) => ({ of: "target", id, value: value && decodeTarget(value) }));
    case KEYS.current:
      return ofMember((id) => ({ of: "current", id, value: value && decodeCurrent(value) }));
    default:
      return null;
  }
}

function encodeMetadata({ epoch, topicsHash, readyTopologyEpoch, standbys }: GroupMetadata): Uint8Array {
  return encodeVersioned(declared.StreamsGroupMetadataValue, VERSION, {
    epoch,
    metadataHash: topicsHash,
    validatedTopologyEpoch: readyTopologyEpoch,
    lastAssignmentConfigs: standbys === null ? [] : [{ key: STANDBYS, value: String(standbys) }],
  });
}

function decodeMetadata(bytes: Uint8Array): GroupMetadata {
  const read = decodeVersioned(declared.StreamsGroupMetadataValue, bytes, "read-last");
  const standbys = read.lastAssignmentConfigs?.find(({ key }) => key === STANDBYS);
  return {
    epoch: read.epoch,
    topicsHash: read.metadataHash,
    readyTopologyEpoch: read.validatedTopologyEpoch,
    standbys: standbys === undefined ? null : Number(standbys.value),
  };
}

function encodeTopology(topology: Topology): Uint8Array {
  return encodeVersioned(declared.StreamsGroupTopologyValue, VERSION, topology);
}

function decodeTopology(bytes: Uint8Array): Topology {
  return topologyOf(decodeVersioned(declared.StreamsGroupTopologyValue, bytes, "read-last"));
}

function encodeTargetMetadata({ epoch, atMs }: TargetMetadata): Uint8Array {
  const value = { assignmentEpoch: epoch, assignmentTimestamp: BigInt(atMs) };
  return encodeVersioned(declared.StreamsGroupTargetAssignmentMetadataValue, VERSION, value);
}

function decodeTargetMetadata(bytes: Uint8Array): TargetMetadata {
  const read = decodeVersioned(declared.StreamsGroupTargetAssignmentMetadataValue, bytes, "read-last");
  return { epoch: read.assignmentEpoch, atMs: Number(read.assignmentTimestamp) };
}

function encodeProfile({ endpoint, ...rest }: Profile): Uint8Array {
  const value = { ...rest, userEndpoint: endpoint };
  return encodeVersioned(declared.StreamsGroupMemberMetadataValue, VERSION, value);
}

function decodeProfile(bytes: Uint8Array): Profile {
  const read = decodeVersioned(declared.StreamsGroupMemberMetadataValue, bytes, "read-last");
  const { clientId, clientHost, instanceId, rackId, rebalanceTimeoutMs, topologyEpoch, processId, clientTags } = read;
  const endpoint = read.userEndpoint;
  return {
    clientId,
    clientHost,
    instanceId,
    rackId,
    rebalanceTimeoutMs,
    topologyEpoch,
    processId,
    endpoint,
    clientTags,
  };
}

function encodeTarget(target: Tasks): Uint8Array {
  return encodeVersioned(declared.StreamsGroupTargetAssignmentMemberValue, VERSION, toLists(target));
}

function decodeTarget(bytes: Uint8Array): Tasks {
  return fromLists(decodeVersioned(declared.StreamsGroupTargetAssignmentMemberValue, bytes, "read-last"));
}

function encodeCurrent({ epoch, previousEpoch, state, assigned, revoking, assignedIn }: CurrentAssignment): Uint8Array {
  const withEpochs = (active: TaskSet) =>
    toTaskIds(active).map((one) => ({
      ...one,
      assignmentEpochs: one.partitions.map(
        (partition) => assignedIn.get(keyOf({ subtopology: one.subtopologyId, partition })) ?? epoch,
      ),
    }));
  return encodeVersioned(declared.StreamsGroupCurrentMemberAssignmentValue, VERSION, {
    memberEpoch: epoch,
    previousMemberEpoch: previousEpoch,
    state: STATE_CODES[state],
    activeTasks: withEpochs(assigned.active),
    standbyTasks: toTaskIds(assigned.standby),
    warmupTasks: toTaskIds(assigned.warmup),
    activeTasksPendingRevocation: withEpochs(revoking.active),
    standbyTasksPendingRevocation: toTaskIds(revoking.standby),
    warmupTasksPendingRevocation: toTaskIds(revoking.warmup),
  });
}

function decodeCurrent(bytes: Uint8Array): CurrentAssignment {
  const read = decodeVersioned(declared.StreamsGroupCurrentMemberAssignmentValue, bytes, "read-last");
  // Older records have no assignment epochs: the member's epoch is the latest possible one.
  const epochs = [...read.activeTasks, ...read.activeTasksPendingRevocation].flatMap((one) =>
    one.partitions.map((partition, i) => {
      const key = keyOf({ subtopology: one.subtopologyId, partition });
      return [key, one.assignmentEpochs?.[i] ?? read.memberEpoch] as const;
    }),
  );
  return {
    epoch: read.memberEpoch,
    previousEpoch: read.previousMemberEpoch,
    state: KNOWN_STATES.find((state) => STATE_CODES[state] === read.state) ?? "unknown",
    assigned: fromLists(read),
    revoking: {
      active: fromTaskIds(read.activeTasksPendingRevocation),
      standby: fromTaskIds(read.standbyTasksPendingRevocation),
      warmup: fromTaskIds(read.warmupTasksPendingRevocation),
    },
    assignedIn: new Map(epochs),
  };
}
