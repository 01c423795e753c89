import { type Invariant } from "./invariant.js";

export const snapshots: Invariant = {
  name: "snapshots",
  source: "Raft §7",
  says: "A snapshot is completely on disk before it gets its name, covers committed entries only, has no gap to the log after it, and is never replaced by an older one.",
  only: "raft",
  watch(run, { raft }, violate) {
    const newest = new Map<string, number>();
    raft.onSnapshot.on(({ node, point }) => {
      if (run.isDamaged(node.id) || node.key === null) return;
      const { size, durableSize, dirtyPages } = point.content;
      if (size !== durableSize || dirtyPages > 0)
        return violate(
          `the snapshot of entry ${point.index} on node ${node.id} has its final name, but only ${durableSize} of its ${size} bytes are durable`,
        );
      const fact = raft.committed[point.index];
      if (fact === undefined) {
        // A leader knows that an entry is committed before it announces it.
        const own = raft.facts.of(point.index, point.term);
        const known = own?.inForce?.members;
        if (own === null || known == null || !raft.isQuorumOf(known, own))
          return violate(
            `node ${node.id} keeps a snapshot of entry ${point.index} of term ${point.term}, which is not committed`,
          );
      }
      if (fact != null && fact.term !== point.term)
        return violate(
          `node ${node.id} keeps a snapshot of entry ${point.index} of term ${point.term}, but the committed one is of term ${fact.term}`,
        );
      const before = newest.get(node.key) ?? 0;
      if (node.snapshotIndex < before)
        violate(`the newest snapshot of node ${node.id} goes back from entry ${before} to ${node.snapshotIndex}`);
      newest.set(node.key, Math.max(before, node.snapshotIndex));
    });
    return {
      scan() {
        for (const node of raft.nodes.values()) {
          if (run.isDamaged(node.id)) continue;
          const first = node.firstDurable;
          if (first !== null && first > node.snapshotIndex + 1)
            violate(
              `the log of node ${node.id} begins at entry ${first}, but its newest snapshot ends at ${node.snapshotIndex}`,
            );
        }
      },
    };
  },
};
