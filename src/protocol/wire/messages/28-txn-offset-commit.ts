/**
 * TxnOffsetCommit, Kafka protocol key 28. Commits a group's offsets as part of a transaction.
 *
 *   v1  throttling after the response
 *   v2  leader epochs (KIP-320)
 *   v3  flexible; the member that commits (KIP-447)
 *   v4  TRANSACTION_ABORTABLE (KIP-890)
 *   v5  adds the group to the transaction implicitly (KIP-890)
 *   v6  topics by id (KIP-1319)
 */
import { array, between, defaults, ignorable, int16, int32, int64, nullable, request, response, since, string, struct, uuid, type Infer } from "../message.js";

export const TxnOffsetCommitRequest = request({ key: 28, versions: [0, 6], flexibleSince: 3 }, {
  transactionalId: string(),
  groupId: string(),
  producerId: int64(),
  producerEpoch: int16(),
  generationIdOrMemberEpoch: since(3, defaults(-1, int32())),
  memberId: since(3, string()),
  groupInstanceId: since(3, defaults(null, nullable(string()))),
  topics: array(struct({
    name: ignorable(between(0, 5, string())),
    topicId: ignorable(since(6, uuid())),
    partitions: array(struct({
      partitionIndex: int32(),
      committedOffset: int64(),
      committedLeaderEpoch: ignorable(since(2, defaults(-1, int32()))),
      committedMetadata: nullable(string()),
    })),
  })),
});
export type TxnOffsetCommitRequest = Infer<typeof TxnOffsetCommitRequest>;

export const TxnOffsetCommitResponse = response({ key: 28, versions: [0, 6], flexibleSince: 3 }, {
  throttleTimeMs: int32(),
  topics: array(struct({
    name: ignorable(between(0, 5, string())),
    topicId: ignorable(since(6, uuid())),
    partitions: array(struct({
      partitionIndex: int32(),
      errorCode: int16(),
    })),
  })),
});
