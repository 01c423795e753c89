/** Changes of a consumer group as records of `__consumer_offsets`, byte for byte as Kafka 4.3 writes them. */
import { unreachable } from "../../../platform/base/assert.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import * as declared from "../../../protocol/wire/internal/consumer-group-records.js";
import {
  CONSUMER_GROUP_KEYS as KEYS,
  decodeKey,
  decodeVersioned,
  encodeKey,
  encodeVersioned,
} from "../../../protocol/wire/internal/version-prefix.js";
import type { CoordinatorRecord } from "../../shards/coordinator-shard.js";
import type { Change } from "./replayable-state-changes.js";
import {
  subscription,
  type ClassicSide,
  type ConsumerGroup,
  type MemberState,
  type Profile,
  type CurrentAssignment,
} from "./group.js";
import { heldTopic, listed, partitionsOf, type Held, type HeldTopic, type Partitions } from "./partition-sets.js";
import { ownCopy } from "../sized-map.js";

const VERSION = 0;
const STATES: readonly MemberState[] = ["stable", "unrevoked", "unreleased"];
const UNKNOWN_STATE = 127;

export function recordOf(groupId: string, change: Change): CoordinatorRecord {
  switch (change.of) {
    case "group":
      return {
        key: encodeKey(declared.ConsumerGroupMetadataKey, KEYS.group, { groupId }),
        value:
          change.value &&
          encodeVersioned(declared.ConsumerGroupMetadataValue, VERSION, {
            epoch: change.value.epoch,
            metadataHash: change.value.topicsHash,
          }),
      };
    case "partition-metadata":
      return {
        key: encodeKey(declared.ConsumerGroupPartitionMetadataKey, KEYS.partitionMetadata, { groupId }),
        value: null,
      };
    case "profile":
      return {
        key: encodeKey(declared.ConsumerGroupMemberMetadataKey, KEYS.member, { groupId, memberId: change.id }),
        value: change.value && encodeProfile(change.value),
      };
    case "target-epoch":
      return {
        key: encodeKey(declared.ConsumerGroupTargetAssignmentMetadataKey, KEYS.targetEpoch, { groupId }),
        value:
          change.value &&
          encodeVersioned(declared.ConsumerGroupTargetAssignmentMetadataValue, VERSION, {
            assignmentEpoch: change.value.epoch,
            assignmentTimestamp: BigInt(change.value.atMs),
          }),
      };
    case "target":
      return {
        key: encodeKey(declared.ConsumerGroupTargetAssignmentMemberKey, KEYS.target, { groupId, memberId: change.id }),
        value:
          change.value &&
          encodeVersioned(declared.ConsumerGroupTargetAssignmentMemberValue, VERSION, {
            topicPartitions: listed(change.value),
          }),
      };
    case "current":
      return {
        key: encodeKey(declared.ConsumerGroupCurrentMemberAssignmentKey, KEYS.current, {
          groupId,
          memberId: change.id,
        }),
        value: change.value && encodeCurrentAssignment(change.value),
      };
    case "pattern":
      return {
        key: encodeKey(declared.ConsumerGroupRegularExpressionKey, KEYS.regularExpression, {
          groupId,
          regularExpression: change.id,
        }),
        value:
          change.value &&
          encodeVersioned(declared.ConsumerGroupRegularExpressionValue, VERSION, {
            topics: [...change.value.topics],
            timestamp: BigInt(change.value.atMs),
          }),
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
      const { groupId } = decodeKey(declared.ConsumerGroupMetadataKey, key);
      const read = value && decodeVersioned(declared.ConsumerGroupMetadataValue, value, "read-last");
      return {
        group: groupId,
        change: { of: "group", value: read && { epoch: read.epoch, topicsHash: read.metadataHash } },
      };
    }
    case KEYS.partitionMetadata: {
      const { groupId } = decodeKey(declared.ConsumerGroupPartitionMetadataKey, key);
      return { group: groupId, change: { of: "partition-metadata", value: null } };
    }
    case KEYS.member: {
      const { groupId, memberId: id } = decodeKey(declared.ConsumerGroupMemberMetadataKey, key);
      return { group: groupId, change: { of: "profile", id, value: value && decodeProfile(value) } };
    }
    case KEYS.targetEpoch: {
      const { groupId } = decodeKey(declared.ConsumerGroupTargetAssignmentMetadataKey, key);
      const read = value && decodeVersioned(declared.ConsumerGroupTargetAssignmentMetadataValue, value, "read-last");
      const target = read && { epoch: read.assignmentEpoch, atMs: Number(read.assignmentTimestamp) };
      return { group: groupId, change: { of: "target-epoch", value: target } };
    }
    case KEYS.target: {
      const { groupId, memberId: id } = decodeKey(declared.ConsumerGroupTargetAssignmentMemberKey, key);
      return { group: groupId, change: { of: "target", id, value: value && decodeTarget(value) } };
    }
    case KEYS.current: {
      const { groupId, memberId: id } = decodeKey(declared.ConsumerGroupCurrentMemberAssignmentKey, key);
      return { group: groupId, change: { of: "current", id, value: value && decodeCurrentAssignment(value) } };
    }
    case KEYS.regularExpression: {
      const { groupId, regularExpression: id } = decodeKey(declared.ConsumerGroupRegularExpressionKey, key);
      const read = value && decodeVersioned(declared.ConsumerGroupRegularExpressionValue, value, "read-last");
      const found = read && { topics: new Set(read.topics), atMs: Number(read.timestamp) };
      return { group: groupId, change: { of: "pattern", id, value: found } };
    }
    default:
      return null;
  }
}

