/**
 * AddPartitionsToTxn, versions 0-5: adds partitions to a producer's transaction, all of them or none.
 *
 *   v2  PRODUCER_FENCED; before that INVALID_PRODUCER_EPOCH
 *   v4  between brokers: several transactions, and verification without adding (KIP-890)
 *   v5  TRANSACTION_ABORTABLE; before that INVALID_TXN_STATE
 *
 * Versions 0-3 need WRITE on the transactional id and on each topic. Later versions need CLUSTER_ACTION or the session
 * token of another broker. Some clients send v4 and v5 too, and are served if they have CLUSTER_ACTION.
 */
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import type { AddPartitionsToTxnRequest } from "../../../protocol/wire/messages/24-add-partitions-to-txn.js";
import type { TopicPartition } from "../../transactions/transaction.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import { codeOf, type AllowedError } from "./transaction-errors.js";

const BATCHED_SINCE = 4;

type PartitionError = "NONE" | AllowedError<"addPartitionsToTxn">;

type Transaction = AddPartitionsToTxnRequest["transactions"][number];

export const addPartitionsToTxn = handler("AddPartitionsToTxn", async (services, request, context) => {
  if (context.version < BATCHED_SINCE) {
    const transaction = {
      transactionalId: request.v3AndBelowTransactionalId,
      producerId: request.v3AndBelowProducerId,
      producerEpoch: request.v3AndBelowProducerEpoch,
      verifyOnly: false,
      topics: request.v3AndBelowTopics,
    };
    return { body: { resultsByTopicV3AndBelow: await fromClient(services, transaction, context) } };
  }
  const sender = services.peers.linkState(context.connection);
  if (sender === "late" || (sender === "no-peer" && !context.may("cluster-action", "cluster")))
    return { body: { errorCode: codeOf("addPartitionsToTxn", "CLUSTER_AUTHORIZATION_FAILED", context.version) } };
  const handle = sender === "peer" ? verified : added;
  const resultsByTransaction = await Promise.all(
    request.transactions.map(async (transaction) => ({
      transactionalId: transaction.transactionalId,
      topicResults: await handle(services, transaction, context),
    })),
  );
  return { body: { resultsByTransaction } };
});

async function fromClient(services: BrokerServices, transaction: Transaction, context: RequestContext) {
  if (!context.may("write", "transactional-id", transaction.transactionalId))
    return results(transaction.topics, () => "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", context);
  return await added(services, transaction, context, (topic) => context.may("write", "topic", topic));
}

/** Handles a client's request, in any version. */
async function added(
  services: BrokerServices,
  transaction: Transaction,
  context: RequestContext,
  mayWrite: (topic: string) => boolean = () => true,
) {
  const denied = new Set(transaction.topics.filter(({ name }) => !mayWrite(name)).map(({ name }) => name));
  const rejectionOf = ({ topic, partition }: TopicPartition): PartitionError | null => {
    if (denied.has(topic)) return "TOPIC_AUTHORIZATION_FAILED";
    return exists(services.coordination.image, topic, partition) ? null : "UNKNOWN_TOPIC_OR_PARTITION";
  };
  const partitions = partitionsOf(transaction.topics);
  if (partitions.some((one) => rejectionOf(one) !== null))
    return results(transaction.topics, (one) => rejectionOf(one) ?? "OPERATION_NOT_ATTEMPTED", context);
  if (transaction.verifyOnly) return await verified(services, transaction, context);
  const error = await services.transactions.addPartitions(transaction, partitions);
  return results(transaction.topics, () => error, context);
}

/** Handles another broker's request. That broker leads the partitions, so they are known to exist. */
async function verified({ transactions }: BrokerServices, transaction: Transaction, context: RequestContext) {
  const errors = await transactions.verifyPartitions(transaction, partitionsOf(transaction.topics), {
    add: !transaction.verifyOnly,
  });
  const next = errors.values();
  return results(transaction.topics, () => next.next().value ?? "UNKNOWN_SERVER_ERROR", context);
}

function partitionsOf(topics: Transaction["topics"]): readonly TopicPartition[] {
  return topics.flatMap(({ name, partitions }) => partitions.map((partition) => ({ topic: name, partition })));
}

/** Builds the per-partition results, in request order. */
function results(
  topics: Transaction["topics"],
  errorOf: (one: TopicPartition) => PartitionError,
  { version }: RequestContext,
) {
  return topics.map(({ name, partitions }) => ({
    name,
    resultsByPartition: partitions.map((partition) => ({
      partitionIndex: partition,
      partitionErrorCode: codeOf("addPartitionsToTxn", errorOf({ topic: name, partition }), version),
    })),
  }));
}

function exists(image: MetadataImage, topic: string, partition: number): boolean {
  return (image.topic(topic)?.partition(partition) ?? null) !== null;
}
