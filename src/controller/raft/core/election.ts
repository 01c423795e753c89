/**
 * Elections: pre-votes, votes and terms. A voter grants one vote per term, only to a candidate whose log is at least as
 * up to date as its own, and persists the vote before sending it. The Raft paper, §5.2 and §5.4.1; Ongaro's thesis,
 * §3.10 (leadership transfer) and §9.6 (pre-vote, KIP-996).
 */
import { isQuorum } from "../membership-codec-and-majority.js";
import { memberKey, ORIGIN, type MemberKey } from "../types.js";
import { isAsComplete } from "./in-memory-log.js";
import { becomeLeader } from "./leader.js";
import type { Message, MessageOf } from "./messages.js";
import { learnRenewal, renewalLeftMs } from "./broker-lease-window.js";
import {
  enterTerm,
  mayCampaign,
  mayVote,
  restartElectionTimer,
  stepDown,
  voteIsDurable,
  type Outbox,
  type RaftState,
} from "./raft-state.js";

/** After the leader's process exits, followers campaign in id order at this interval, so the first usually wins. */
const RANK_MS = 25;
/** The maximum expected difference between the times at which followers detect the leader's exit. */
const NOTICE_MS = 100;
/** A candidate's timeout doubles with each failed election, up to this factor. */
const BACKOFF_MAX = 8;
/** The maximum extension of an election for slow disks, in election timeouts. */
const DISK_TIMEOUTS_MAX = 10;

