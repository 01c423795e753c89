/**
 * ShareGroupDescribe, Kafka protocol key 77. Share groups with their members (KIP-932).
 *
 *   v1  the first stable version
 */
import { array, bool, defaults, int16, int32, nullable, request, response, string, struct, uuid, type Infer } from "../message.js";

export const ShareGroupDescribeRequest = request({ key: 77, versions: [1, 1], flexibleSince: 0 }, {
  groupIds: array(string()),
  includeAuthorizedOperations: bool(),
});
export type ShareGroupDescribeRequest = Infer<typeof ShareGroupDescribeRequest>;

export const ShareGroupDescribeResponse = response({ key: 77, versions: [1, 1], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  groups: array(struct({
    errorCode: int16(),
    errorMessage: defaults(null, nullable(string())),
    groupId: string(),
    groupState: string(),
    groupEpoch: int32(),
    assignmentEpoch: int32(),
    assignorName: string(),
    members: array(struct({
      memberId: string(),
      rackId: defaults(null, nullable(string())),
      memberEpoch: int32(),
      clientId: string(),
      clientHost: string(),
      subscribedTopicNames: array(string()),
      assignment: struct({
        topicPartitions: array(struct({
          topicId: uuid(),
          topicName: string(),
          partitions: array(int32()),
        })),
      }),
    })),
    authorizedOperations: defaults(-2147483648, int32()),
  })),
});
export type ShareGroupDescribeResponse = Infer<typeof ShareGroupDescribeResponse>;
