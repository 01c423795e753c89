import type { SentRaftMessage } from "../probes/raft-probe.js";
import { type Invariant } from "./invariant.js";

/** Determined from the disks of leaders, candidates and voters. */
export const leaderCompleteness: Invariant = {
  name: "leader-completeness",
  source: "Raft §5.4.3",
  says: "A leader has every entry that was committed in an earlier term. A voter with a damaged log takes no part in elections until it is repaired.",
  only: "raft",
  watch(run, { raft }, violate) {
    /** Index → term in which the entry was announced as committed. */
    const announcedIn: number[] = [0];
    raft.onCommitAnnounced.on(({ term, index }) => {
      for (let i = announcedIn.length; i <= index; i++) announcedIn[i] = term === 0 ? raft.newestTerm : term;
    });
    raft.onLeads.on(({ node, key, message }) => {
      if (run.isDamaged(node.id)) return;
      let last = raft.committedEnd;
      while (last > 0 && (announcedIn[last] ?? Infinity) >= message.term) last--;
      const fact = raft.committed[last];
      if (fact === null || fact === undefined || node.keeps(fact)) return;
      const has = node.entry(last, "durable");
      violate(
        `${key} is leader in term ${message.term} without committed entry ${last} of term ${fact.term}: its disk has ${has === null ? "no such entry" : `one of term ${has.term}`}`,
      );
    });
    const votes = ({ node, key, message }: SentRaftMessage) => {
      let last = raft.committedEnd;
      while (last > 0 && raft.committed[last]?.durableOn.has(key) !== true) last--;
      const fact = raft.committed[last];
      if (fact === null || fact === undefined || node.keeps(fact)) return;
      violate(
        `${key} sends ${message.kind} in term ${message.term}; its disk has lost committed entry ${last} of term ${fact.term}`,
      );
    };
    raft.onVote.on(votes);
    raft.onPreVote.on((sent) => {
      if (sent.message.kind === "pre-vote" || sent.message.two === 1) votes(sent);
    });
  },
};
