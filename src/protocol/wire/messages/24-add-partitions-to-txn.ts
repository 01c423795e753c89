/**
 * AddPartitionsToTxn, Kafka protocol key 24. Adds partitions to a producer's transaction, or verifies that they are in
 * it.
 *
 *   v2  PRODUCER_FENCED
 *   v3  flexible
 *   v4  between brokers: several transactions, and verification only (KIP-890)
 *   v5  TRANSACTION_ABORTABLE (KIP-890)
 */
import { array, between, bool, ignorable, int16, int32, int64, request, response, since, string, struct, type Infer } from "../message.js";

const topics = array(struct({
  name: string(),
  partitions: array(int32()),
}));

export const AddPartitionsToTxnRequest = request({ key: 24, versions: [0, 5], flexibleSince: 3 }, {
  transactions: since(4, array(struct({
    transactionalId: string(),
    producerId: int64(),
    producerEpoch: int16(),
    verifyOnly: bool(),
    topics,
  }))),
  v3AndBelowTransactionalId: between(0, 3, string()),
  v3AndBelowProducerId: between(0, 3, int64()),
  v3AndBelowProducerEpoch: between(0, 3, int16()),
  v3AndBelowTopics: between(0, 3, topics),
});
export type AddPartitionsToTxnRequest = Infer<typeof AddPartitionsToTxnRequest>;

const topicResults = array(struct({
  name: string(),
  resultsByPartition: array(struct({
    partitionIndex: int32(),
    partitionErrorCode: int16(),
  })),
}));

export const AddPartitionsToTxnResponse = response({ key: 24, versions: [0, 5], flexibleSince: 3 }, {
  throttleTimeMs: int32(),
  errorCode: ignorable(since(4, int16())),
  resultsByTransaction: since(4, array(struct({
    transactionalId: string(),
    topicResults,
  }))),
  resultsByTopicV3AndBelow: between(0, 3, topicResults),
});
export type AddPartitionsToTxnResponse = Infer<typeof AddPartitionsToTxnResponse>;
