/**
 * StreamsGroupDescribe, Kafka protocol key 89. Streams groups with their topologies and members (KIP-1071).
 *
 *   v1  topology descriptions (KIP-1331), the assignor's name (KIP-1357)
 */
import { array, bool, defaults, ignorable, int16, int32, int8, nullable, request, response, since, string, struct, type Infer } from "../message.js";
import { endpoint, keyValue, taskIds, taskOffset, topicInfo } from "./88-streams-group-heartbeat.js";

const assignment = struct({
  activeTasks: array(taskIds),
  standbyTasks: array(taskIds),
  warmupTasks: array(taskIds),
});

const topologyNode = struct({
  name: string(),
  nodeType: int8(),
  sourceTopics: array(string()),
  sinkTopic: defaults(null, nullable(string())),
  stores: array(string()),
  successors: array(string()),
});

export const StreamsGroupDescribeRequest = request({ key: 89, versions: [0, 1], flexibleSince: 0 }, {
  groupIds: array(string()),
  includeAuthorizedOperations: bool(),
  includeTopologyDescription: since(1, bool()),
});
export type StreamsGroupDescribeRequest = Infer<typeof StreamsGroupDescribeRequest>;

export const StreamsGroupDescribeResponse = response({ key: 89, versions: [0, 1], flexibleSince: 0 }, {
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
    topologyDescription: since(1, defaults(null, nullable(struct({
      subtopologies: array(struct({
        subtopologyId: string(),
        nodes: array(topologyNode),
      })),
      globalStores: array(struct({
        source: topologyNode,
        processor: topologyNode,
      })),
    })))),
    topologyDescriptionStatus: since(1, int8()), // 0: not requested, 1: not stored, 2: error, 3: available
    assignorName: ignorable(since(1, defaults(null, nullable(string())))),
  })),
});
export type StreamsGroupDescribeResponse = Infer<typeof StreamsGroupDescribeResponse>;
