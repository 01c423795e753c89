/**
 * The state of one Raft member, and the operations that all roles share: entering a term, stepping down, writing, and
 * deferring messages until writes are durable.
 */
import { assert } from "../../../platform/base/assert.js";
import { isVoter } from "../membership-codec-and-majority.js";
import {
  memberKey,
  type Entry,
  type HardState,
  type Index,
  type LogPoint,
  type Member,
  type MemberKey,
  type Snapshot,
  type Term,
} from "../types.js";
import type { InMemoryLog } from "./in-memory-log.js";
import type { Effect, Message, MessageOf, Timing } from "./messages.js";

export interface RaftState {
  readonly self: Member;
  readonly key: MemberKey;
  readonly timing: Timing;
  /** A random number in [0, 1). */
  readonly draw: () => number;
  /** The current term. It is persisted and never decreases. */
  term: Term;
  /** The candidate that received this member's vote in the current term. It is persisted with the term. */
  votedFor: MemberKey | null;
  readonly log: InMemoryLog;
  /** The newest snapshot, or null if none exists. */
  snapshot: Snapshot | null;
  /** The snapshot before the newest, which is kept because a follower may still be receiving it. */
  previousSnapshot: Snapshot | null;
  /** The highest index known to be committed. */
  commit: Index;
  /** The highest index passed to the state machine. It never exceeds `commit`. */
  applied: Index;
  role: Role;
  /** The current term's leader, or null if it is unknown or considered lost. */
  leader: MemberKey | null;
  /** When the leader's last message arrived. -Infinity if none has, or if the leader's process has exited. */
  heardMs: number;
  /** The leader whose message set `heardMs`. Reset to null when this member becomes leader. */
  heardFrom: MemberKey | null;
  /** When `heardFrom`, which may have stepped down since, last sent a message other than a pre-vote. */
  lastContactMs: number;
  /** When this log last contained all of the leader's committed entries; -Infinity if it never has. */
  caughtUpMs: number;
  /** When this member starts its next pre-vote, unless it is the leader. */
  electionAtMs: number;
  /** Elections that this member has started since it last saw a commit. */
  candidacies: number;
  /** For a follower, the end of leader stickiness. For a leader, the check-quorum deadline. */
  trustUntilMs: number;
  /** Until this time, the member uses longer timeouts because it has observed a delay. */
  overloadedUntilMs: number;
  /** The lease renewal period that this term's leader announced, or null if it announced none. */
  leaderRenewalMs: number | null;
  /**
   * The latest known time until which another leader may renew leases. Once this member is elected, the value covers
   * all earlier leaders.
   */
  renewedUntilMs: number;
  /** The last pre-vote rejected because of leader stickiness. It is reconsidered if the leader is lost soon after. */
  earlyPreVote: { readonly from: MemberKey; readonly request: MessageOf<"pre-vote">; readonly atMs: number } | null;
  readonly writing: Writing;
  /** True while an fsync is taking far too long. A stalled member must not be leader. */
  stalled: boolean;
  /**
   * Set while the log may be missing acknowledged entries. `upTo` is the index to recover, once a leader reports it.
   */
  repair: { upTo: Index | null } | null;
  /** The snapshot that is being received or verified. */
  incoming: Incoming | null;
}

export type Role =
  | { readonly name: "follower" }
  /**
   * Collects pre-votes. `votes` holds the votes of an earlier candidacy in this term, which late votes can still win.
   */
  | { readonly name: "prospective"; readonly granted: Set<MemberKey>; readonly votes?: Set<MemberKey> }
  | { readonly name: "candidate"; readonly granted: Set<MemberKey> }
  | LeaderRole;

export interface LeaderRole {
  readonly name: "leader";
  /** The no-op that opened this term: reads and decisions wait until it is applied. */
  readonly firstIndex: Index;
  /** The replication state of every other member, including learners. */
  readonly progress: Map<MemberKey, Progress>;
  /** When the next heartbeat is due. */
  heartbeatAtMs: number;
  /** A counter that followers echo, so that a response proves that this member was leader when the round was sent. */
  round: number;
  /** The recent rounds that began with a heartbeat. */
  rounds: readonly { readonly round: number; readonly sentMs: number }[];
  /** The linearizable reads that are waiting for a quorum, oldest first. */
  readonly reads: PendingRead[];
  /** The target and deadline of a leadership transfer. Proposals are rejected while it is set. */
  transfer: { readonly to: MemberKey; readonly untilMs: number } | null;
  /** The payload size of this term's uncommitted entries. */
  uncommittedBytes: number;
}

