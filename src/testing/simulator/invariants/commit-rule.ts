import { getOrInsert } from "../maps.js";
import type { Membership } from "../../../controller/raft/types.js";
import type { EntryFact, RaftNode, VoterKey } from "../probes/raft-node.js";
import { isMajority } from "../probes/raft-probe.js";
import { type Invariant } from "./invariant.js";

/** A follower reports only entries that are on its disk. */
export const commitRule: Invariant = {
  name: "commit-rule",
  source: "Raft §5.4.2",
  says: "A leader commits an entry of its own term, and with it all older ones, once it is on the disks of a majority of voters.",
  only: "raft",
  watch(run, { raft }, violate) {
    /** Term → follower → highest index that it has reported to the leader of that term. */
    const agreed = new Map<number, Map<VoterKey, number>>();
    /** A leader may announce an entry that it committed in an earlier term of its own without announcing it then. */
    const committedBefore = (by: RaftNode, fact: EntryFact, members: Membership): boolean => {
      const reported = agreed.get(fact.term);
      return (
        raft.leaders.get(fact.term) === by.key &&
        isMajority(members, (key) =>
          key === by.key ? fact.durableOn.has(key) : (reported?.get(key) ?? 0) >= fact.index,
        )
      );
    };
    raft.onCommitAnnounced.on(({ by, term, index, fact }) => {
      const who = term === 0 ? `node ${by.id}, on the metadata feed,` : `${by.key ?? by.id}, leader of term ${term},`;
      if (fact === null) return violate(`${who} announces entry ${index} as committed, but it is on no disk`);
      // The newest membership in the log applies, committed or not. A leader may have counted the majority before it appended that one.
      const own = fact.inForce;
      const before = own === null ? null : (raft.membersBefore(own)?.members ?? null);
      const counted = [...raft.countedBy(fact, by.vote?.term ?? term), ...(before === null ? [] : [before])];
      if (term !== 0 && fact.term !== term && !counted.some((members) => committedBefore(by, fact, members))) {
        return violate(`${who} announces entry ${index} of term ${fact.term} as committed without one of its own term`);
      }
      if (counted.length === 0) return violate(`${who} announces entry ${index} as committed, but there are no voters`);
      if (!counted.some((members) => raft.isQuorumOf(members, fact)))
        violate(
          `${who} announces entry ${index} of term ${fact.term} as committed, but it is durable only on ${[...fact.durableOn].join(", ") || "no disk"}`,
        );
    });
    raft.onAppendResponse.on(({ node, key, message }) => {
      const match = message.four;
      const reported = getOrInsert(agreed, message.term, () => new Map());
      reported.set(key, Math.max(reported.get(key) ?? 0, match));
      if (match === 0 || run.isDamaged(node.id) || match <= node.durableEnd) return;
      violate(`${key} reports its durable log up to ${match}, but it ends at ${node.durableEnd}`);
    });
  },
};
