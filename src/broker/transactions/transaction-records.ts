/**
 * The records of `__transaction_state`, as Kafka 4.3 writes them: each has the whole state of one transactional id. In
 * the state `Empty` the partitions are null.
 */
import { TransactionLogKey, TransactionLogValue } from "../../protocol/wire/internal/transaction-log.js";
import { encodeKey, encodeVersioned, TRANSACTION_LOG_KEY } from "../../protocol/wire/internal/version-prefix.js";
import { ProtocolError, Reader } from "../../protocol/wire/message.js";
import type { CoordinatorRecord, StoredRecord } from "../shards/coordinator-shard.js";
import { STATUS_NAMES, type Partitions, type Transaction } from "./transaction.js";

/** In Kafka this needs transaction.version 1. */
const VALUE_VERSION = 1;
/** `transaction.version` of a client whose epoch is bumped with each transaction; 0 for others. */
const EPOCH_RISES = 2;

export interface TransactionRecord {
  readonly transactionalId: string;
  /** Null: the id has expired. */
  readonly transaction: Transaction | null;
}

export function transactionRecord(transactionalId: string, transaction: Transaction | null): CoordinatorRecord {
  const key = encodeKey(TransactionLogKey, TRANSACTION_LOG_KEY, { transactionalId });
  if (transaction === null) return { key, value: null };
  const { status, partitions } = transaction;
  const value = encodeVersioned(TransactionLogValue, VALUE_VERSION, {
    producerId: transaction.producerId,
    previousProducerId: transaction.previousProducerId,
    nextProducerId: transaction.nextProducerId,
    producerEpoch: transaction.producerEpoch,
    transactionTimeoutMs: transaction.timeoutMs,
    transactionStatus: STATUS_NAMES.indexOf(status),
    transactionPartitions:
      status === "Empty" ? null : [...partitions].map(([topic, some]) => ({ topic, partitionIds: [...some] })),
    transactionLastUpdateTimestampMs: BigInt(transaction.changedMs),
    transactionStartTimestampMs: BigInt(transaction.startedMs),
    clientTransactionVersion: transaction.epochRises ? EPOCH_RISES : 0,
  });
  return { key, value };
}

/**
 * Parses the record in place, since a coordinator loads millions.
 * @throws ProtocolError on bytes that are not such a record
 */
export function decodeTransactionRecord({
  bytes,
  keyAt,
  keyBytes,
  valueAt,
  valueBytes,
}: StoredRecord): TransactionRecord {
  const reader = new Reader(bytes);
  reader.position = keyAt;
  const type = reader.int16();
  if (type !== TRANSACTION_LOG_KEY) throw new ProtocolError(`unexpected record type ${type}`);
  const { transactionalId } = TransactionLogKey.read(reader, 0);
  if (reader.position > keyAt + keyBytes) throw new ProtocolError("truncated key");
  if (valueBytes < 0) return { transactionalId, transaction: null };
  reader.position = valueAt;
  const version = reader.int16();
  if (!TransactionLogValue.speaks(version)) throw new ProtocolError(`unsupported record version ${version}`);
  const read = TransactionLogValue.read(reader, version);
  if (reader.position > valueAt + valueBytes) throw new ProtocolError("truncated value");
  const status = STATUS_NAMES[read.transactionStatus];
  if (status === undefined) throw new ProtocolError(`unknown transaction status ${read.transactionStatus}`);
  if (status === "Dead") return { transactionalId, transaction: null };
  return {
    transactionalId,
    transaction: {
      // In PrepareEpochFence, the epoch is already bumped and an abort is the next step.
      status: status === "PrepareEpochFence" ? "PrepareAbort" : status,
      producerId: read.producerId,
      producerEpoch: read.producerEpoch,
      previousProducerId: read.previousProducerId,
      nextProducerId: read.nextProducerId,
      timeoutMs: read.transactionTimeoutMs,
      partitions: partitionsOf(read.transactionPartitions),
      startedMs: Number(read.transactionStartTimestampMs),
      changedMs: Number(read.transactionLastUpdateTimestampMs),
      epochRises: read.clientTransactionVersion >= EPOCH_RISES,
      shownEpoch: -1,
    },
  };
}

function partitionsOf(read: TransactionLogValue["transactionPartitions"]): Partitions {
  return new Map((read ?? []).map(({ topic, partitionIds }) => [topic, new Set(partitionIds)]));
}
