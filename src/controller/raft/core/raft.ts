/**
 * Raft as a state machine without I/O: `step` takes one event and returns effects, whose order matters for safety. The
 * files in this directory cite the Raft paper ("In Search of an Understandable Consensus Algorithm", extended version)
 * and Ongaro's thesis ("Consensus: Bridging Theory and Practice").
 *
 *   follower ─timeout─▶ prospective ─pre-votes─▶ candidate ─votes─▶ leader ─quorum lost, disk stalled─▶ follower
 *
 * Import order: state ◀ timeouts, renewal ◀ membership, progress ◀ reads ◀ leader, follower ◀ election ◀ raft.
 */
import { assert, unreachable } from "../../../platform/base/assert.js";
import type { LeaderLossCause } from "../../../platform/base/cluster-event-types.js";
import type { MemberKey, Snapshot } from "../types.js";
import {
  countVotes,
  onLeaderGone,
  onPreVote,
  onPreVoteResponse,
  onTimeoutNow,
  onVote,
  onVoteResponse,
  onVoterConnected,
  onVoteSaved,
  settleTerm,
  startElection,
} from "./election.js";
import { endRepair, onAppend, onInstalled, onInstallFailed, onSnapshot } from "./follower.js";
import {
  onAppendResponse,
  onLeaderTick,
  onPeerConnected,
  onPeerLost,
  onSnapshotResponse,
  onTransfer,
  propose,
  tryCommit,
} from "./leader.js";
import type { Effect, Event, Message } from "./messages.js";
import { checkQuorum, onProcessPause } from "./adaptive-election-timeouts.js";
import { onRead } from "./reads.js";
import { checkRaft, Outbox, stepDown, type RaftState } from "./raft-state.js";

export function step(raft: RaftState, event: Event, nowMs: number): readonly Effect[] {
  const out = new Outbox(raft, nowMs);
  const before = leadership(raft);
  switch (event.kind) {
    case "message":
      onMessage(raft, event.from, event.message, out);
      break;
    case "tick":
      onTick(raft, out);
      break;
    case "held-up":
      onProcessPause(raft, event.forMs, nowMs);
      break;
    case "synced":
      onSynced(raft, event.writes, out);
      break;
    case "propose":
      propose(raft, event.entry, out);
      break;
    case "read":
      onRead(raft, event.id, out);
      break;
    case "transfer":
      onTransfer(raft, event.to, out);
      break;
    case "connected":
      if (raft.role.name === "leader") onPeerConnected(raft, raft.role, event.peer, out);
      else onVoterConnected(raft, out);
      break;
    case "disconnected":
      if (raft.role.name === "leader") onPeerLost(raft.role, event.peer);
      else if (event.refused && event.peer === raft.leader) onLeaderGone(raft, out);
      break;
    case "older-copy":
      raft.repair = { upTo: null };
      if (raft.role.name !== "follower") stepDown(raft, out);
      break;
    case "disk":
      raft.stalled = event.stalled;
      if (event.stalled && raft.role.name === "leader") stepDown(raft, out);
      break;
    case "compacted":
      onCompacted(raft, event.snapshot, out);
      break;
    case "installed":
      onInstalled(raft, event.snapshot, out);
      break;
    case "install-failed":
      onInstallFailed(raft, event.point);
      break;
    default:
      unreachable(event);
  }
  applyCommitted(raft, out);
  const after = leadership(raft);
  const isLost = before.leader !== null && before.leader !== after.leader;
  if (before.leader !== after.leader || before.term !== after.term || before.ready !== after.ready)
    out.push({
      do: "lead",
      ...after,
      ...(isLost ? { cause: causeOf(event, before.self, after.term > before.term) } : {}),
    });
  checkRaft(raft);
  return out.effects;
}

function causeOf(event: Event, hasLed: boolean, isNewTerm: boolean): LeaderLossCause {
  if (event.kind === "tick") return hasLed ? "no-majority" : "silence";
  if (event.kind === "disconnected") return "refused";
  if (event.kind === "disk") return "disk-stalled";
  const message = event.kind === "message" ? event.message : null;
  if (message?.kind === "pre-vote" || event.kind === "older-copy") return "stepped-down";
  if (message?.kind === "timeout-now" || (message?.kind === "vote" && message.transfer)) return "transfer";
  return isNewTerm ? "newer-term" : "removed";
}

