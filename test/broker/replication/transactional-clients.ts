/** Producers with transactions, read-committed readers and a coordinator's markers, for tests with a HandCluster. */
import type { Uuid } from "../../../src/platform/base/branded-id-types.js";
import type { TransactionEnd } from "../../../src/broker/log/partition-log.js";
import type { ErrorName } from "../../../src/protocol/wire/errors.js";
import { splitBatches } from "../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { readRecords } from "../../../src/protocol/records/record-reader.js";
import type { Appended } from "../../../src/broker/replication/leader/leader-appender.js";
import type {
  FetchedPartition,
  ProduceOptions,
  ProduceOutcome,
} from "../../../src/broker/replication/request-types.js";
import type { HandCluster } from "./brokers.js";

export const PRODUCER = 7n;

export interface Sent {
  readonly producerId?: bigint;
  readonly epoch?: number;
  readonly sequence: number;
  readonly transactional?: boolean;
  readonly values?: readonly string[];
  readonly timestamp?: number;
}

export function batchOf(sent: Sent) {
  const { producerId = PRODUCER, epoch = 0, sequence, transactional = true, values = ["a"], timestamp = 1 } = sent;
  return buildBatch(
    values.map((value) => ({ key: null, value: Buffer.from(value), timestamp })),
    { producer: { id: producerId, epoch, sequence }, transactional },
  );
}

/** Sends one Produce request with a batch for each given partition. */
export function begin(
  cluster: HandCluster,
  on: number,
  sent: readonly (Sent & { readonly topicId: Uuid; readonly partition?: number })[],
  options: Partial<ProduceOptions> = {},
): Appended {
  const items = sent.map(({ topicId, partition = 0, ...rest }) => ({
    ref: { topicId, partition },
    records: batchOf(rest),
  }));
  return cluster.broker(on).manager.produce(items, {
    acks: -1,
    timeoutMs: 10_000,
    zstd: true,
    transactionalId: "tx",
    internalTopics: false,
    ...options,
  });
}

export async function send(
  cluster: HandCluster,
  on: number,
  topicId: Uuid,
  sent: Sent,
  options: Partial<ProduceOptions> = {},
): Promise<ProduceOutcome> {
  const [outcome] = await begin(cluster, on, [{ ...sent, topicId }], options).done;
  if (outcome === undefined) throw new Error("no outcome");
  return outcome;
}

export function end(
  cluster: HandCluster,
  on: number,
  topicId: Uuid,
  commit: boolean,
  options: Partial<TransactionEnd> = {},
): Promise<ErrorName> {
  return cluster
    .broker(on)
    .manager.endTransaction(
      { topicId, partition: 0 },
      { producerId: PRODUCER, producerEpoch: 0, commit, coordinatorEpoch: 0, epochRises: false, ...options },
    );
}

export type Read = Omit<FetchedPartition, "records"> & {
  /** The values that an application receives, without aborted records and markers. */
  readonly values: readonly string[];
};

/**
 * Reads like a read_committed consumer, starting at `from`. Drops the records of the aborted transactions that the
 * response lists.
 */
export async function readCommitted(
  cluster: HandCluster,
  on: number,
  topicId: Uuid,
  options: { readonly from?: number; readonly maxWaitMs?: number; readonly partitionMaxBytes?: number } = {},
): Promise<Read> {
  const from = options.from ?? 0;
  const answer = await cluster.broker(on).manager.fetch(
    [
      {
        ref: { topicId, partition: 0 },
        fetchOffset: BigInt(from),
        currentEpoch: -1,
        lastFetchedEpoch: -1,
        logStart: -1n,
        maxBytes: options.partitionMaxBytes ?? 1 << 20,
        knownHighWatermark: null,
      },
    ],
    {
      maxWaitMs: options.maxWaitMs ?? 0,
      minBytes: 1,
      maxBytes: 1 << 20,
      isolation: "read-committed",
      replica: null,
      onCancel: () => undefined,
    },
  );
  const [found] = answer.partitions;
  if (found === undefined) throw new Error("nothing");
  const values = applied(Buffer.concat(found.records?.parts ?? []), found.aborted ?? [], from);
  answer.release();
  return { ...found, values };
}

/**
 * Filters like Kafka's clients, which drop a producer's records from the first offset of its aborted transaction until
 * the marker.
 */
export function applied(bytes: Buffer, aborted: NonNullable<FetchedPartition["aborted"]>, from: number): string[] {
  const waiting = [...aborted].sort((a, b) => a.firstOffset - b.firstOffset);
  const dropped = new Set<bigint>();
  const values: string[] = [];
  for (const { position, bytes: size } of splitBatches(bytes).spans) {
    const batch = bytes.subarray(position, position + size);
    const producerId = batch.readBigInt64BE(43);
    const attributes = batch.readInt16BE(21);
    const base = Number(batch.readBigInt64BE(0));
    while (waiting[0] !== undefined && waiting[0].firstOffset <= base + batch.readInt32BE(23))
      dropped.add(waiting.shift()?.producerId ?? -1n);
    if ((attributes & 32) !== 0) {
      dropped.delete(producerId);
      continue;
    }
    if ((attributes & 16) !== 0 && dropped.has(producerId)) continue;
    readRecords(batch).forEach((record, i) => {
      if (base + i >= from) values.push(Buffer.from(record.value ?? []).toString());
    });
  }
  return values;
}
