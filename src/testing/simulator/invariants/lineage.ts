import { type Invariant } from "./invariant.js";

export const lineage: Invariant = {
  name: "lineage",
  source: "KIP-101; KIP-279",
  says: "Batches with the same offset and leader epoch are identical on every disk. A log has no gaps except after compaction, and its epochs never decrease.",
  watch(run, { logs }, violate) {
    logs.onConflict.on(({ replica, known, text }) => {
      if (!run.isDamaged(replica.node))
        violate(
          `offset ${known.base} of epoch ${known.epoch} of ${replica.name} is different on node ${replica.node}: ${text}`,
        );
    });
    logs.onAdded.on(({ replica, fact, before }) => {
      if (before === null || run.isDamaged(replica.node)) return;
      if (fact.base !== before.last + 1 && (!replica.facts.compacted || fact.base <= before.last))
        violate(`node ${replica.node} writes offset ${fact.base} of ${replica.name} after ${before.last}`);
      if (fact.epoch < before.epoch)
        violate(
          `node ${replica.node} writes offset ${fact.base} of ${replica.name} in epoch ${fact.epoch} after one of ${before.epoch}`,
        );
    });
  },
};
