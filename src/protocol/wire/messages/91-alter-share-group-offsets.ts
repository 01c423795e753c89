/** AlterShareGroupOffsets, Kafka protocol key 91. Sets start offsets of a share group that has no members (KIP-932). */
import { array, defaults, int16, int32, int64, nullable, request, response, string, struct, uuid, type Infer } from "../message.js";

export const AlterShareGroupOffsetsRequest = request({ key: 91, versions: [0, 0], flexibleSince: 0 }, {
  groupId: string(),
  topics: array(struct({
    topicName: string(),
    partitions: array(struct({
      partitionIndex: int32(),
      startOffset: int64(),
    })),
  })),
});
export type AlterShareGroupOffsetsRequest = Infer<typeof AlterShareGroupOffsetsRequest>;

export const AlterShareGroupOffsetsResponse = response({ key: 91, versions: [0, 0], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  responses: array(struct({
    topicName: string(),
    topicId: uuid(),
    partitions: array(struct({
      partitionIndex: int32(),
      errorCode: int16(),
      errorMessage: defaults(null, nullable(string())),
    })),
  })),
});
export type AlterShareGroupOffsetsResponse = Infer<typeof AlterShareGroupOffsetsResponse>;
