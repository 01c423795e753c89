import type { PartitionFacts } from "../probes/partition-facts.js";
import { getOrInsert } from "../maps.js";
import { type Invariant } from "./invariant.js";

/** Other invariants excuse all of a node until it is repaired; this one excuses nothing. */
export const emptyDiskFollows: Invariant = {
  name: "empty-disk-follows",
  source: "KIP-858; KIP-966",
  says: "A replica whose disk was replaced by an empty one does not lead before it has all committed records again.",
  watch(_, { logs, brokers }, violate) {
    /** Node → partitions → what was committed when its copy was lost. */
    const lost = new Map<number, Map<PartitionFacts, number>>();
    logs.onLost.on(({ node, facts }) => getOrInsert(lost, node, () => new Map()).set(facts, facts.committedEnd));
    brokers.onMark.on(({ node, replica: { facts }, row }) => {
      const end = lost.get(node)?.get(facts);
      if (end === undefined) return;
      if (row.end >= end || facts.unclean || facts.nonDurable) lost.get(node)?.delete(facts);
      else if (row.role === "leader")
        violate(
          `node ${node} leads ${facts.name} in epoch ${row.epoch} with a log up to ${row.end}, but records up to ${end} were committed when its disk was replaced`,
        );
    });
  },
};
