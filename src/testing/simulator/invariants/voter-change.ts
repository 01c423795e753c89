import { votersChanged } from "../../../controller/raft/members.js";
import type { EntryFact } from "../probes/raft-node.js";
import { type Invariant } from "./invariant.js";

export const voterChange: Invariant = {
  name: "voter-change",
  source: "Ongaro's thesis §4.1; Ongaro's correction of single-server changes, raft-dev 2015",
  says: "The quorum changes by one voter at a time. The next change starts only after the previous one, and an entry of the leader's own term, are committed.",
  only: "raft",
  watch(_, { raft }, violate) {
    const seen = new Set<EntryFact>();
    raft.onEntry.on(({ node, fact }) => {
      if (fact.members === null || seen.has(fact) || fact.index === 1) return;
      seen.add(fact);
      const before = raft.membersBefore(fact);
      if (before?.members == null) return; // the previous one is in a snapshot
      const { members } = before;
      const changed = votersChanged(members, fact.members);
      if (changed > 1)
        return violate(
          `${changed} voters change between entries ${before.index} and ${fact.index}, of node ${node.id}`,
        );
      if (raft.committed[before.index] !== before && !raft.isQuorumOf(members, before))
        return violate(
          `entry ${fact.index} changes the membership of entry ${before.index}, which is not on a majority of disks yet`,
        );
      // Looks for an earlier entry of the same term, in this log, that is on a majority of disks.
      for (
        let at = raft.facts.of(fact.index - 1, fact.previousTerm);
        at !== null && at.term === fact.term;
        at = raft.facts.of(at.index - 1, at.previousTerm)
      ) {
        if (raft.committed[at.index] === at || raft.isQuorumOf(members, at)) return;
      }
      violate(
        `entry ${fact.index} changes the membership in term ${fact.term}, but no entry of that term is on a majority of disks yet`,
      );
    });
  },
};