/** The leader's view of one follower. */
export interface Progress {
  /** The highest index that is known to be durable on the follower and to match the leader's log. */
  match: Index;
  /** The last reported `match`. A reconnect resets `match` to 0 but not this, which is only for display. */
  reported: Index;
  /** The index of the next entry to send. */
  next: Index;
  /** probe: one append at a time until the logs agree; stream: a pipeline; snapshot: chunks; lost: no connection. */
  state: "probe" | "stream" | "snapshot" | "lost";
  /** A probe is in flight. */
  paused: boolean;
  /** Unacknowledged appends, by last index and size. */
  readonly inflight: { readonly last: Index; readonly bytes: number }[];
  /** The total size of `inflight`. */
  inflightBytes: number;
  /** When the follower last responded to an append or a snapshot chunk. */
  heardMs: number;
  /** When the last message other than a pre-vote arrived from the follower. */
  lastContactMs: number;
  /** The highest round that the follower has acknowledged. */
  round: number;
  /**
   * The commit index at the follower's last response. Reaching this index counts as caught up, because under steady
   * writes a follower may never have the current commit index.
   */
  goal: Index;
  /** When the follower last reached `goal`. */
  caughtUpMs: number;
  /**
   * The snapshot transfer in progress. `follows` is the first round started after the current chunk was sent, or null.
   * Once the follower acknowledges that round, the chunk is no longer in flight.
   */
  snapshot: { readonly of: Snapshot; position: number; sentMs: number; follows: number | null } | null;
}

export interface PendingRead {
  readonly id: number;
  /**
   * The read index. Null until an entry of this term is committed, because the commit index may be stale until then.
   */
  index: Index | null;
  /** The round that a quorum must acknowledge before the read completes. */
  round: number;
}

/** A snapshot that the leader is sending. */
export interface Incoming extends LogPoint {
  readonly from: MemberKey;
  /** The snapshot's size in bytes. */
  readonly total: number;
  /** The number of bytes received so far. */
  bytes: number;
  /** The round of the latest chunk, which the final response echoes. */
  round: number;
}

/** Progress of writes to the disk, and messages that wait for them. */
export interface Writing {
  /** The number of write effects issued so far. */
  count: number;
  /** The number of write effects that are durable. */
  synced: number;
  /** `count` at the last save of term and vote. */
  savedAt: number;
  /** When the last save of the term and vote began. */
  savedMs: number;
  /** For each pending append, in ascending order: the log is durable up to `index` once `count` writes are synced. */
  marks: { readonly count: number; index: Index }[];
  /** The highest log index that is durable. */
  durable: Index;
  /** Messages that promise durability, held until the writes are on the disk. */
  held: { readonly count: number; readonly to: MemberKey; readonly message: Message }[];
}

export interface Restored {
  readonly hard: HardState;
  /** The recovered log. All its entries are durable. */
  readonly log: InMemoryLog;
  readonly snapshot: Snapshot | null;
  readonly previousSnapshot: Snapshot | null;
  /** The log may lack acknowledged entries. */
  readonly corrupt: boolean;
}

export function makeRaft(
  self: Member,
  restored: Restored,
  timing: Timing,
  draw: () => number,
  nowMs: number,
): RaftState {
  const { log, snapshot } = restored;
  const applied = snapshot?.index ?? 0;
  assert(log.base.index <= applied, "a snapshot covers everything before the log");
  // Before the restart, this member may have just acknowledged a leader's heartbeat.
  // Pre-votes do not disturb a leader, so the first one need not wait long.
  return {
    self,
    key: memberKey(self),
    timing,
    draw,
    term: restored.hard.term,
    votedFor: restored.hard.votedFor,
    log,
    snapshot,
    previousSnapshot: restored.previousSnapshot,
    commit: applied,
    applied,
    role: { name: "follower" },
    leader: null,
    heardMs: -Infinity,
    heardFrom: null,
    lastContactMs: -Infinity,
    caughtUpMs: -Infinity,
    electionAtMs: nowMs + timing.electionMs * (0.3 + draw() * 0.7),
    candidacies: 0,
    trustUntilMs: -Infinity,
    overloadedUntilMs: -Infinity,
    leaderRenewalMs: null,
    renewedUntilMs: restored.hard.term === 0 ? nowMs : nowMs + 2 * timing.electionMs,
    earlyPreVote: null,
    writing: { count: 0, synced: 0, savedAt: 0, savedMs: nowMs, marks: [], durable: log.last.index, held: [] },
    stalled: false,
    repair: restored.corrupt ? { upTo: null } : null,
    incoming: null,
  };
}

/** Collects the effects of one step, and applies writes to the state. */
export class Outbox {
  readonly effects: Effect[] = [];

  constructor(
    readonly raft: RaftState,
    readonly nowMs: number,
  ) {}

  push(effect: Effect): void {
    this.effects.push(effect);
  }

  send(to: MemberKey, message: Message): void {
    this.effects.push({ do: "send", to, message });
  }

  /** Sends a message once all writes issued so far are durable. */
  promise(to: MemberKey, message: Message): void {
    const { writing } = this.raft;
    if (writing.count <= writing.synced) return this.send(to, message);
    const before = writing.held.at(-1);
    // On a stalled disk, heartbeat responses must not pile up: the newest replaces the others.
    if (
      before !== undefined &&
      before.count === writing.count &&
      before.to === to &&
      before.message.kind === "append-answer" &&
      message.kind === "append-answer"
    )
      writing.held.pop();
    writing.held.push({ count: writing.count, to, message });
  }

