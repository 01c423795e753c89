/**
 * ConsumerGroupDescribe, Kafka protocol key 69. Groups of the consumer protocol with their members (KIP-848).
 *
 *   v1  the protocol of each member (KIP-1099)
 */
import { array, bool, defaults, ignorable, int16, int32, int8, nullable, request, response, since, string, struct, uuid } from "../message.js";

export const ConsumerGroupDescribeRequest = request({ key: 69, versions: [0, 1], flexibleSince: 0 }, {
  groupIds: array(string()),
  includeAuthorizedOperations: bool(),
});

const assignment = struct({
  topicPartitions: array(struct({
    topicId: uuid(),
    topicName: string(),
    partitions: array(int32()),
  })),
});

export const ConsumerGroupDescribeResponse = response({ key: 69, versions: [0, 1], flexibleSince: 0 }, {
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
      instanceId: defaults(null, nullable(string())),
      rackId: defaults(null, nullable(string())),
      memberEpoch: int32(),
      clientId: string(),
      clientHost: string(),
      subscribedTopicNames: array(string()),
      subscribedTopicRegex: defaults(null, nullable(string())),
      assignment,
      targetAssignment: assignment,
      memberType: ignorable(since(1, defaults(-1, int8()))),
    })),
    authorizedOperations: defaults(-2147483648, int32()),
  })),
});
