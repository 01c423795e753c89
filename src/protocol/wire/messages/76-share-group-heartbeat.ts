/**
 * ShareGroupHeartbeat, Kafka protocol key 76. A member uses it to join a share group, keep its session alive and leave
 * (KIP-932).
 *
 *   v1  the first stable version
 */
import { array, defaults, int16, int32, nullable, request, response, string, struct, uuid, type Infer } from "../message.js";

export const ShareGroupHeartbeatRequest = request({ key: 76, versions: [1, 1], flexibleSince: 0 }, {
  groupId: string(),
  memberId: string(),
  memberEpoch: int32(),
  rackId: defaults(null, nullable(string())),
  subscribedTopicNames: defaults(null, nullable(array(string()))), // null: unchanged
});
export type ShareGroupHeartbeatRequest = Infer<typeof ShareGroupHeartbeatRequest>;

export const ShareGroupHeartbeatResponse = response({ key: 76, versions: [1, 1], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  memberId: defaults(null, nullable(string())),
  memberEpoch: int32(),
  heartbeatIntervalMs: int32(),
  assignment: defaults(null, nullable(struct({ // null: unchanged
    topicPartitions: array(struct({
      topicId: uuid(),
      partitions: array(int32()),
    })),
  }))),
});
export type ShareGroupHeartbeatResponse = Infer<typeof ShareGroupHeartbeatResponse>;
