/** Invariants of the quorum's elections and of changes to its voters. */
import { votersChanged } from "../../../controller/raft/membership-codec-and-majority.js";
import { memberKey } from "../../../controller/raft/types.js";
import { getOrInsert } from "../map-helpers.js";
import type { Vote, EntryFact } from "../probes/raft-files-probe.js";
import type { SentRaftMessage } from "../probes/raft-probe.js";
import type { Invariant } from "./invariant.js";

/** Leaders are identified by messages that only leaders send, and votes by the vote messages. */
export const electionSafety: Invariant = {
  name: "election-safety",
  source: "Raft (Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm) §5.2",
  says: "A term has at most one leader, and a majority of its voters voted for it.",
  only: "raft",
  watch(_, { raft }, violate) {
    const leaders = new Map<number, string>();
    /** Term and candidate → the voters that voted for the candidate. */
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

/** When a vote is sent, the durable vote file contains it. Durable terms never decrease. */
export const voteOnceDurably: Invariant = {
  name: "vote-once-durably",
  source: "Raft §5.2 and figure 2",
  says: "A voter votes for only one candidate per term, and its vote is on disk before it is sent. A node that has lost its vote file never votes with its old directory id.",
  only: "raft",
  watch(run, { raft }, violate) {
    const votes = new Map<string, string>();
    const newest = new Map<string, Vote>();
    const forgetful = new Set<string>();
    const once = (key: string, term: number, candidate: string) => {
      const known = getOrInsert(votes, `${key} ${term}`, () => candidate);
      if (known !== candidate) violate(`${key} votes for ${known} and for ${candidate} in term ${term}`);
    };
    raft.onVoteDurable.on(({ node: { id, key }, now }) => {
      if (key === null) return;
      const before = newest.get(key);
      // The same file, reread after a restart.
      if (before?.term === now.term && before.votedFor === now.votedFor) return;
      if (forgetful.has(key))
        return violate(`${key} has lost its vote file, and writes a new one with the same directory id`);
      if (before !== undefined && now.term < before.term && run.hasOldMetadataLog?.(id) !== true)
        violate(`the durable term of ${key} decreases from ${before.term} to ${now.term}`);
      newest.set(key, now);
      if (now.votedFor !== null) once(key, now.term, now.votedFor);
    });
    raft.onDiskInvalidated.on(({ key, findsVote }) => {
      const last = key === null ? undefined : newest.get(key);
      // The initial vote file, which an interrupted first start may lose, contains no vote.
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

const TIMEOUT_MS = 1_000; // default election timeout of the simulator
const GRACE_TIMEOUTS = 3;

interface Leading {
  readonly term: number;
  /** Since when the leader has been sending messages without a pause. */
  readonly sinceMs: number;
  spokeMs: number;
}

/**
 * If the leader did not step down, voters that still receive its messages would not elect a new leader. The check uses
 * sent and received messages. The time limit restarts if the leader itself was frozen or busy.
 */
export const checkQuorum: Invariant = {
  name: "check-quorum",
  source: "KIP-996; KAFKA-15489; Ongaro's thesis (Consensus: Bridging Theory and Practice) §6.2",
  says: "A leader steps down if a majority of voters stops responding.",
  only: "raft",
  watch(run, { raft }, violate) {
    const timeoutMs = Number(run.plan.settings["controller.quorum.election.timeout.ms"] ?? TIMEOUT_MS);
    const gracePeriodMs = GRACE_TIMEOUTS * timeoutMs + 1_000;
    const leading = new Map<number, Leading>();
    /** Receiver and sender → the arrival time of the last message. */
    const arrived = new Map<string, number>();
    raft.onArrived.on(({ from, to }) => void arrived.set(`${to} ${from}`, run.sim.nowMs));
    raft.onLeading.on(({ node, key, message }) => {
      const { nowMs } = run.sim;
      const known = leading.get(node.id);
      if (known === undefined || known.term !== message.term || nowMs - known.spokeMs > timeoutMs)
        return void leading.set(node.id, { term: message.term, sinceMs: nowMs, spokeMs: nowMs });
      known.spokeMs = nowMs;
      if (nowMs - known.sinceMs < gracePeriodMs) return;
      const voters = node.lastWritten?.inForce?.members?.voters ?? [];
      const heard = voters.filter(
        ({ id }) => id === node.id || nowMs - (arrived.get(`${node.id} ${id}`) ?? 0) < gracePeriodMs,
      ).length;
      if (heard * 2 <= voters.length && voters.length > 0)
        violate(
          `${key} is still leader in term ${message.term}, but has heard from only ${heard} of ${voters.length} voters in ${gracePeriodMs} ms, including itself`,
        );
    });
  },
};

/** The check reads the disks of leaders, candidates and voters. */
export const leaderCompleteness: Invariant = {
  name: "leader-completeness",
  source: "Raft §5.4.3",
  says: "A leader has every entry that was committed in an earlier term. A voter with a corrupt log does not participate in elections until the log is repaired.",
  only: "raft",
  watch(run, { raft }, violate) {
    /** Index → term in which the entry was announced as committed. */
    const announcedIn: number[] = [0];
    raft.onCommitAnnounced.on(({ term, index }) => {
      for (let i = announcedIn.length; i <= index; i++) announcedIn[i] = term === 0 ? raft.newestTerm : term;
    });
    raft.onLeads.on(({ node, key, message }) => {
      if (run.isCorrupt(node.id)) return;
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
      if (run.hasOldMetadataLog?.(node.id) === true) return; // the other voters have those entries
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

export const voterChange: Invariant = {
  name: "voter-change",
  source: "Ongaro's thesis §4.1; Ongaro's correction of single-server changes, raft-dev 2015",
  says: "Quorum membership changes by one voter at a time. A change starts only after the previous change and an entry of the leader's own term have been committed.",
  only: "raft",
  watch(_, { raft }, violate) {
    const seen = new Set<EntryFact>();
    raft.onEntry.on(({ node, fact }) => {
      if (fact.members === null || seen.has(fact) || fact.index === 1) return;
      seen.add(fact);
      const before = raft.membersBefore(fact);
      if (before?.members == null) return; // the previous membership is in a snapshot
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

export const removedLeaderLeaves: Invariant = {
  name: "removed-leader-leaves",
  source: "KIP-853; Ongaro's thesis §4.2.2",
  says: "A leader that is removed from the quorum announces that its removal is committed, and then steps down.",
  only: "raft",
  watch(run, { raft }, violate) {
    /** Term → when its leader announced its own removal. */
    const farewells = new Map<number, number>();
    raft.onLeading.on(({ node, key, message }) => {
      if (message.kind !== "append") return; // the next part of a snapshot may still be read from disk
      const { nowMs } = run.sim;
      const saidMs = farewells.get(message.term);
      if (saidMs !== undefined && saidMs < nowMs)
        return violate(
          `${key} is still leader in term ${message.term}, ${Math.round(nowMs - saidMs)} ms after it announced its own removal`,
        );
      const inForce = node.lastWritten?.inForce;
      const voters = inForce?.members?.voters.map(memberKey);
      if (inForce != null && inForce.index <= message.five && voters?.includes(key) === false)
        farewells.set(message.term, nowMs);
    });
  },
};
