import { type Invariant } from "./invariant.js";

/**
 * In a compacted log, recovery may cut batches that the replica had never synced, and so never acknowledged: a gap among them cannot be told from damage, since the mark
 * that allows gaps was not synced either. Whatever makes such batches durable, recovery too, syncs the mark first (test/broker/log/compacted-mark.test.ts).
 */
export const noTruncationBelowHw: Invariant = {
  name: "no-truncation-below-hw",
  source: "KIP-101; KIP-279; KIP-595",
  says: "No replica truncates a committed batch.",
  watch(run, { logs, failedSyncs }, violate) {
    logs.onCut.on(({ replica, facts: gone }) => {
      const { facts, node } = replica;
      if (facts.unclean || facts.nonDurable || run.isDamaged(node) || failedSyncs.mayLack(node)) return;
      const lost = gone.find(
        (fact) =>
          fact.base >= facts.start &&
          !(facts.compacted && fact.base >= replica.unsyncedFrom) &&
          fact.last < facts.committedEnd &&
          facts.committed[facts.committedFrom(fact.base)] === fact,
      );
      if (lost !== undefined)
        violate(
          `node ${node} truncates offset ${lost.base} of epoch ${lost.epoch} in ${facts.name}, but everything below ${facts.committedEnd} is committed`,
        );
    });
  },
};
