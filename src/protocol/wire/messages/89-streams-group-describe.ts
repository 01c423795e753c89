/** StreamsGroupDescribe, Kafka protocol key 89. Streams groups with their topologies and members (KIP-1071). */
import { array, bool, defaults, int16, int32, nullable, request, response, string, struct, type Infer } from "../message.js";
import { endpoint, keyValue, taskIds, taskOffset, topicInfo } from "./88-streams-group-heartbeat.js";

const assignment = struct({
  activeTasks: array(taskIds),
  standbyTasks: array(taskIds),
  warmupTasks: array(taskIds),
});

export const StreamsGroupDescribeRequest = request({ key: 89, versions: [0, 0], flexibleSince: 0 }, {
  groupIds: array(string()),
  includeAuthorizedOperations: bool(),
});
export type StreamsGroupDescribeRequest = Infer<typeof StreamsGroupDescribeRequest>;

export const StreamsGroupDescribeResponse = response({ key: 89, versions: [0, 0], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  groups: array(struct({
    errorCode: int16(),
    errorMessage: defaults(null, nullable(string())),
    groupId: string(),
    groupState: string(),
    groupEpoch: int32(),
    assignmentEpoch: int32(),
    topology: defaults(null, nullable(struct({
      epoch: int32(),
      subtopologies: defaults(null, nullable(array(struct({
        subtopologyId: string(),
        sourceTopics: array(string()),
        repartitionSinkTopics: array(string()),
        stateChangelogTopics: array(topicInfo),
        repartitionSourceTopics: array(topicInfo),
      })))),
    }))),
    members: array(struct({
      memberId: string(),
      memberEpoch: int32(),
      instanceId: defaults(null, nullable(string())),
      rackId: defaults(null, nullable(string())),
      clientId: string(),
      clientHost: string(),
      topologyEpoch: int32(),
      processId: string(),
      userEndpoint: defaults(null, nullable(endpoint)),
      clientTags: array(keyValue),
      taskOffsets: array(taskOffset),
      taskEndOffsets: array(taskOffset),
      assignment,
      targetAssignment: assignment,
      isClassic: bool(),
    })),
    authorizedOperations: defaults(-2147483648, int32()),
  })),
});
export type StreamsGroupDescribeResponse = Infer<typeof StreamsGroupDescribeResponse>;
