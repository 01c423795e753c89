import { type Invariant } from "./invariant.js";

export const answersCommitted: Invariant = {
  name: "answers-committed",
  source: "Raft §5.3",
  says: "Before a controller responds to a broker, the decision is on the disks of a majority of voters.",
  only: "raft",
  watch(_, { raft, controllers }, violate) {
    controllers.onAnswered.on(({ from, to, position }) => {
      if (position <= raft.committedEnd) return;
      const node = raft.nodes.get(from);
      // Its own disk may be the last to have the entry, if its followers are a majority without it.
      const fact = node === undefined ? null : raft.entryMeant(node, node.vote?.term ?? 0, position);
      // A leader knows that an entry is committed before it announces it.
      if (
        fact !== null &&
        raft.countedBy(fact, node?.vote?.term ?? 0).some((members) => raft.isQuorumOf(members, fact))
      )
        return;
      violate(
        `node ${from} responds to broker ${to} with entry ${position}, ${fact === null ? "which is on no disk" : `which is durable on ${[...fact.durableOn].join(", ") || "no disk"}`}`,
      );
    });
  },
};
