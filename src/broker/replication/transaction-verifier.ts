/** Lets a partition's leader ask the transaction coordinator, on any broker, whether a producer's transaction may begin in the partition (KIP-890). */
import type { ErrorName } from "../../protocol/wire/errors.js";

export interface TransactionalProducer {
  readonly transactionalId: string;
  readonly producerId: bigint;
  readonly producerEpoch: number;
}

export interface TransactionVerifier {
  /**
   * Is the partition in the producer's open transaction? With `add` it is added first. Partitions that are verified in one turn may share a request.
   * The producer's connection waits meanwhile, so this settles in bounded time: with COORDINATOR_NOT_AVAILABLE if there is no response.
   * @returns NONE, or why the producer may not write there; TRANSACTION_ABORTABLE where the partition is not in its transaction
   */
  verify(
    producer: TransactionalProducer,
    partition: { readonly topic: string; readonly partition: number },
    options: { readonly add: boolean },
  ): Promise<ErrorName>;
}
