import { type Invariant } from "./invariant.js";

export const partitionEpochs: Invariant = {
  name: "partition-epochs",
  source: "KIP-101; KIP-497",
  says: "A partition's epoch increases by one with each change. Its leader epoch never decreases, and increases with each change of leader.",
  watch(_, { metadata }, violate) {
    metadata.onRow.on(({ topic, before, change, position }) => {
      const at = `${topic}-${before.index} at ${position}`;
      if (change.partitionEpoch !== before.partitionEpoch + 1)
        violate(`the partition epoch of ${at} goes from ${before.partitionEpoch} to ${change.partitionEpoch}`);
      if (change.leaderEpoch < before.leaderEpoch)
        violate(`the leader epoch of ${at} decreases from ${before.leaderEpoch} to ${change.leaderEpoch}`);
      if (change.leader !== before.leader && change.leaderEpoch <= before.leaderEpoch)
        violate(
          `the leader of ${at} goes from ${before.leader ?? "none"} to ${change.leader ?? "none"} within leader epoch ${change.leaderEpoch}`,
        );
    });
  },
};
