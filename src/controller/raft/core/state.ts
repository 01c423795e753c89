/** The state of one member, and the changes that all decisions share: entering a term, stepping down, writing, promising. */
import { assert } from "../../../platform/base/assert.js";
import { isVoter } from "../members.js";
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
import type { Entries } from "./entries.js";
import type { Effect, Message, MessageOf, Timing } from "./messages.js";

export interface Raft {
  readonly self: Member;
  readonly key: MemberKey;
  readonly timing: Timing;
  /** A random number in [0, 1). */
  readonly draw: () => number;
  term: Term;
  votedFor: MemberKey | null;
  readonly log: Entries;
  /** The newest, and the one before it, which may still be on its way to a follower. */
  snapshot: Snapshot | null;
  previousSnapshot: Snapshot | null;
  commit: Index;
  applied: Index;
  role: Role;
  leader: MemberKey | null;
  /** When the last message from the leader arrived; -Infinity without one, and once its process is known to have ended. */
  heardMs: number;
  /** The sender of that message; null once this member has led itself. */
  heardFrom: MemberKey | null;
  /** The last message other than a pre-vote from that member, which may have stepped down since. */
  lastContactMs: number;
  /** When this log last had all that the leader had committed; -Infinity if never. */
  caughtUpMs: number;
  electionAtMs: number;
  /** Elections that this member has started since it last saw a commit. */
  candidacies: number;
  /** Until then a follower keeps to its leader, and a leader counts on its majority. */
  trustUntilMs: number;
  /** Until then it is patient, because it has seen a delay. */
  overloadedUntilMs: number;
  /** What the leader of this term has stated; null if nothing. */
  leaderRenewalMs: number | null;
  /** Until then other leaders may renew leases, as far as this member knows. Once it is elected, that covers all earlier ones. */
  renewedUntilMs: number;
  /** The last pre-vote that came while this member heard from a leader. */
  earlyPreVote: { readonly from: MemberKey; readonly request: MessageOf<"pre-vote">; readonly atMs: number } | null;
  readonly writing: Writing;
  /** A sync takes far too long: this member must not lead. */
  stalled: boolean;
  /** Set while the log may lack acknowledged entries; `upTo` is where it must reach, once a leader has reported that. */
  repair: { upTo: Index | null } | null;
  incoming: Incoming | null;
}

export type Role =
  | { readonly name: "follower" }
  /** Collects pre-votes, without changing terms. `votes`: of its election in this term, which late votes can still win. */
  | { readonly name: "prospective"; readonly granted: Set<MemberKey>; readonly votes?: Set<MemberKey> }
  | { readonly name: "candidate"; readonly granted: Set<MemberKey> }
  | LeaderRole;

export interface LeaderRole {
  readonly name: "leader";
  /** The no-op that opened this term: reads and decisions wait until it is applied. */
  readonly firstIndex: Index;
  readonly progress: Map<MemberKey, Progress>;
  heartbeatAtMs: number;
  /** Numbers the messages, so that a response proves that this member still led when it sent them. */
  round: number;
  /** The recent rounds that began with a heartbeat. */
  rounds: readonly { readonly round: number; readonly sentMs: number }[];
  readonly reads: PendingRead[];
  transfer: { readonly to: MemberKey; readonly untilMs: number } | null;
  uncommittedBytes: number;
}

/** The leader's view of one follower. */
export interface Progress {
  /** Up to here its disk has the leader's log. */
  match: Index;
  /** The last reported `match`. A reconnect resets `match` to 0 but not this, which is only for display. */
  reported: Index;
  next: Index;
  /** probe: one append at a time until the logs agree; stream: a pipeline; snapshot: chunks; lost: no connection. */
  state: "probe" | "stream" | "snapshot" | "lost";
  /** A probe is in flight. */
  paused: boolean;
  /** Unacknowledged appends, by last index and size. */
  readonly inflight: { readonly last: Index; readonly bytes: number }[];
  inflightBytes: number;
  heardMs: number;
  /** When any message other than a pre-vote came from it. */
  lastContactMs: number;
  round: number;
  /** The commit index at its last response. With steady writes a follower never has the current one. */
  goal: Index;
  /** When it last reached `goal`, and since when it has done so without a gap of an election timeout. */
  caughtUpMs: number;
  caughtUpSinceMs: number;
  /** `follows`: the first round after the chunk was sent; null without one. A follower that has acknowledged it has received the chunk. */
  snapshot: { readonly of: Snapshot; position: number; sentMs: number; follows: number | null } | null;
}

export interface PendingRead {
  readonly id: number;
  /** Null until an entry of this term is committed: before that the commit index may be behind. */
  index: Index | null;
  round: number;
}

