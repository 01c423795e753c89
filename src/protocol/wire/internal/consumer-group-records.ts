/**
 * The `__consumer_offsets` records of a KIP-848 consumer group: key types 3 to 8, and 16. There is one record of types
 * 3 and 6 per group, of types 5, 7 and 8 per member, and of type 16 per regular expression. Kafka before 4.1 also wrote
 * type 4, which is deleted with a tombstone.
 */
import { array, bytes, data, defaults, ignorable, int32, int64, int8, nullable, string, struct, tagged, uuid, type Infer } from "../message.js";

const ofGroup = { groupId: string() };
const ofMember = { groupId: string(), memberId: string() };

export const ConsumerGroupMetadataKey = data({ versions: [0, 0], flexibleSince: null }, ofGroup);
export const ConsumerGroupMetadataValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  epoch: int32(),
  metadataHash: tagged(0, int64()), // a hash of the subscribed topics' metadata, to detect changes
});

// Kafka before 4.1 wrote these records. Their values are ignored.
export const ConsumerGroupPartitionMetadataKey = data({ versions: [0, 0], flexibleSince: null }, ofGroup);

export const ConsumerGroupMemberMetadataKey = data({ versions: [0, 0], flexibleSince: null }, ofMember);
export const ConsumerGroupMemberMetadataValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  instanceId: nullable(string()),
  rackId: nullable(string()),
  clientId: string(),
  clientHost: string(),
  subscribedTopicNames: array(string()),
  subscribedTopicRegex: nullable(string()),
  rebalanceTimeoutMs: defaults(-1, int32()),
  serverAssignor: nullable(string()),
  classicMemberMetadata: tagged(0, nullable(struct({ // for classic protocol members; others get an explicit null
    sessionTimeoutMs: int32(),
    supportedProtocols: array(struct({
      name: string(),
      metadata: bytes(),
    })),
  }))),
});

export const ConsumerGroupTargetAssignmentMetadataKey = data({ versions: [0, 0], flexibleSince: null }, ofGroup);
export const ConsumerGroupTargetAssignmentMetadataValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  assignmentEpoch: int32(), // the group epoch of the target assignment
  assignmentTimestamp: ignorable(tagged(0, int64())), // wall-clock time in ms
});

export const ConsumerGroupTargetAssignmentMemberKey = data({ versions: [0, 0], flexibleSince: null }, ofMember);
export const ConsumerGroupTargetAssignmentMemberValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  topicPartitions: array(struct({
    topicId: uuid(),
    partitions: array(int32()),
  })),
});

const held = array(struct({
  topicId: uuid(),
  partitions: array(int32()),
  // The member epoch in which each partition was assigned (KIP-1251); absent before Kafka 4.3.
  assignmentEpochs: tagged(0, nullable(array(int32()))),
}));

export const ConsumerGroupCurrentMemberAssignmentKey = data({ versions: [0, 0], flexibleSince: null }, ofMember);
export const ConsumerGroupCurrentMemberAssignmentValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  memberEpoch: int32(), // -2: a static member that has left temporarily
  previousMemberEpoch: int32(),
  state: int8(), // 0 stable, 1 unrevoked partitions, 2 unreleased partitions, 127 unknown
  assignedPartitions: held,
  partitionsPendingRevocation: held,
});
export type ConsumerGroupCurrentMemberAssignmentValue = Infer<typeof ConsumerGroupCurrentMemberAssignmentValue>;

export const ConsumerGroupRegularExpressionKey = data({ versions: [0, 0], flexibleSince: null }, {
  groupId: string(),
  regularExpression: string(),
});
export const ConsumerGroupRegularExpressionValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  topics: array(string()), // the topics that matched
  version: int64(), // the metadata version at which the expression was evaluated
  timestamp: int64(), // wall-clock time in ms
});
