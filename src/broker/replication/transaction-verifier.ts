/**
 * Lets a partition's leader ask the transaction coordinator, on any broker, whether a producer's transaction may begin
 * in the partition (KIP-890).
 */
import type { ErrorName } from "../../protocol/wire/errors.js";

export interface TransactionalProducer {
  readonly transactionalId: string;
  readonly producerId: bigint;
  readonly producerEpoch: number;
}

export interface TransactionVerifier {
  /**
   * Checks that the partition is in the producer's open transaction. With `add`, the partition is added first.
   * Verifications in the same tick may share a request. The producer's connection is blocked meanwhile, so the call
   * times out with COORDINATOR_NOT_AVAILABLE.
   * @returns NONE or an error code; TRANSACTION_ABORTABLE if the partition is not in the transaction
   */
  verify(
    producer: TransactionalProducer,
    partition: { readonly topic: string; readonly partition: number },
    options: { readonly add: boolean },
  ): Promise<ErrorName>;
}