function onTick(raft: RaftState, out: Outbox): void {
  const { role } = raft;
  if (role.name !== "leader") {
    if (out.nowMs >= raft.electionAtMs) startElection(raft, out);
  } else if (checkQuorum(raft, role, out.nowMs)) onLeaderTick(raft, role, out);
  else {
    // Another leader may already exist. The pre-vote signals to reachable followers that this leader has stepped down.
    stepDown(raft, out);
    startElection(raft, out);
  }
}

function onMessage(raft: RaftState, from: MemberKey, message: Message, out: Outbox): void {
  // A pre-vote does not count as contact: a node that cannot receive sends them forever, but its broker is unusable.
  if (message.kind === "pre-vote") return void onPreVote(raft, from, message, out);
  const progress = raft.role.name === "leader" ? raft.role.progress.get(from) : undefined;
  if (progress !== undefined) progress.lastContactMs = out.nowMs;
  if (from === raft.heardFrom) raft.lastContactMs = out.nowMs;
  if (message.kind === "vote") return onVote(raft, from, message, out);
  if (!settleTerm(raft, from, message, out)) return;
  switch (message.kind) {
    case "pre-vote-answer":
      return onPreVoteResponse(raft, from, message, out);
    case "vote-answer":
      return onVoteResponse(raft, from, message, out);
    case "append":
      return onAppend(raft, from, message, out);
    case "append-answer":
      return onAppendResponse(raft, from, message, out);
    case "snapshot":
      return onSnapshot(raft, from, message, out);
    case "snapshot-answer":
      return onSnapshotResponse(raft, from, message, out);
    case "timeout-now":
      return onTimeoutNow(raft, from, out);
    default:
      unreachable(message);
  }
}

/** Writes are durable: sends the messages that waited for them, and counts votes and commits that need them. */
function onSynced(raft: RaftState, writes: number, out: Outbox): void {
  const { writing } = raft;
  assert(writes >= writing.synced && writes <= writing.count, "a sync covers only requested writes");
  if (writing.synced < writing.savedAt && writing.savedAt <= writes) onVoteSaved(raft, out.nowMs);
  writing.synced = writes;
  const reached = writing.marks.filter((mark) => mark.count <= writes);
  writing.marks = writing.marks.slice(reached.length);
  for (const mark of reached) writing.durable = Math.max(writing.durable, mark.index);

  const held = writing.held;
  writing.held = held.filter((pending) => pending.count > writes);
  // Messages that were deferred in an earlier term are stale, and are dropped.
  for (const pending of held)
    if (pending.count <= writes && pending.message.term === raft.term) out.send(pending.to, pending.message);

  endRepair(raft, out);
  countVotes(raft, out);
  tryCommit(raft, out);
}

/** Keeps entries since the previous snapshot, so that a follower that is a little behind needs no snapshot. */
function onCompacted(raft: RaftState, snapshot: Snapshot, out: Outbox): void {
  assert(snapshot.index <= raft.applied, "a snapshot has only applied entries");
  // A newer snapshot from the leader was installed in the meantime.
  if (snapshot.index <= (raft.snapshot?.index ?? 0)) return;
  raft.previousSnapshot = raft.snapshot;
  raft.snapshot = snapshot;
  const keep = raft.previousSnapshot;
  if (keep !== null && keep.index > raft.log.base.index) out.compact({ index: keep.index, term: keep.term });
}

function applyCommitted(raft: RaftState, out: Outbox): void {
  if (raft.applied >= raft.commit) return;
  const entries = raft.log.slice(raft.applied + 1, raft.commit + 1);
  assert(entries.length === raft.commit - raft.applied, "committed entries are in the log");
  raft.applied = raft.commit;
  raft.candidacies = 0;
  out.push({ do: "apply", entries });
}

function leadership(raft: RaftState): Omit<Extract<Effect, { do: "lead" }>, "do"> {
  const { role } = raft;
  return {
    leader: raft.leader,
    term: raft.term,
    self: role.name === "leader",
    ready: role.name === "leader" && raft.applied >= role.firstIndex,
  };
}
