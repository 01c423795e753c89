/**
 * StreamsGroupHeartbeat, Kafka protocol key 88. A member uses it to join a streams group with its topology, keep its
 * session alive, report its tasks and leave (KIP-1071).
 *
 *   v1  task offsets, a 64-bit recovery lag, and requests for a topology description (KIP-1331)
 */
import { array, between, bool, defaults, ignorable, int16, int32, int64, int8, nullable, request, response, since, string, struct, uint16, type Infer } from "../message.js";

export const keyValue = struct({
  key: string(),
  value: string(),
});

export const topicInfo = struct({
  name: string(),
  partitions: int32(),
  replicationFactor: int16(),
  topicConfigs: array(keyValue),
});

export const endpoint = struct({
  host: string(),
  port: uint16(),
});

export const taskOffset = struct({
  subtopologyId: string(),
  partition: int32(),
  offset: int64(),
});

export const taskIds = struct({
  subtopologyId: string(),
  partitions: array(int32()),
});

const topicPartition = struct({
  topic: string(),
  partitions: array(int32()),
});

export const StreamsGroupHeartbeatRequest = request({ key: 88, versions: [0, 1], flexibleSince: 0 }, {
  groupId: string(),
  memberId: string(),
  memberEpoch: int32(),
  endpointInformationEpoch: int32(),
  instanceId: defaults(null, nullable(string())),
  rackId: defaults(null, nullable(string())),
  rebalanceTimeoutMs: defaults(-1, int32()),
  topology: defaults(null, nullable(struct({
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
  }))),
  activeTasks: defaults(null, nullable(array(taskIds))),
  standbyTasks: defaults(null, nullable(array(taskIds))),
  warmupTasks: defaults(null, nullable(array(taskIds))),
  processId: defaults(null, nullable(string())),
  userEndpoint: defaults(null, nullable(endpoint)),
  clientTags: defaults(null, nullable(array(keyValue))),
  taskOffsets: defaults(null, nullable(array(taskOffset))),
  taskEndOffsets: defaults(null, nullable(array(taskOffset))),
  shutdownApplication: bool(),
});
export type StreamsGroupHeartbeatRequest = Infer<typeof StreamsGroupHeartbeatRequest>;

export const StreamsGroupHeartbeatResponse = response({ key: 88, versions: [0, 1], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  memberId: string(),
  memberEpoch: int32(),
  heartbeatIntervalMs: int32(),
  acceptableRecoveryLagLegacy: between(0, 0, int32()),
  taskOffsetIntervalMs: int32(),
  acceptableRecoveryLag: ignorable(since(1, defaults(-1n, int64()))), // -1: not supported
  status: nullable(array(struct({
    statusCode: int8(),
    statusDetail: string(),
  }))),
  activeTasks: defaults(null, nullable(array(taskIds))),
  standbyTasks: defaults(null, nullable(array(taskIds))),
  warmupTasks: defaults(null, nullable(array(taskIds))),
  topologyDescriptionRequired: since(1, bool()),
  endpointInformationEpoch: int32(),
  partitionsByUserEndpoint: defaults(null, nullable(array(struct({
    userEndpoint: endpoint,
    activePartitions: array(topicPartition),
    standbyPartitions: array(topicPartition),
  })))),
});
export type StreamsGroupHeartbeatResponse = Infer<typeof StreamsGroupHeartbeatResponse>;
