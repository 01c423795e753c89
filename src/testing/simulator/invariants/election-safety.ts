import { memberKey } from "../../../controller/raft/types.js";
import { getOrInsert } from "../maps.js";
import { type Invariant } from "./invariant.js";

/** Determined from messages that only leaders send, and from sent votes. */
export const electionSafety: Invariant = {
  name: "election-safety",
  source: "Raft (Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm) §5.2",
  says: "A term has at most one leader, and a majority of its voters voted for it.",
  only: "raft",
  watch(_, { raft }, violate) {
    const leaders = new Map<number, string>();
    /** Term and candidate → its voters. */
    const votes = new Map<string, Set<string>>();
    raft.onVote.on(({ node, key, to, message }) => {
      getOrInsert(votes, `${message.term} ${message.kind === "vote" ? node.id : to}`, () => new Set()).add(key);
    });
    raft.onLeads.on(({ node, key, message }) => {
      const known = getOrInsert(leaders, message.term, () => key);
      if (known !== key) return violate(`${known} and ${key} are both leaders in term ${message.term}`);
      const voters = node.lastWritten?.inForce?.members?.voters ?? [];
      const given = new Set([...(votes.get(`${message.term} ${node.id}`) ?? []), key]);
      const has = voters.filter((voter) => given.has(memberKey(voter))).length;
      if (has * 2 <= voters.length && voters.length > 0)
        violate(`${key} is leader in term ${message.term} with ${has} of ${voters.length} votes`);
    });
  },
};
