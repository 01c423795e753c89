/**
 * EndTxn, Kafka protocol key 26. Commits or aborts a transaction.
 *
 *   v1  throttling after the response
 *   v2  PRODUCER_FENCED
 *   v3  flexible
 *   v4  TRANSACTION_ABORTABLE (KIP-890)
 *   v5  the id and epoch for the next transaction (KIP-890)
 */
import { bool, defaults, ignorable, int16, int32, int64, request, response, since, string } from "../message.js";

export const EndTxnRequest = request({ key: 26, versions: [0, 5], flexibleSince: 3 }, {
  transactionalId: string(),
  producerId: int64(),
  producerEpoch: int16(),
  committed: bool(),
});

export const EndTxnResponse = response({ key: 26, versions: [0, 5], flexibleSince: 3 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  producerId: ignorable(since(5, defaults(-1n, int64()))),
  producerEpoch: ignorable(since(5, defaults(-1, int16()))),
});
