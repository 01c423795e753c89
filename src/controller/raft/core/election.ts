/**
 * Elections: pre-votes, votes, terms. A voter grants one vote a term, durable before it is sent, to a log as complete as its own. The Raft paper, §5.2 and
 * §5.4.1; Ongaro's thesis, §3.10 (leadership transfer) and §9.6 (pre-vote, KIP-996).
 */
import { isQuorum } from "../members.js";
import { memberKey, ORIGIN, type MemberKey } from "../types.js";
import { isAsComplete } from "./entries.js";
import { becomeLeader } from "./leader.js";
import type { Message, MessageOf } from "./messages.js";
import { learnRenewal, renewalLeftMs } from "./renewal.js";
import {
  enterTerm,
  mayCampaign,
  mayVote,
  restartElectionTimer,
  stepDown,
  voteIsDurable,
  type Out,
  type Raft,
} from "./state.js";

/** When the leader's process has ended, followers start elections in order of their ids, so far apart that the first usually wins. */
const RANK_MS = 25;
/** Followers notice that end at most so far apart. */
const NOTICE_MS = 100;
/** A candidate's timeout doubles with each failed election, up to this factor. */
const BACKOFF_MAX = 8;
/** The most election timeouts that are added for slow disks. */
const DISK_TIMEOUTS_MAX = 10;

/** Starts pre-votes, which find out whether an election could be won without changing any term. */
export function startElection(raft: Raft, out: Out): void {
  raft.leader = null;
  if (!voteIsDurable(raft)) return restartElectionTimer(raft, out.nowMs); // the current election is still in progress
  if (!mayCampaign(raft)) {
    if (raft.role.name !== "leader") raft.role = { name: "follower" };
    restartElectionTimer(raft, out.nowMs);
    return;
  }
  const votes = votesOf(raft);
  raft.role = { name: "prospective", granted: new Set([raft.key]), ...(votes && { votes }) };
  // Pre-votes are cheap, so they are retried after less than an election timeout.
  raft.electionAtMs = out.nowMs + raft.timing.electionMs * (0.3 + 0.3 * raft.draw());
  if (isQuorum(raft.log.members, (key) => key === raft.key)) return becomeCandidate(raft, false, out);
  for (const voter of others(raft)) out.send(voter, { kind: "pre-vote", term: raft.term + 1, last: raft.log.last });
}

function becomeCandidate(raft: Raft, transfer: boolean, out: Out): void {
  raft.term++;
  raft.votedFor = raft.key;
  raft.leaderRenewalMs = null;
  raft.leader = null;
  raft.role = { name: "candidate", granted: new Set() }; // its own vote counts once it is durable
  const backoff = Math.min(2 ** raft.candidacies++, BACKOFF_MAX);
  raft.electionAtMs = out.nowMs + backoff * raft.timing.electionMs * (0.5 + 0.5 * raft.draw());
  out.save();
  for (const voter of others(raft))
    out.promise(voter, { kind: "vote", term: raft.term, last: raft.log.last, transfer });
}

/**
 * Term and vote are durable. The time that this took does not count towards the election timeout. Other members are
 * given twice as long, since they may have to save the term first and then their vote.
 */
export function onVoteSaved(raft: Raft, nowMs: number): void {
  if (raft.leader !== null || raft.votedFor === null) return;
  raft.electionAtMs += Math.min(3 * (nowMs - raft.writing.savedMs), DISK_TIMEOUTS_MAX * raft.timing.electionMs);
}

function votesOf({ role }: Raft): Set<MemberKey> | undefined {
  if (role.name === "candidate") return role.granted;
  return role.name === "prospective" ? role.votes : undefined;
}

/** Counts the votes: after each grant, and once its own vote is durable. */
export function countVotes(raft: Raft, out: Out): void {
  if (raft.role.name !== "candidate") return;
  const { granted } = raft.role;
  if (voteIsDurable(raft)) granted.add(raft.key);
  if (granted.has(raft.key) && isQuorum(raft.log.members, (key) => granted.has(key))) becomeLeader(raft, out);
}

/** Leader stickiness: a member that hears from a leader grants no votes to others. */
function hasLiveLeader(raft: Raft, nowMs: number): boolean {
  return raft.role.name === "leader" || (raft.leader !== null && nowMs < raft.trustUntilMs);
}

/** @returns whether it is granted */
export function onPreVote(raft: Raft, from: MemberKey, request: MessageOf<"pre-vote">, out: Out): boolean {
  if (from === raft.leader && request.term > raft.term) replaceLeader(raft, out); // it has stepped down
  const granted =
    request.term > raft.term &&
    !hasLiveLeader(raft, out.nowMs) &&
    isAsComplete(request.last, raft.log.last) &&
    mayVote(raft) &&
    voteIsDurable(raft) && // a new term would discard the vote that is being saved
    !raft.stalled; // a stalled disk could not make the vote durable
  raft.earlyPreVote = hasLiveLeader(raft, out.nowMs) ? { from, request, atMs: out.nowMs } : null;
  out.send(from, { kind: "pre-vote-answer", term: granted ? request.term : raft.term, granted });
  // Two simultaneous candidates would split the votes of the next term, so one of them waits.
  if (granted && raft.role.name === "prospective" && from < raft.key) {
    raft.role = { name: "follower" };
    raft.electionAtMs = out.nowMs + raft.timing.electionMs * (0.3 + 0.3 * raft.draw());
  }
  return granted;
}

