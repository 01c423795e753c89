import { checkAfterEvent, type Invariant } from "./invariant.js";

/** A leader's own high watermark is read before this check, so only followers can fail it. */
export const followerBehindHw: Invariant = {
  name: "follower-behind-hw",
  source: "KIP-392",
  says: "A follower shows consumers no high watermark beyond one that a leader has established.",
  watch(run, { clients, logs, metadata }, violate) {
    return checkAfterEvent(clients.onStable, (shown) => {
      const { node, partition, highWatermark } = shown;
      const topic = metadata.topic(shown);
      const facts = topic === null ? undefined : logs.replica(node, topic.name, partition)?.facts;
      if (facts === undefined || facts.topicId !== topic?.id || facts.unclean || run.isDamaged(node)) return;
      if (highWatermark > Math.max(facts.committedEnd, facts.unreadEnd) && run.cluster.node(node).isUp)
        violate(
          `node ${node} returns high watermark ${highWatermark} for ${facts.name}, but only offsets below ${facts.committedEnd} are committed`,
        );
    });
  },
};