/** Starts pre-votes, which find out whether an election could be won without changing any term. */
export function startElection(raft: RaftState, out: Outbox): void {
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

function becomeCandidate(raft: RaftState, transfer: boolean, out: Outbox): void {
  raft.term++;
  raft.votedFor = raft.key;
  raft.leaderRenewalMs = null;
  raft.leader = null;
  // The candidate's own vote counts only once it is durable.
  raft.role = { name: "candidate", granted: new Set() };
  const backoff = Math.min(2 ** raft.candidacies++, BACKOFF_MAX);
  raft.electionAtMs = out.nowMs + backoff * raft.timing.electionMs * (0.5 + 0.5 * raft.draw());
  out.save();
  for (const voter of others(raft))
    out.promise(voter, { kind: "vote", term: raft.term, last: raft.log.last, transfer });
}

/**
 * Extends the election timeout after the term and vote have been persisted. The extension is the duration of that
 * write, plus twice that duration for other members, which may have to persist the term and the vote separately.
 */
export function onVoteSaved(raft: RaftState, nowMs: number): void {
  if (raft.leader !== null || raft.votedFor === null) return;
  raft.electionAtMs += Math.min(3 * (nowMs - raft.writing.savedMs), DISK_TIMEOUTS_MAX * raft.timing.electionMs);
}

function votesOf({ role }: RaftState): Set<MemberKey> | undefined {
  if (role.name === "candidate") return role.granted;
  return role.name === "prospective" ? role.votes : undefined;
}

/** Counts the votes. Called after each granted vote, and when the candidate's own vote becomes durable. */
export function countVotes(raft: RaftState, out: Outbox): void {
  if (raft.role.name !== "candidate") return;
  const { granted } = raft.role;
  if (voteIsDurable(raft)) granted.add(raft.key);
  if (granted.has(raft.key) && isQuorum(raft.log.members, (key) => granted.has(key))) becomeLeader(raft, out);
}

/** Leader stickiness: a member that is in contact with a leader grants no votes to other candidates. */
function hasLiveLeader(raft: RaftState, nowMs: number): boolean {
  return raft.role.name === "leader" || (raft.leader !== null && nowMs < raft.trustUntilMs);
}

/** Responds to a pre-vote request. @returns whether the pre-vote was granted */
export function onPreVote(raft: RaftState, from: MemberKey, request: MessageOf<"pre-vote">, out: Outbox): boolean {
  // A pre-vote from the leader means that the leader has stepped down.
  if (from === raft.leader && request.term > raft.term) replaceLeader(raft, out);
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

export function onVote(raft: RaftState, from: MemberKey, request: MessageOf<"vote">, out: Outbox): void {
  const reject = () => out.send(from, { kind: "vote-answer", term: raft.term, granted: false });
  // While the leader is alive, a candidate must not even raise this member's term, except in a leadership transfer.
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

export function onPreVoteResponse(
  raft: RaftState,
  from: MemberKey,
  response: MessageOf<"pre-vote-answer">,
  out: Outbox,
): void {
  if (raft.role.name !== "prospective" || !response.granted || response.term !== raft.term + 1) return;
  raft.role.granted.add(from);
  const { granted } = raft.role;
  if (isQuorum(raft.log.members, (key) => granted.has(key))) becomeCandidate(raft, false, out);
}

export function onVoteResponse(
  raft: RaftState,
  from: MemberKey,
  response: MessageOf<"vote-answer">,
  out: Outbox,
): void {
  const votes = votesOf(raft);
  if (votes === undefined || !response.granted) return;
  raft.role = { name: "candidate", granted: votes.add(from) };
  learnRenewal(raft, response.renewalMs, out.nowMs);
  countVotes(raft, out);
}

/** Handles a leadership transfer: this member becomes a candidate immediately, exempt from leader stickiness. */
export function onTimeoutNow(raft: RaftState, from: MemberKey, out: Outbox): void {
  if (from !== raft.leader || raft.role.name !== "follower" || !mayCampaign(raft)) return;
  stepDown(raft, out);
  becomeCandidate(raft, true, out);
}

/**
 * Compares a message's term with the current term. A higher term is adopted, and a leader with a lower term is sent the
 * current term.
 * @returns false if the message is stale
 */
export function settleTerm(
  raft: RaftState,
  from: MemberKey,
  message: Exclude<Message, { kind: "vote" | "pre-vote" }>,
  out: Outbox,
): boolean {
  // A granted pre-vote carries a future term, which must not be adopted.
  if (message.kind === "pre-vote-answer" && message.granted) return true;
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
export function onLeaderGone(raft: RaftState, out: Outbox): void {
  raft.heardMs = -Infinity;
  replaceLeader(raft, out);
}

/** Forgets a leader that has exited or stepped down, so that this member can vote and campaign without a timeout. */
function replaceLeader(raft: RaftState, out: Outbox): void {
  const gone = raft.leader;
  raft.leader = null;
  scheduleEarlyElection(raft, gone, out);
  // Reconsider the pre-vote of a member that detected the loss of the leader earlier.
  const early = raft.earlyPreVote;
  if (early === null || out.nowMs - early.atMs > NOTICE_MS || !onPreVote(raft, early.from, early.request, out)) return;
  // That member campaigns first, regardless of its rank.
  raft.electionAtMs = Math.max(raft.electionAtMs, out.nowMs + RANK_MS);
}

/** Another voter has connected and there is no leader, as when all have just started: an election need not wait. */
export function onVoterConnected(raft: RaftState, out: Outbox): void {
  if (raft.role.name === "candidate" || raft.leader !== null) return;
  scheduleEarlyElection(raft, null, out);
}

/** Schedules an election after a delay based on id order. A removed member is last, because it rarely has to lead. */
function scheduleEarlyElection(raft: RaftState, gone: MemberKey | null, out: Outbox): void {
  const ranks = raft.log.members.voters
    .map(memberKey)
    .filter((key) => key !== gone)
    .sort();
  const rank = ranks.indexOf(raft.key);
  const delayMs = (rank < 0 ? ranks.length : rank) * RANK_MS;
  const spreadMs = gone !== null && rank === 0 ? 0 : raft.draw() * 10;
  raft.electionAtMs = Math.min(raft.electionAtMs, out.nowMs + delayMs + spreadMs);
}

function others(raft: RaftState): readonly MemberKey[] {
  return raft.log.members.voters.map(memberKey).filter((key) => key !== raft.key);
}
