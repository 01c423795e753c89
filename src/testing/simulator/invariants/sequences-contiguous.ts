import type { BatchFact } from "../probes/partition-facts.js";
import { ProducerExpiry } from "../probes/producer-expiry.js";
import { type Invariant } from "./invariant.js";

const WRAP = 2 ** 31;

/**
 * A new epoch starts at sequence 0. A leader without state of the producer accepts any sequence, as in Kafka: the state has expired, or retention had deleted the producer's last
 * batch before the replica was reset to its leader's log start offset.
 */
export const sequencesContiguous: Invariant = {
  name: "sequences-contiguous",
  source: "KIP-98; KIP-360",
  says: "The committed batches of an idempotent producer have consecutive sequence numbers, and its epoch never decreases.",
  watch(run, { logs }, violate) {
    const newest = new Map<string, BatchFact>();
    const expiry = new ProducerExpiry(run, logs);
    logs.onCommitted.on(({ partition, fact }) => {
      if (fact.producerId < 0 || fact.control || fact.sequence < 0 || partition.unclean || partition.nonDurable) return;
      const key = `${partition.topicId}/${partition.partition}/${fact.producerId}`;
      const before = newest.get(key);
      newest.set(key, fact);
      if (before === undefined) return;
      const report = (text: string) => {
        const isDeleted = before.last < partition.start;
        if (!isDeleted && !expiry.mayHaveExpiredBefore(before, fact))
          violate(`producer ${fact.producerId} on ${partition.name}, offset ${fact.base}: ${text}`);
      };
      if (fact.producerEpoch < before.producerEpoch)
        return report(`epoch ${fact.producerEpoch} after ${before.producerEpoch}`);
      const next =
        fact.producerEpoch > before.producerEpoch ? 0 : (before.sequence + (before.last - before.base) + 1) % WRAP;
      if (fact.sequence !== next)
        report(
          `sequence ${fact.sequence} of epoch ${fact.producerEpoch}, expected ${next}; offset ${before.base} before it has ${before.sequence}`,
        );
    });
  },
};
