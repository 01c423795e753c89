/** DescribeTransactions and ListTransactions (KIP-664). */
import type { TransactionDescription, TransactionFilter } from "./coordinator.js";
import { eachPartition, isEnding, isOpen, type Transaction } from "./transaction.js";

export function describeTransaction(transaction: Transaction): TransactionDescription {
  const { status, timeoutMs, startedMs, producerId, producerEpoch, partitions } = transaction;
  return { state: status, timeoutMs, startedMs, producerId, producerEpoch, partitions: [...eachPartition(partitions)] };
}

/** An empty filter matches everything. */
export function matches(
  transaction: Transaction,
  { states, longerThanMs }: TransactionFilter,
  producerIds: ReadonlySet<bigint>,
  wallMs: number,
): boolean {
  const { status, producerId, startedMs } = transaction;
  if (states.length > 0 && !states.includes(status)) return false;
  if (producerIds.size > 0 && !producerIds.has(producerId)) return false;
  return longerThanMs < 0 || ((isOpen(transaction) || isEnding(transaction)) && wallMs - startedMs > longerThanMs);
}
