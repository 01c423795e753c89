/**
 * Records of `__transaction_state`, key type 0: the state of a transactional id. A value of version 1 needs
 * transaction.version 1 or above.
 */
import { array, data, defaults, int16, int32, int64, int8, nullable, since, string, struct, tagged, type Infer } from "../message.js";

export const TransactionLogKey = data({ versions: [0, 0], flexibleSince: null }, {
  transactionalId: string(),
});

export const TransactionLogValue = data({ versions: [0, 1], flexibleSince: 1 }, {
  producerId: int64(),
  // -1: none; clients older than KIP-890 may still use it.
  previousProducerId: since(1, tagged(0, defaults(-1n, int64()))),
  // The producer id for the next transaction if the epoch is exhausted; -1: none.
  nextProducerId: since(1, tagged(1, defaults(-1n, int64()))),
  producerEpoch: int16(),
  nextProducerEpoch: since(1, tagged(3, defaults(-1, int16()))),
  transactionTimeoutMs: int32(),
  // 0 empty, 1 ongoing, 2 prepare commit, 3 prepare abort, 4 complete commit, 5 complete abort, 6 dead, 7 prepare epoch
  // fence.
  transactionStatus: int8(),
  transactionPartitions: nullable(array(struct({ // null if the transaction has no partitions
    topic: string(),
    partitionIds: array(int32()),
  }))),
  transactionLastUpdateTimestampMs: int64(), // wall-clock time in ms
  transactionStartTimestampMs: int64(),
  clientTransactionVersion: since(1, tagged(2, int16())), // 2: the producer epoch is bumped after each transaction
});
export type TransactionLogValue = Infer<typeof TransactionLogValue>;
