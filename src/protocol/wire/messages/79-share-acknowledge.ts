/**
 * ShareAcknowledge, Kafka protocol key 79. A member of a share group acknowledges records without fetching (KIP-932).
 *
 *   v1  the first stable version
 *   v2  renewed locks (KIP-1222)
 */
import { array, bool, defaults, ignorable, int16, int32, nullable, request, response, since, string, struct, uuid, type Infer } from "../message.js";
import { acknowledgementBatch, leaderIdAndEpoch, nodeEndpoint } from "./78-share-fetch.js";

export const ShareAcknowledgeRequest = request({ key: 79, versions: [1, 2], flexibleSince: 0 }, {
  groupId: defaults(null, nullable(string())),
  memberId: nullable(string()),
  shareSessionEpoch: int32(), // -1 closes the session
  isRenewAck: since(2, bool()),
  topics: array(struct({
    topicId: uuid(),
    partitions: array(struct({
      partitionIndex: int32(),
      acknowledgementBatches: array(acknowledgementBatch),
    })),
  })),
});
export type ShareAcknowledgeRequest = Infer<typeof ShareAcknowledgeRequest>;

export const ShareAcknowledgeResponse = response({ key: 79, versions: [1, 2], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  acquisitionLockTimeoutMs: ignorable(since(2, int32())),
  responses: array(struct({
    topicId: uuid(),
    partitions: array(struct({
      partitionIndex: int32(),
      errorCode: int16(),
      errorMessage: defaults(null, nullable(string())),
      currentLeader: leaderIdAndEpoch,
    })),
  })),
  nodeEndpoints: array(nodeEndpoint),
});
export type ShareAcknowledgeResponse = Infer<typeof ShareAcknowledgeResponse>;
