import { getOrInsert } from "../maps.js";
import type { Vote } from "../probes/raft-node.js";
import { type Invariant } from "./invariant.js";

/** When a vote is sent, the durable vote file contains it. Durable terms never decrease. */
export const voteOnceDurably: Invariant = {
  name: "vote-once-durably",
  source: "Raft §5.2 and figure 2",
  says: "A voter votes for only one candidate per term, and its vote is on disk before it is sent. A node that has lost its vote file never votes with its old directory id.",
  only: "raft",
  watch(_, { raft }, violate) {
    const votes = new Map<string, string>();
    const newest = new Map<string, Vote>();
    const forgetful = new Set<string>();
    const once = (key: string, term: number, candidate: string) => {
      const known = getOrInsert(votes, `${key} ${term}`, () => candidate);
      if (known !== candidate) violate(`${key} votes for ${known} and for ${candidate} in term ${term}`);
    };
    raft.onVoteDurable.on(({ node: { key }, now }) => {
      if (key === null) return;
      const before = newest.get(key);
      if (before?.term === now.term && before.votedFor === now.votedFor) return; // read again after a restart
      if (forgetful.has(key))
        return violate(`${key} has lost its vote file, and writes a new one with the same directory id`);
      if (before !== undefined && now.term < before.term)
        violate(`the durable term of ${key} decreases from ${before.term} to ${now.term}`);
      newest.set(key, now);
      if (now.votedFor !== null) once(key, now.term, now.votedFor);
    });
    raft.onDiskInvalidated.on(({ key, findsVote }) => {
      const last = key === null ? undefined : newest.get(key);
      // The initial vote file, of an interrupted first start, contains no vote.
      if (key !== null && !findsVote && last !== undefined && (last.votedFor !== null || last.term > 1))
        forgetful.add(key);
    });
    raft.onVote.on(({ node, key, to, message }) => {
      const { vote } = node;
      const own = message.kind === "vote";
      const what = own
        ? `requests votes in term ${message.term}`
        : `grants node ${to} its vote in term ${message.term}`;
      const stands =
        vote !== null &&
        vote.term === message.term &&
        (own ? vote.votedFor === key : vote.votedFor?.startsWith(`${to}/`) === true);
      if (!stands)
        return violate(
          `${key} ${what}, but its disk has ${vote === null ? "no vote file" : `term ${vote.term}, vote for ${vote.votedFor ?? "none"}`}`,
        );
      once(key, message.term, vote.votedFor ?? "");
    });
    raft.onLeads.on(({ node, key, message }) => {
      const { vote } = node;
      if (vote === null || vote.term < message.term || (vote.term === message.term && vote.votedFor !== key))
        violate(`${key} is leader in term ${message.term} without its own durable vote`);
    });
  },
};
