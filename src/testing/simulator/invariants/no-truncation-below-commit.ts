import { type Invariant } from "./invariant.js";

export const noTruncationBelowCommit: Invariant = {
  name: "no-truncation-below-commit",
  source: "Raft §5.3; KAFKA-12460",
  says: "No node removes a committed entry from its log before a snapshot on its disk includes it. A leader removes no entry of its own term.",
  only: "raft",
  watch(run, { raft, failedSyncs }, violate) {
    raft.onCut.on(({ node, facts }) => {
      if (run.isDamaged(node.id)) return;
      const lost = facts.find((fact) => raft.committed[fact.index] === fact && node.snapshotIndex < fact.index);
      if (lost !== undefined)
        return violate(`node ${node.id} removes committed entry ${lost.index} of term ${lost.term} from its log`);
      const own = facts.find(
        (fact) =>
          raft.leaders.get(fact.term) === node.key &&
          node.vote?.term === fact.term &&
          node.snapshotIndex < fact.index &&
          node.entry(fact.index, "written") !== fact,
      );
      if (own !== undefined && !failedSyncs.mayLack(node.id))
        violate(`${node.key ?? node.id}, leader of term ${own.term}, removes its own entry ${own.index}`);
    });
  },
};
