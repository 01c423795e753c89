import { checkAfterEvent, type Invariant } from "./invariant.js";

/** Compared with the batches that were below a leader's high watermark. */
export const visibleBelowHw: Invariant = {
  name: "visible-below-hw",
  source: "Kafka's Fetch: consumers read up to the high watermark; KIP-392",
  says: "Consumers read only committed batches, from leaders and from followers.",
  watch(run, { clients, logs, metadata }, violate) {
    return checkAfterEvent(clients.onServed, (one) => {
      const topic = metadata.topic(one);
      const replica = topic === null ? null : logs.replica(one.node, topic.name, one.partition);
      if (replica === null || replica.facts.topicId !== topic?.id || replica.facts.unclean) return;
      const { facts } = replica;
      const what = `node ${one.node} returns offsets ${one.base} to ${one.last} of ${facts.name}, epoch ${one.epoch}`;
      if (run.isDamaged(one.node)) return; // its log is only readable up to the damage
      const { current, isUp } = run.cluster.node(one.node);
      if (one.last >= facts.committedEnd && current !== null && !isUp) return; // killed during this event: its high watermark can no longer be read
      if (one.last >= Math.max(facts.committedEnd, facts.unreadEnd))
        return violate(`${what}, but only offsets below ${facts.committedEnd} are committed`);
      if (facts.nonDurable || facts.compacted) return; // compaction changes checksums
      const fact = facts.committed[facts.committedFrom(one.base)];
      if (fact !== undefined && fact.base === one.base && (fact.epoch !== one.epoch || fact.crc !== one.crc))
        violate(`${what}, but the committed batch there has epoch ${fact.epoch}`);
    });
  },
};
