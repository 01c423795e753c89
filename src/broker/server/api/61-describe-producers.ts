/**
 * DescribeProducers, version 0: a partition's producers, and their open transactions (KIP-664). Every replica serves
 * it, so that the replicas of a partition can be compared.
 *
 * Needs READ on each topic.
 */
import { errorCode, type ErrorName } from "../../../protocol/wire/errors.js";
import { handler } from "../api-handler-wrapper.js";

/** Maximum producers per response. Beyond this limit, only producers with an open transaction are listed. */
const LISTED_MAX = 10_000;
const INCOMPLETE = `the response has reached the limit of ${LISTED_MAX} producers: producers without an open transaction may be omitted`;

export const describeProducers = handler("DescribeProducers", ({ replicas }, { topics }, context) => {
  const errorResult = (partitionIndex: number, error: ErrorName) => ({
    partitionIndex,
    errorCode: errorCode(error),
    activeProducers: [],
  });
  let remaining = LISTED_MAX;
  const described = topics.map(({ name, partitionIndexes }) => {
    const allowed = context.may("read", "topic", name);
    const partitions = [...new Set(partitionIndexes)].map((partitionIndex) => {
      if (!allowed) return errorResult(partitionIndex, "TOPIC_AUTHORIZATION_FAILED");
      const found = replicas.describeProducers({ topic: name, partition: partitionIndex }, remaining);
      if (!found.ok) return errorResult(partitionIndex, found.error);
      const activeProducers = found.value.map((one) => ({
        producerId: one.producerId,
        producerEpoch: one.producerEpoch,
        lastSequence: one.lastSequence,
        lastTimestamp: BigInt(one.lastTimestampMs),
        coordinatorEpoch: one.coordinatorEpoch,
        currentTxnStartOffset: BigInt(one.openSince ?? -1),
      }));
      remaining = Math.max(0, remaining - activeProducers.length);
      const errorMessage = remaining === 0 ? INCOMPLETE : null;
      return { partitionIndex, errorCode: errorCode("NONE"), errorMessage, activeProducers };
    });
    return { name, partitions };
  });
  return { body: { topics: described } };
});
