/** Records of `__consumer_offsets` that hold a streams group (KIP-1071): key types 17, and 19 to 23. */
import { array, data, defaults, ignorable, int16, int32, int64, int8, nullable, string, struct, tagged, type Infer } from "../message.js";
import { endpoint, keyValue, taskIds, topicInfo } from "../messages/88-streams-group-heartbeat.js";

const ofGroup = { groupId: string() };
const ofMember = { groupId: string(), memberId: string() };

const heldTasks = struct({
  subtopologyId: string(),
  partitions: array(int32()),
  assignmentEpochs: tagged(0, nullable(array(int32()))), // the member epoch in which each task was assigned
});

export const StreamsGroupMetadataKey = data({ versions: [0, 0], flexibleSince: null }, ofGroup);
export const StreamsGroupMetadataValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  epoch: int32(),
  metadataHash: int64(), // a hash of the subscribed topics' metadata, to detect changes
  validatedTopologyEpoch: tagged(0, defaults(-1, int32())),
  lastAssignmentConfigs: tagged(1, nullable(array(keyValue))),
  // The state of Kafka's topology description plugin (KIP-1331). Kontiki never writes these fields.
  storedDescriptionTopologyEpoch: tagged(2, defaults(-1, int32())),
  failedDescriptionTopologyEpoch: tagged(3, defaults(-1, int32())),
});
export type StreamsGroupMetadataValue = Infer<typeof StreamsGroupMetadataValue>;

export const StreamsGroupMemberMetadataKey = data({ versions: [0, 0], flexibleSince: null }, ofMember);
export const StreamsGroupMemberMetadataValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  instanceId: nullable(string()),
  rackId: nullable(string()),
  clientId: string(),
  clientHost: string(),
  rebalanceTimeoutMs: defaults(-1, int32()),
  topologyEpoch: int32(),
  processId: string(),
  userEndpoint: defaults(null, nullable(endpoint)),
  clientTags: array(keyValue),
});
export type StreamsGroupMemberMetadataValue = Infer<typeof StreamsGroupMemberMetadataValue>;

export const StreamsGroupTargetAssignmentMetadataKey = data({ versions: [0, 0], flexibleSince: null }, ofGroup);
export const StreamsGroupTargetAssignmentMetadataValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  assignmentEpoch: int32(), // the group epoch of the target assignment
  assignmentTimestamp: ignorable(tagged(0, int64())), // wall-clock time in ms
});
export type StreamsGroupTargetAssignmentMetadataValue = Infer<typeof StreamsGroupTargetAssignmentMetadataValue>;

export const StreamsGroupTargetAssignmentMemberKey = data({ versions: [0, 0], flexibleSince: null }, ofMember);
export const StreamsGroupTargetAssignmentMemberValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  activeTasks: array(taskIds),
  standbyTasks: array(taskIds),
  warmupTasks: array(taskIds),
});
export type StreamsGroupTargetAssignmentMemberValue = Infer<typeof StreamsGroupTargetAssignmentMemberValue>;

export const StreamsGroupCurrentMemberAssignmentKey = data({ versions: [0, 0], flexibleSince: null }, ofMember);
export const StreamsGroupCurrentMemberAssignmentValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  memberEpoch: int32(),
  previousMemberEpoch: int32(),
  state: int8(),
  activeTasks: array(heldTasks),
  standbyTasks: array(heldTasks),
  warmupTasks: array(heldTasks),
  activeTasksPendingRevocation: array(heldTasks),
  standbyTasksPendingRevocation: array(heldTasks),
  warmupTasksPendingRevocation: array(heldTasks),
});
export type StreamsGroupCurrentMemberAssignmentValue = Infer<typeof StreamsGroupCurrentMemberAssignmentValue>;

export const StreamsGroupTopologyKey = data({ versions: [0, 0], flexibleSince: null }, ofGroup);
export const StreamsGroupTopologyValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  epoch: int32(),
  subtopologies: array(struct({
    subtopologyId: string(),
    sourceTopics: array(string()),
    sourceTopicRegex: array(string()),
    stateChangelogTopics: array(topicInfo),
    repartitionSinkTopics: array(string()),
    repartitionSourceTopics: array(topicInfo),
    copartitionGroups: array(struct({
      sourceTopics: array(int16()),
      sourceTopicRegex: array(int16()),
      repartitionSourceTopics: array(int16()),
    })),
  })),
});
export type StreamsGroupTopologyValue = Infer<typeof StreamsGroupTopologyValue>;
