import { type Invariant } from "./invariant.js";

/** Each change of replicas increases the leader epoch, or the leader would continue to count the old ones. */
export const replicasLeaveLast: Invariant = {
  name: "replicas-leave-last",
  source: "KIP-455",
  says: "In a reassignment, no old replica is removed before all new ones are in sync.",
  watch(_, { metadata }, violate) {
    metadata.onRow.on(({ topic, before, change, members: { replicas }, position }) => {
      if (replicas === before.replicas) return;
      const report = (text: string) => violate(`${topic}-${before.index} at ${position}: ${text}`);
      const old = before.replicas.filter((id) => !before.adding.includes(id));
      const left = old.filter((id) => !replicas.includes(id));
      const late = replicas.filter((id) => !old.includes(id) && !change.isr.includes(id));
      if (left.length > 0 && late.length > 0)
        report(`${left.join(", ")} are removed, but ${late.join(", ")} are not in sync yet`);
      if (change.leaderEpoch <= before.leaderEpoch)
        report(
          `replicas go from ${before.replicas.join(", ")} to ${replicas.join(", ")} within leader epoch ${before.leaderEpoch}`,
        );
    });
  },
};
