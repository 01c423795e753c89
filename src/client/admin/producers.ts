/** Allocates producer ids, and describes the producer state of partitions. */
import { type ErrorName, errorName } from "../../protocol/wire/errors.js";
import { InitProducerIdRequest, InitProducerIdResponse } from "../../protocol/wire/messages/22-init-producer-id.js";
import {
  DescribeProducersRequest,
  DescribeProducersResponse,
} from "../../protocol/wire/messages/61-describe-producers.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { Retriable } from "../cluster/errors.js";
import { errorOf } from "../cluster/error-responses.js";
import { partitionKey, type TopicPartition } from "../cluster/topic-partition.js";
import { byTopic } from "./results.js";

/** Limits the response size, because it lists every producer of each partition. */
const PARTITIONS_PER_REQUEST = 1_000;

/** A producer id and epoch, as stored in record batches. */
export interface ProducerId {
  readonly id: bigint;
  readonly epoch: number;
}

/**
 * Allocates a producer id on any broker.
 *
 * @param what the prefix for error messages
 * @param transactional fences the previous producer with this id and aborts its transaction. `client` must then be the
 *   transaction coordinator.
 * @throws UserError; Retriable shortly after the cluster has started, and while a transaction is completing
 */
export async function initProducerId(
  client: KafkaClient,
  what = "cannot get a producer id",
  transactional: { readonly transactionalId: string; readonly timeoutMs: number } | null = null,
): Promise<ProducerId> {
  const response = await client.ask(InitProducerIdRequest, InitProducerIdResponse, {
    transactionalId: transactional?.transactionalId ?? null,
    transactionTimeoutMs: transactional?.timeoutMs ?? 0,
  });
  if (response.errorCode !== 0) throw errorOf(what, response);
  return { id: response.producerId, epoch: response.producerEpoch };
}

export interface ProducerState {
  /** The first offset of the producer's open transaction, or null if it has none. */
  readonly startOffset: number | null;
  readonly producerId: number;
  readonly producerEpoch: number;
  /** -1 until a coordinator has written a marker for this producer. */
  readonly coordinatorEpoch: number;
  readonly lastWriteMs: number;
}

export interface PartitionProducers extends TopicPartition {
  readonly error: ErrorName;
  readonly producers: readonly ProducerState[];
}

/** Returns partition errors instead of throwing them. @returns an empty list if the broker does not support the API */
export async function describeProducers(
  leader: KafkaClient,
  partitions: readonly TopicPartition[],
): Promise<readonly PartitionProducers[]> {
  const found: PartitionProducers[] = [];
  if (!leader.speaks(DescribeProducersRequest)) return found;
  for (let i = 0; i < partitions.length; i += PARTITIONS_PER_REQUEST) {
    const asked = byTopic(partitions.slice(i, i + PARTITIONS_PER_REQUEST), ({ partition }) => partition);
    const { topics } = await leader.ask(DescribeProducersRequest, DescribeProducersResponse, {
      topics: asked.map(({ name, partitions: partitionIndexes }) => ({ name, partitionIndexes })),
    });
    for (const { name: topic, partitions: described } of topics)
      for (const { partitionIndex: partition, errorCode, activeProducers } of described) {
        const producers = activeProducers.map((producer) => ({
          startOffset: producer.currentTxnStartOffset < 0n ? null : Number(producer.currentTxnStartOffset),
          producerId: Number(producer.producerId),
          producerEpoch: producer.producerEpoch,
          coordinatorEpoch: producer.coordinatorEpoch,
          lastWriteMs: Number(producer.lastTimestamp),
        }));
        found.push({ topic, partition, error: errorName(errorCode), producers });
      }
  }
  return found;
}

/** The leader's state of a producer, including uncommitted batches, or null if it has none. @throws UserError */
export async function producerStateOf(leader: KafkaClient, where: TopicPartition, id: bigint) {
  const request = { topics: [{ name: where.topic, partitionIndexes: [where.partition] }] };
  const found = (await leader.ask(DescribeProducersRequest, DescribeProducersResponse, request)).topics[0]
    ?.partitions[0];
  if (found === undefined) throw new Retriable(`the response lacks ${partitionKey(where)}`);
  if (found.errorCode !== 0) throw errorOf(partitionKey(where), found);
  return found.activeProducers.find(({ producerId }) => producerId === id) ?? null;
}