/** A snapshot that the leader is sending. */
export interface Incoming extends LogPoint {
  readonly from: MemberKey;
  readonly total: number;
  bytes: number;
  round: number;
}

/** Progress of writes to the disk, and messages that wait for them. */
export interface Writing {
  /** Write effects so far. */
  count: number;
  /** Number of these on the disk. */
  synced: number;
  /** `count` at the last save of term and vote. */
  savedAt: number;
  /** When that save began. */
  savedMs: number;
  /** Log ends by the `count` that makes them durable, ascending. */
  marks: { readonly count: number; index: Index }[];
  /** Up to here the log is on the disk. */
  durable: Index;
  /** Messages that promise durability, held until the writes are on the disk. */
  held: { readonly count: number; readonly to: MemberKey; readonly message: Message }[];
}

export interface Restored {
  readonly hard: HardState;
  /** Durable, all of it. */
  readonly log: Entries;
  readonly snapshot: Snapshot | null;
  readonly previousSnapshot: Snapshot | null;
  /** The log may lack acknowledged entries. */
  readonly damaged: boolean;
}

export function makeRaft(self: Member, restored: Restored, timing: Timing, draw: () => number, nowMs: number): Raft {
  const { log, snapshot } = restored;
  const applied = snapshot?.index ?? 0;
  assert(log.base.index <= applied, "a snapshot covers everything before the log");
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
    electionAtMs: nowMs + timing.electionMs * (0.3 + draw() * 0.7), // pre-votes do not disturb a leader, so the first one need not wait long
    candidacies: 0,
    trustUntilMs: -Infinity,
    overloadedUntilMs: -Infinity,
    leaderRenewalMs: null,
    renewedUntilMs: restored.hard.term === 0 ? nowMs : nowMs + 2 * timing.electionMs, // an earlier process may have followed a leader just now
    earlyPreVote: null,
    writing: { count: 0, synced: 0, savedAt: 0, savedMs: nowMs, marks: [], durable: log.last.index, held: [] },
    stalled: false,
    repair: restored.damaged ? { upTo: null } : null,
    incoming: null,
  };
}

/** Collects the effects of one step, and applies writes to the state. */
export class Out {
  readonly effects: Effect[] = [];

  constructor(
    readonly raft: Raft,
    readonly nowMs: number,
  ) {}

  push(effect: Effect): void {
    this.effects.push(effect);
  }

  send(to: MemberKey, message: Message): void {
    this.effects.push({ do: "send", to, message });
  }

  /** Sent once all writes so far are durable. */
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

  /** Term and vote, as one record. */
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
export function voteIsDurable(raft: Raft): boolean {
  return raft.writing.savedAt <= raft.writing.synced;
}

/** Becomes a follower in the same term. The vote is kept: another candidate of this term must not get it too. */
export function stepDown(raft: Raft, out: Out): void {
  failReads(raft, out);
  raft.role = { name: "follower" };
  raft.leader = null;
  restartElectionTimer(raft, out.nowMs);
}

/** Moves to a higher term as a follower; the vote of the old term has no meaning in it. */
export function enterTerm(raft: Raft, term: Term, out: Out): void {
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

export function restartElectionTimer(raft: Raft, nowMs: number): void {
  raft.electionAtMs = nowMs + raft.timing.electionMs * (1 + raft.draw());
}

function failReads(raft: Raft, out: Out): void {
  if (raft.role.name !== "leader") return;
  for (const read of raft.role.reads) out.push({ do: "read-failed", id: read.id });
  raft.role.reads.length = 0;
}

/** A member that may lack acknowledged entries must not vote: it might elect a leader that lacks them too. */
export function mayVote(raft: Raft): boolean {
  return raft.repair === null;
}

export function mayCampaign(raft: Raft): boolean {
  return mayVote(raft) && !raft.stalled && (isVoter(raft.log.members, raft.key) || mayStillBeNeeded(raft));
}

/** Its removal may not be committed: if only its log has that entry, no other member can win, and it must lead until they have it too. Ongaro's thesis, §4.2.2. */
function mayStillBeNeeded({ log, commit, key }: Raft): boolean {
  return log.membersIndex > commit && isVoter(log.membersAt(log.membersIndex - 1), key);
}

/** When `tick` should come next. */
export function nextTickMs(raft: Raft): number {
  return raft.role.name === "leader" ? Math.min(raft.role.heartbeatAtMs, raft.trustUntilMs) : raft.electionAtMs;
}

/** Holds between any two events. */
export function checkRaft(raft: Raft): void {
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