export function onVote(raft: Raft, from: MemberKey, request: MessageOf<"vote">, out: Out): void {
  const reject = () => out.send(from, { kind: "vote-answer", term: raft.term, granted: false });
  // While this member hears from a leader, a candidate must not even change its term, unless the leader itself started a transfer.
  if (request.term > raft.term && hasLiveLeader(raft, out.nowMs) && !request.transfer) return reject();
  if (request.term > raft.term) enterTerm(raft, request.term, out);
  const free = raft.votedFor === null || raft.votedFor === from;
  if (
    request.term < raft.term ||
    !free ||
    raft.leader !== null ||
    !isAsComplete(request.last, raft.log.last) ||
    !mayVote(raft)
  )
    return reject();
  if (raft.votedFor === null) {
    raft.votedFor = from;
    out.save();
  }
  raft.role = { name: "follower" };
  restartElectionTimer(raft, out.nowMs);
  out.promise(from, { kind: "vote-answer", term: raft.term, granted: true, renewalMs: renewalLeftMs(raft, out.nowMs) });
}

export function onPreVoteAnswer(raft: Raft, from: MemberKey, answer: MessageOf<"pre-vote-answer">, out: Out): void {
  if (raft.role.name !== "prospective" || !answer.granted || answer.term !== raft.term + 1) return;
  raft.role.granted.add(from);
  const { granted } = raft.role;
  if (isQuorum(raft.log.members, (key) => granted.has(key))) becomeCandidate(raft, false, out);
}

export function onVoteAnswer(raft: Raft, from: MemberKey, answer: MessageOf<"vote-answer">, out: Out): void {
  const votes = votesOf(raft);
  if (votes === undefined || !answer.granted) return;
  raft.role = { name: "candidate", granted: votes.add(from) };
  learnRenewal(raft, answer.renewalMs, out.nowMs);
  countVotes(raft, out);
}

/** The leader transfers leadership to this member, which becomes a candidate at once, exempt from leader stickiness. */
export function onTimeoutNow(raft: Raft, from: MemberKey, out: Out): void {
  if (from !== raft.leader || raft.role.name !== "follower" || !mayCampaign(raft)) return;
  stepDown(raft, out);
  becomeCandidate(raft, true, out);
}

/**
 * Compares terms first: enters a higher one, and reports the current one to the sender of a lower one.
 * @returns false if the message is outdated
 */
export function settleTerm(
  raft: Raft,
  from: MemberKey,
  message: Exclude<Message, { kind: "vote" | "pre-vote" }>,
  out: Out,
): boolean {
  if (message.kind === "pre-vote-answer" && message.granted) return true; // its term has not begun
  if (message.term > raft.term) enterTerm(raft, message.term, out);
  if (message.term === raft.term) return true;
  const { term } = raft;
  if (message.kind === "append")
    out.send(from, { kind: "append-answer", term, ok: false, previous: 0, match: 0, hint: ORIGIN, round: 0 });
  if (message.kind === "snapshot")
    out.send(from, { kind: "snapshot-answer", term, index: 0, next: 0, done: false, round: 0 });
  return false;
}

/** The leader's process has ended. */
export function onLeaderGone(raft: Raft, out: Out): void {
  raft.heardMs = -Infinity;
  replaceLeader(raft, out);
}

/** Followers of a leader that is known to lead no more need not wait for an election timeout, and may vote for a successor. */
function replaceLeader(raft: Raft, out: Out): void {
  const gone = raft.leader;
  raft.leader = null;
  scheduleEarlyElection(raft, gone, out);
  const early = raft.earlyPreVote; // of a member that has noticed it first
  if (early === null || out.nowMs - early.atMs > NOTICE_MS || !onPreVote(raft, early.from, early.request, out)) return;
  raft.electionAtMs = Math.max(raft.electionAtMs, out.nowMs + RANK_MS); // that one goes first, whatever its rank
}

/** Another voter has connected and there is no leader, as when all have just started: an election need not wait. */
export function onVoterConnected(raft: Raft, out: Out): void {
  if (raft.role.name === "candidate" || raft.leader !== null) return;
  scheduleEarlyElection(raft, null, out);
}

/** A removed member comes last, since it seldom has to lead. */
function scheduleEarlyElection(raft: Raft, gone: MemberKey | null, out: Out): void {
  const ranks = raft.log.members.voters
    .map(memberKey)
    .filter((key) => key !== gone)
    .sort();
  const rank = ranks.indexOf(raft.key);
  const delayMs = (rank < 0 ? ranks.length : rank) * RANK_MS;
  const spreadMs = gone !== null && rank === 0 ? 0 : raft.draw() * 10;
  raft.electionAtMs = Math.min(raft.electionAtMs, out.nowMs + delayMs + spreadMs);
}

function others(raft: Raft): readonly MemberKey[] {
  return raft.log.members.voters.map(memberKey).filter((key) => key !== raft.key);
}