/** The changes that delete a group. */
export function removalOf(group: ConsumerGroup): readonly Change[] {
  const ids = [...group.members.keys()];
  return [
    ...ids.map((id): Change => ({ of: "current", id, value: null })),
    ...ids.map((id): Change => ({ of: "target", id, value: null })),
    { of: "target-epoch", value: null },
    ...ids.map((id): Change => ({ of: "profile", id, value: null })),
    ...[...group.patterns.keys()].map((id): Change => ({ of: "pattern", id, value: null })),
    { of: "group", value: null },
  ];
}

function encodeProfile(profile: Profile): Uint8Array {
  const { subscription: wanted, classic } = profile;
  return encodeVersioned(declared.ConsumerGroupMemberMetadataValue, VERSION, {
    instanceId: profile.instanceId,
    rackId: profile.rackId,
    clientId: profile.clientId,
    clientHost: profile.clientHost,
    subscribedTopicNames: [...wanted.names],
    subscribedTopicRegex: wanted.pattern,
    rebalanceTimeoutMs: profile.rebalanceTimeoutMs,
    serverAssignor: profile.assignor,
    classicMemberMetadata: classic && {
      sessionTimeoutMs: classic.sessionTimeoutMs,
      supportedProtocols: classic.protocols,
    },
  });
}

function decodeProfile(bytes: Uint8Array): Profile {
  const read = decodeVersioned(declared.ConsumerGroupMemberMetadataValue, bytes, "read-last");
  const side = read.classicMemberMetadata;
  const classic: ClassicSide | null =
    side === null || side.supportedProtocols.length === 0
      ? null
      : {
          sessionTimeoutMs: side.sessionTimeoutMs,
          protocols: side.supportedProtocols.map(({ name, metadata }) => ({ name, metadata: ownCopy(metadata) })),
        };
  return {
    instanceId: read.instanceId,
    rackId: read.rackId,
    clientId: read.clientId,
    clientHost: read.clientHost,
    subscription: subscription(read.subscribedTopicNames, read.subscribedTopicRegex ?? ""),
    rebalanceTimeoutMs: read.rebalanceTimeoutMs,
    assignor: read.serverAssignor,
    classic,
  };
}

function decodeTarget(bytes: Uint8Array): Partitions {
  return partitionsOf(
    decodeVersioned(declared.ConsumerGroupTargetAssignmentMemberValue, bytes, "read-last").topicPartitions,
  );
}

function encodeCurrentAssignment({ epoch, previousEpoch, state, assigned, revoking }: CurrentAssignment): Uint8Array {
  return encodeVersioned(declared.ConsumerGroupCurrentMemberAssignmentValue, VERSION, {
    memberEpoch: epoch,
    previousMemberEpoch: previousEpoch,
    state: state === "unknown" ? UNKNOWN_STATE : STATES.indexOf(state),
    assignedPartitions: encodeHeld(assigned),
    partitionsPendingRevocation: encodeHeld(revoking),
  });
}

function decodeCurrentAssignment(bytes: Uint8Array): CurrentAssignment {
  const read = decodeVersioned(declared.ConsumerGroupCurrentMemberAssignmentValue, bytes, "read-last");
  return {
    epoch: read.memberEpoch,
    previousEpoch: read.previousMemberEpoch,
    state: STATES[read.state] ?? "unknown",
    assigned: decodeHeld(read.assignedPartitions, read.memberEpoch),
    revoking: decodeHeld(read.partitionsPendingRevocation, read.memberEpoch),
  };
}

function encodeHeld(held: Held) {
  return [...held].map(([topicId, { partitions, epochs }]) => ({ topicId, partitions, assignmentEpochs: epochs }));
}

/** Records of Kafka before 4.3 have no assignment epochs: the member's epoch is the latest possible one. */
function decodeHeld(
  topics: declared.ConsumerGroupCurrentMemberAssignmentValue["assignedPartitions"],
  memberEpoch: number,
): Held {
  const held = new Map<Uuid, HeldTopic>();
  for (const { topicId, partitions, assignmentEpochs } of topics) {
    const epochs = partitions.map((partition, i) => [partition, assignmentEpochs?.[i] ?? memberEpoch] as const);
    if (epochs.length > 0) held.set(topicId, heldTopic(epochs));
  }
  return held;
}
