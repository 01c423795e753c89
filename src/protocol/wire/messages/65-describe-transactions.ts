/**
 * DescribeTransactions, Kafka protocol key 65. The state of transactional ids (KIP-664).
 */
import { array, int16, int32, int64, request, response, string, struct, type Infer } from "../message.js";

export const DescribeTransactionsRequest = request({ key: 65, versions: [0, 0], flexibleSince: 0 }, {
  transactionalIds: array(string()),
});

export const DescribeTransactionsResponse = response({ key: 65, versions: [0, 0], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  transactionStates: array(struct({
    errorCode: int16(),
    transactionalId: string(),
    transactionState: string(),
    transactionTimeoutMs: int32(),
    transactionStartTimeMs: int64(),
    producerId: int64(),
    producerEpoch: int16(),
    topics: array(struct({
      topic: string(),
      partitions: array(int32()),
    })),
  })),
});
export type DescribeTransactionsResponse = Infer<typeof DescribeTransactionsResponse>;
