/**
 * AddOffsetsToTxn, Kafka protocol key 25. Adds a group's offsets to a producer's transaction.
 *
 *   v1  throttling after the response
 *   v2  PRODUCER_FENCED
 *   v3  flexible
 *   v4  TRANSACTION_ABORTABLE (KIP-890)
 */
import { int16, int32, int64, request, response, string, type Infer } from "../message.js";

export const AddOffsetsToTxnRequest = request({ key: 25, versions: [0, 4], flexibleSince: 3 }, {
  transactionalId: string(),
  producerId: int64(),
  producerEpoch: int16(),
  groupId: string(),
});
export type AddOffsetsToTxnRequest = Infer<typeof AddOffsetsToTxnRequest>;

export const AddOffsetsToTxnResponse = response({ key: 25, versions: [0, 4], flexibleSince: 3 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
});
