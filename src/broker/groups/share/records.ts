/** Changes of a share group as records of `__consumer_offsets`, byte for byte as Kafka 4.3 writes them. */
import { unreachable } from "../../../platform/base/assert.js";
import {
  decodeKey,
  decodeVersioned,
  encodeKey,
  encodeVersioned,
  SHARE_GROUP_KEYS as KEYS,
} from "../../../protocol/wire/internal/version-prefix.js";
import * as declared from "../../../protocol/wire/internal/share-group-records.js";
import type { CoordinatorRecord } from "../../shards/coordinator-shard.js";
import { listed, partitionsOf } from "../consumer/partition-sets.js";
import type { Change } from "./replayable-state-changes.js";
import { sortedNames, type CurrentAssignment, type Profile } from "./group.js";
import { union, type StatePartitions } from "./initialized-partition-tracking.js";

const VERSION = 0;
/** The only member state, because share group members never wait for a revocation. */
const STABLE = 0;

export function recordOf(groupId: string, change: Change): CoordinatorRecord {
  switch (change.of) {
    case "group":
      return {
        key: encodeKey(declared.ShareGroupMetadataKey, KEYS.group, { groupId }),
        value:
          change.value &&
          encodeVersioned(declared.ShareGroupMetadataValue, VERSION, {
            epoch: change.value.epoch,
            metadataHash: change.value.topicsHash,
          }),
      };
    case "profile":
      return {
        key: encodeKey(declared.ShareGroupMemberMetadataKey, KEYS.member, { groupId, memberId: change.id }),
        value: change.value && encodeProfile(change.value),
      };
    case "target-epoch":
      return {
        key: encodeKey(declared.ShareGroupTargetAssignmentMetadataKey, KEYS.targetEpoch, { groupId }),
        value:
          change.value &&
          encodeVersioned(declared.ShareGroupTargetAssignmentMetadataValue, VERSION, {
            assignmentEpoch: change.value.epoch,
            assignmentTimestamp: BigInt(change.value.atMs),
          }),
      };
    case "target":
      return {
        key: encodeKey(declared.ShareGroupTargetAssignmentMemberKey, KEYS.target, { groupId, memberId: change.id }),
        value:
          change.value &&
          encodeVersioned(declared.ShareGroupTargetAssignmentMemberValue, VERSION, {
            topicPartitions: listed(change.value),
          }),
      };
    case "current":
      return {
        key: encodeKey(declared.ShareGroupCurrentMemberAssignmentKey, KEYS.current, { groupId, memberId: change.id }),
        value: change.value && encodeAssignment(change.value),
      };
    case "state-partitions":
      return {
        key: encodeKey(declared.ShareGroupStatePartitionMetadataKey, KEYS.statePartitions, { groupId }),
        value: change.value && encodeStatePartitions(change.value),
      };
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
  switch (type) {
    case KEYS.group: {
      const { groupId } = decodeKey(declared.ShareGroupMetadataKey, key);
      const read = value && decodeVersioned(declared.ShareGroupMetadataValue, value, "read-last");
      return {
        group: groupId,
        change: { of: "group", value: read && { epoch: read.epoch, topicsHash: read.metadataHash } },
      };
    }
    case KEYS.member: {
      const { groupId, memberId: id } = decodeKey(declared.ShareGroupMemberMetadataKey, key);
      return { group: groupId, change: { of: "profile", id, value: value && decodeProfile(value) } };
    }
    case KEYS.targetEpoch: {
      const { groupId } = decodeKey(declared.ShareGroupTargetAssignmentMetadataKey, key);
      const read = value && decodeVersioned(declared.ShareGroupTargetAssignmentMetadataValue, value, "read-last");
      const target = read && { epoch: read.assignmentEpoch, atMs: Number(read.assignmentTimestamp) };
      return { group: groupId, change: { of: "target-epoch", value: target } };
    }
    case KEYS.target: {
      const { groupId, memberId: id } = decodeKey(declared.ShareGroupTargetAssignmentMemberKey, key);
      const read = value && decodeVersioned(declared.ShareGroupTargetAssignmentMemberValue, value, "read-last");
      return { group: groupId, change: { of: "target", id, value: read && partitionsOf(read.topicPartitions) } };
    }
    case KEYS.current: {
      const { groupId, memberId: id } = decodeKey(declared.ShareGroupCurrentMemberAssignmentKey, key);
      return { group: groupId, change: { of: "current", id, value: value && decodeAssignment(value) } };
    }
    case KEYS.statePartitions: {
      const { groupId } = decodeKey(declared.ShareGroupStatePartitionMetadataKey, key);
      return { group: groupId, change: { of: "state-partitions", value: value && decodeStatePartitions(value) } };
    }
    default:
      return null;
  }
}

function encodeProfile({ rackId, clientId, clientHost, topicNames }: Profile): Uint8Array {
  const value = { rackId, clientId, clientHost, subscribedTopicNames: topicNames };
  return encodeVersioned(declared.ShareGroupMemberMetadataValue, VERSION, value);
}

function decodeProfile(bytes: Uint8Array): Profile {
  const read = decodeVersioned(declared.ShareGroupMemberMetadataValue, bytes, "read-last");
  const { rackId, clientId, clientHost } = read;
  return { rackId, clientId, clientHost, topicNames: sortedNames(read.subscribedTopicNames) };
}

function encodeAssignment({ epoch, previousEpoch, assigned }: CurrentAssignment): Uint8Array {
  return encodeVersioned(declared.ShareGroupCurrentMemberAssignmentValue, VERSION, {
    memberEpoch: epoch,
    previousMemberEpoch: previousEpoch,
    state: STABLE,
    assignedPartitions: listed(assigned),
  });
}

function decodeAssignment(bytes: Uint8Array): CurrentAssignment {
  const read = decodeVersioned(declared.ShareGroupCurrentMemberAssignmentValue, bytes, "read-last");
  return {
    epoch: read.memberEpoch,
    previousEpoch: read.previousMemberEpoch,
    assigned: partitionsOf(read.assignedPartitions),
  };
}

function encodeStatePartitions({ initializing, initialized, deleting }: StatePartitions): Uint8Array {
  return encodeVersioned(declared.ShareGroupStatePartitionMetadataValue, VERSION, {
    initializingTopics: [...initializing.values()],
    initializedTopics: [...initialized.values()],
    deletingTopics: [...deleting].map(([topicId, topicName]) => ({ topicId, topicName })),
  });
}

function decodeStatePartitions(bytes: Uint8Array): StatePartitions {
  const read = decodeVersioned(declared.ShareGroupStatePartitionMetadataValue, bytes, "read-last");
  return {
    initializing: union(new Map(), read.initializingTopics),
    initialized: union(new Map(), read.initializedTopics),
    deleting: new Map(read.deletingTopics.map(({ topicId, topicName }) => [topicId, topicName])),
  };
}
