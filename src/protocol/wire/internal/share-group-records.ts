/**
 * Records of `__consumer_offsets` that hold a share group (KIP-932): key types 10 to 15. Its progress is in
 * share-state-records.ts.
 */
import { array, data, ignorable, int32, int64, int8, nullable, string, struct, tagged, uuid, type Infer } from "../message.js";

const ofGroup = { groupId: string() };
const ofMember = { groupId: string(), memberId: string() };

const topicPartitions = struct({ topicId: uuid(), partitions: array(int32()) });
const namedPartitions = struct({ topicId: uuid(), topicName: string(), partitions: array(int32()) });

export const ShareGroupMetadataKey = data({ versions: [0, 0], flexibleSince: null }, ofGroup);
export const ShareGroupMetadataValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  epoch: int32(),
  metadataHash: int64(), // a hash of the subscribed topics' metadata, to detect changes
});
export type ShareGroupMetadataValue = Infer<typeof ShareGroupMetadataValue>;

export const ShareGroupMemberMetadataKey = data({ versions: [0, 0], flexibleSince: null }, ofMember);
export const ShareGroupMemberMetadataValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  rackId: nullable(string()),
  clientId: string(),
  clientHost: string(),
  subscribedTopicNames: array(string()),
});
export type ShareGroupMemberMetadataValue = Infer<typeof ShareGroupMemberMetadataValue>;

export const ShareGroupTargetAssignmentMetadataKey = data({ versions: [0, 0], flexibleSince: null }, ofGroup);
export const ShareGroupTargetAssignmentMetadataValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  assignmentEpoch: int32(), // the group epoch of the target assignment
  assignmentTimestamp: ignorable(tagged(0, int64())), // wall-clock time in ms
});
export type ShareGroupTargetAssignmentMetadataValue = Infer<typeof ShareGroupTargetAssignmentMetadataValue>;

export const ShareGroupTargetAssignmentMemberKey = data({ versions: [0, 0], flexibleSince: null }, ofMember);
export const ShareGroupTargetAssignmentMemberValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  topicPartitions: array(topicPartitions),
});
export type ShareGroupTargetAssignmentMemberValue = Infer<typeof ShareGroupTargetAssignmentMemberValue>;

export const ShareGroupCurrentMemberAssignmentKey = data({ versions: [0, 0], flexibleSince: null }, ofMember);
export const ShareGroupCurrentMemberAssignmentValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  memberEpoch: int32(),
  previousMemberEpoch: int32(),
  state: int8(),
  assignedPartitions: array(topicPartitions),
});
export type ShareGroupCurrentMemberAssignmentValue = Infer<typeof ShareGroupCurrentMemberAssignmentValue>;

export const ShareGroupStatePartitionMetadataKey = data({ versions: [0, 0], flexibleSince: null }, ofGroup);
export const ShareGroupStatePartitionMetadataValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  initializingTopics: array(namedPartitions),
  initializedTopics: array(namedPartitions),
  deletingTopics: array(struct({
    topicId: uuid(),
    topicName: string(),
  })),
});
export type ShareGroupStatePartitionMetadataValue = Infer<typeof ShareGroupStatePartitionMetadataValue>;
