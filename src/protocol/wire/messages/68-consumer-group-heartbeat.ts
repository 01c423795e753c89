/**
 * ConsumerGroupHeartbeat, Kafka protocol key 68. A member uses it to join a consumer group, keep its session alive,
 * acknowledge assignments and leave (KIP-848).
 *
 *   v1  subscription by regular expression; the client generates its member id (KIP-1082)
 */
import { array, defaults, int16, int32, nullable, request, response, since, string, struct, uuid, type Infer } from "../message.js";

const topicPartitions = array(struct({
  topicId: uuid(),
  partitions: array(int32()),
}));

export const ConsumerGroupHeartbeatRequest = request({ key: 68, versions: [0, 1], flexibleSince: 0 }, {
  groupId: string(),
  memberId: string(),
  memberEpoch: int32(),
  instanceId: defaults(null, nullable(string())),
  rackId: defaults(null, nullable(string())),
  rebalanceTimeoutMs: defaults(-1, int32()),
  subscribedTopicNames: defaults(null, nullable(array(string()))),
  subscribedTopicRegex: since(1, defaults(null, nullable(string()))),
  serverAssignor: defaults(null, nullable(string())),
  topicPartitions: defaults(null, nullable(topicPartitions)),
});
export type ConsumerGroupHeartbeatRequest = Infer<typeof ConsumerGroupHeartbeatRequest>;

export const ConsumerGroupHeartbeatResponse = response({ key: 68, versions: [0, 1], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  memberId: defaults(null, nullable(string())),
  memberEpoch: int32(),
  heartbeatIntervalMs: int32(),
  assignment: defaults(null, nullable(struct({ topicPartitions }))),
});
export type ConsumerGroupHeartbeatResponse = Infer<typeof ConsumerGroupHeartbeatResponse>;
