/** Identifies the batches that leaders acknowledge with acks=1. */
import type { Probes } from "./probe-observer.js";
import type { BatchFact, PartitionBatches } from "./partition-batches.js";

export function onAcksOne(
  { clients, metadata, logs }: Probes,
  listener: (facts: PartitionBatches, batch: BatchFact) => void,
): void {
  clients.onAcknowledged.on((one) => {
    const topic = one.acks === 1 ? metadata.topic(one) : null;
    const replica = topic === null ? null : logs.replica(one.node, topic.name, one.partition);
    // The log cannot tell, because a former leader may have truncated the batch before it sends the response.
    const batch = replica?.facts.at(one.base).findLast(({ node }) => node === one.node);
    if (replica !== null && batch !== undefined) listener(replica.facts, batch);
  });
}
