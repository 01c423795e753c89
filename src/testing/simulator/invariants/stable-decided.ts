import { getOrInsert } from "../maps.js";
import type { PartitionFacts } from "../probes/partition-facts.js";
import { checkAfterEvent, type Invariant } from "./invariant.js";

/** A transaction starts above all earlier last stable offsets, so each response can be compared with the transactions that are open now. */
export const stableDecided: Invariant = {
  name: "stable-decided",
  source: "KIP-98; KAFKA-9807",
  says: "Every transaction below the last stable offset that a broker returns has a committed marker.",
  watch(run, { clients, logs, metadata }, violate) {
    /** Partition → producer → first offset of its open transaction. */
    const open = new Map<PartitionFacts, Map<number, number>>();
    logs.onCommitted.on(({ partition, fact }) => {
      if (!fact.transactional) return;
      const producers = getOrInsert(open, partition, () => new Map());
      if (fact.end !== null) producers.delete(fact.producerId);
      else if (!producers.has(fact.producerId)) producers.set(fact.producerId, fact.base);
    });
    return checkAfterEvent(clients.onStable, (stable) => {
      const { node, partition, lastStable } = stable;
      const found = metadata.topic(stable);
      const facts = found === null ? undefined : logs.partitions.get(`${found.id}/${partition}`);
      const producers = facts === undefined || facts.unclean || facts.nonDurable ? undefined : open.get(facts);
      if (facts === undefined || producers === undefined || run.isDamaged(node)) return;
      if (!run.cluster.node(node).isUp) return; // its high watermark can no longer be read
      if (lastStable > facts.committedEnd && lastStable <= facts.unreadEnd) return;
      for (const [producerId, since] of producers)
        if (since < lastStable && since >= facts.start)
          violate(
            `node ${node} returns last stable offset ${lastStable} for ${facts.name}, but producer ${producerId} has a transaction open since ${since}`,
          );
    });
  },
};