  /** Persists the term and the vote atomically. */
  save(): void {
    const { raft } = this;
    raft.writing.count++;
    raft.writing.savedAt = raft.writing.count;
    raft.writing.savedMs = this.nowMs;
    this.push({ do: "save", state: { term: raft.term, votedFor: raft.votedFor } });
  }

  append(entries: readonly Entry[]): void {
    const { log, writing } = this.raft;
    for (const entry of entries) log.append(entry);
    writing.count++;
    writing.marks.push({ count: writing.count, index: log.last.index });
    this.push({ do: "append", entries });
  }

  truncate(from: Index): void {
    const { raft } = this;
    assert(from > raft.commit, "committed entries are never truncated");
    assert(raft.role.name !== "leader", "a leader never truncates its own log");
    raft.log.truncate(from);
    raft.writing.count++;
    raft.writing.durable = Math.min(raft.writing.durable, from - 1);
    for (const mark of raft.writing.marks) mark.index = Math.min(mark.index, from - 1);
    this.push({ do: "truncate", from, term: raft.log.last.term });
  }

  reset(to: Snapshot): void {
    const { raft } = this;
    raft.log.reset({ index: to.index, term: to.term }, to.members);
    raft.writing.count++;
    raft.writing.marks = [];
    raft.writing.durable = to.index; // the snapshot is durable, and recovery drops a log that does not match it
    this.push({ do: "reset", to: { index: to.index, term: to.term } });
  }

  compact(to: LogPoint): void {
    const { raft } = this;
    raft.log.compact(to);
    raft.writing.count++;
    this.push({ do: "compact", to });
  }
}

/** The vote of this term is on the disk. */
export function voteIsDurable(raft: RaftState): boolean {
  return raft.writing.savedAt <= raft.writing.synced;
}

/** Becomes a follower in the same term. The vote is kept: another candidate of this term must not get it too. */
export function stepDown(raft: RaftState, out: Outbox): void {
  failReads(raft, out);
  raft.role = { name: "follower" };
  raft.leader = null;
  restartElectionTimer(raft, out.nowMs);
}

/** Moves to a higher term as a follower; the vote of the old term has no meaning in it. */
export function enterTerm(raft: RaftState, term: Term, out: Outbox): void {
  assert(term > raft.term, "terms only rise");
  failReads(raft, out);
  raft.term = term;
  raft.votedFor = null;
  raft.leaderRenewalMs = null;
  raft.role = { name: "follower" };
  raft.leader = null;
  restartElectionTimer(raft, out.nowMs);
  out.save();
}

export function restartElectionTimer(raft: RaftState, nowMs: number): void {
  raft.electionAtMs = nowMs + raft.timing.electionMs * (1 + raft.draw());
}

function failReads(raft: RaftState, out: Outbox): void {
  if (raft.role.name !== "leader") return;
  for (const read of raft.role.reads) out.push({ do: "read-failed", id: read.id });
  raft.role.reads.length = 0;
}

/** A member that may lack acknowledged entries must not vote: it might elect a leader that lacks them too. */
export function mayVote(raft: RaftState): boolean {
  return raft.repair === null;
}

export function mayCampaign(raft: RaftState): boolean {
  return mayVote(raft) && !raft.stalled && (isVoter(raft.log.members, raft.key) || mayStillBeNeeded(raft));
}

/**
 * Whether this member's removal is still uncommitted. If only its log has that entry, possibly no other member can win,
 * so it must be able to lead until the entry is replicated. Ongaro's thesis, §4.2.2.
 */
function mayStillBeNeeded({ log, commit, key }: RaftState): boolean {
  return log.membersIndex > commit && isVoter(log.membersAt(log.membersIndex - 1), key);
}

/** The time at which the driver should deliver the next `tick` event. */
export function nextTickMs(raft: RaftState): number {
  return raft.role.name === "leader" ? Math.min(raft.role.heartbeatAtMs, raft.trustUntilMs) : raft.electionAtMs;
}

/** Asserts the invariants that hold between any two events. */
export function checkRaft(raft: RaftState): void {
  const { log, writing, role } = raft;
  assert(log.base.index <= (raft.snapshot?.index ?? 0), "compacted entries are in a snapshot");
  assert(raft.commit >= (raft.snapshot?.index ?? 0), "a snapshot has only committed entries");
  assert(raft.commit <= log.last.index, "committed entries are in the log");
  assert(raft.applied <= raft.commit, "only committed entries are applied");
  assert(writing.durable <= log.last.index, "durable entries are in the log");
  assert(writing.synced <= writing.count, "only requested writes are synced");
  assert(log.last.term <= raft.term, "no entry has a later term");
  if (role.name !== "leader") return;
  assert(raft.votedFor === raft.key, "a leader voted for itself in its term");
  assert(raft.repair === null, "a damaged log does not lead");
  for (const progress of role.progress.values())
    assert(progress.match <= log.last.index, "no follower has more of the log than its leader");
}
