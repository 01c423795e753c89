/**
 * The leader role: opens the term, appends proposals, processes responses, commits by quorum, and steps down. The Raft
 * paper, §5.4.2 (commits); Ongaro's thesis, §3.10 (leadership transfer) and §4.2.2 (a leader that removes itself).
 */
import { assert } from "../../../platform/base/assert.js";
import { decodeMembership, isVoter, quorumValue } from "../membership-codec-and-majority.js";
import { memberKey, PAYLOAD_MAX_BYTES, SLOW_TO_APPLY_BYTES, type Entry, type MemberKey } from "../types.js";
import { mayChange } from "./membership.js";
import { minLeaderTimeoutMs, type MessageOf } from "./messages.js";
import { noteDelay } from "./adaptive-election-timeouts.js";
import { announce, arrived, probe, replicate, restart, sendChunk, trackMembers } from "./replication-to-follower.js";
import { confirmReads } from "./reads.js";
import { beginRound } from "./broker-lease-window.js";
import { stepDown, type LeaderRole, type Outbox, type Progress, type RaftState } from "./raft-state.js";

/** The maximum delay before followers are sent a new commit index while later entries are still uncommitted. */
const COMMIT_NOTICE_MS = 5;

export function becomeLeader(raft: RaftState, out: Outbox): void {
  const { nowMs } = out;
  const silentSinceMs =
    raft.role.name === "candidate" && raft.role.granted.has(raft.heardFrom ?? "") ? nowMs : raft.heardMs;
  const role: LeaderRole = {
    name: "leader",
    firstIndex: raft.log.last.index + 1,
    progress: new Map(),
    heartbeatAtMs: nowMs + raft.timing.heartbeatMs,
    round: 1,
    rounds: [{ round: 1, sentMs: nowMs }],
    reads: [],
    transfer: null,
    uncommittedBytes: 0,
  };
  raft.role = role;
  raft.leader = raft.key;
  raft.trustUntilMs = nowMs + raft.timing.electionMs;
  // This member may itself have renewed leases until now, as an earlier leader.
  raft.renewedUntilMs = Math.max(raft.renewedUntilMs, nowMs);
  trackMembers(raft, role, nowMs);
  const before = role.progress.get(raft.heardFrom ?? "");
  if (before !== undefined && silentSinceMs > -Infinity) {
    // Keep the previous leader's last contact time, unless it voted in this election and is therefore alive.
    before.heardMs = silentSinceMs;
    before.lastContactMs = Math.max(silentSinceMs, raft.lastContactMs);
  }
  if (nowMs - raft.heardMs >= minLeaderTimeoutMs(raft.timing)) noteDelay(raft, nowMs - raft.heardMs, nowMs);
  raft.heardFrom = null;
  appendOwn(raft, role, { kind: "noop", payload: new Uint8Array(0) }, out);
}

function appendOwn(raft: RaftState, role: LeaderRole, what: Pick<Entry, "kind" | "payload">, out: Outbox): void {
  out.append([{ index: raft.log.last.index + 1, term: raft.term, kind: what.kind, payload: what.payload }]);
  role.uncommittedBytes += what.payload.length;
  // A membership takes effect as soon as it is appended.
  if (what.kind === "members") trackMembers(raft, role, out.nowMs);
  // The followers write the entry in parallel with the leader.
  for (const key of role.progress.keys()) replicate(raft, role, key, out);
}

/** Whether a proposal would be accepted. The driver checks it first. */
export function maySubmit(raft: RaftState, bytes: number): boolean {
  return (
    raft.role.name === "leader" &&
    raft.role.transfer === null &&
    raft.role.uncommittedBytes + bytes <= raft.timing.uncommittedMaxBytes
  );
}

export function propose(
  raft: RaftState,
  entry: { readonly kind: "data" | "members"; readonly payload: Uint8Array },
  out: Outbox,
): void {
  const { role } = raft;
  assert(
    role.name === "leader" && maySubmit(raft, entry.payload.length),
    "the driver checks first whether a proposal is allowed",
  );
  assert(entry.payload.length <= PAYLOAD_MAX_BYTES, `a proposal has ${PAYLOAD_MAX_BYTES} bytes at most`);
  if (entry.kind === "members")
    assert(
      mayChange(raft, decodeMembership(entry.payload)),
      "the driver checks first whether the membership may change",
    );
  appendOwn(raft, role, entry, out);
}

export function onLeaderTick(raft: RaftState, role: LeaderRole, out: Outbox): void {
  const { nowMs } = out;
  // Abort a leadership transfer whose target was not elected in time.
  if (role.transfer !== null && nowMs >= role.transfer.untilMs) role.transfer = null;
  if (nowMs < role.heartbeatAtMs) return;
  role.heartbeatAtMs = nowMs + raft.timing.heartbeatMs;
  beginRound(raft, role, nowMs);
  announce(raft, role, out);
}

export function onAppendResponse(
  raft: RaftState,
  from: MemberKey,
  response: MessageOf<"append-answer">,
  out: Outbox,
): void {
  const { role } = raft;
  if (role.name !== "leader") return;
  const progress = role.progress.get(from);
  if (progress === undefined || progress.state === "lost") return; // a response on an older connection
  progress.heardMs = out.nowMs;
  progress.round = Math.max(progress.round, response.round);
  if (response.ok) onAppendAccepted(raft, role, from, progress, response, out);
  else onAppendRejected(raft, progress, response);
  if (raft.role !== role) return;
  confirmReads(raft, out);
  replicate(raft, role, from, out);
}

function onAppendAccepted(
  raft: RaftState,
  role: LeaderRole,
  from: MemberKey,
  progress: Progress,
  response: MessageOf<"append-answer">,
  out: Outbox,
): void {
  // The response refers to another leader's log.
  if (Math.max(response.match, response.previous) > raft.log.last.index) return;
  arrived(progress, response.match);
  if (progress.state === "probe" && response.previous >= progress.next - 1) {
    progress.state = "stream";
    progress.next = Math.max(progress.match, response.previous) + 1;
    // Heartbeats could not advance the follower's commit index during the probe.
    announceCommitSoon(role, out);
  }
  progress.next = Math.max(progress.next, progress.match + 1);
  if (progress.match >= progress.goal) progress.caughtUpMs = out.nowMs;
  progress.goal = raft.commit;
  tryCommit(raft, out);
  if (raft.role === role) finishTransfer(raft, role, from, out);
}

function onAppendRejected(raft: RaftState, progress: Progress, response: MessageOf<"append-answer">): void {
  // The rejection is stale.
  if (response.previous <= progress.match || progress.state === "snapshot") return;
  // The rejection belongs to an earlier probe.
  if (progress.state === "probe" && response.previous !== progress.next - 1) return;
  probe(progress);
  progress.reported = Math.min(progress.reported, response.hint.index);
  const agreed = raft.log.lastWithin(Math.min(response.hint.index, response.previous - 1), response.hint.term);
  // If the search stopped at the base, that entry may differ too. Then continue before it, which leads to a snapshot.
  const known =
    (raft.log.termAt(agreed) ?? Infinity) <= response.hint.term && response.hint.index >= raft.log.base.index;
  progress.next = Math.max(
    progress.match + 1,
    known ? agreed + 1 : Math.min(raft.log.base.index, response.hint.index + 1),
  );
}

export function onSnapshotResponse(
  raft: RaftState,
  from: MemberKey,
  response: MessageOf<"snapshot-answer">,
  out: Outbox,
): void {
  const { role } = raft;
  if (role.name !== "leader") return;
  const progress = role.progress.get(from);
  if (progress === undefined || progress.state === "lost") return;
  progress.heardMs = out.nowMs;
  progress.round = Math.max(progress.round, response.round);
  confirmReads(raft, out);
  const sending = progress.snapshot;
  if (progress.state !== "snapshot" || sending === null || sending.of.index !== response.index) return;
  if (response.done) {
    progress.snapshot = null;
    probe(progress);
    arrived(progress, response.index);
    progress.next = progress.match + 1;
    tryCommit(raft, out);
    if (raft.role === role) replicate(raft, role, from, out);
  } else if (response.next !== sending.position && response.next < sending.of.bytes)
    sendChunk(raft, role, from, progress, response.next, out);
}

/** Commits the entries that a quorum has on disk, but only if the last of them belongs to the current term. */
export function tryCommit(raft: RaftState, out: Outbox): void {
  const { role } = raft;
  if (role.name !== "leader") return;
  const reached = quorumValue(raft.log.members, (key) =>
    key === raft.key ? raft.writing.durable : (role.progress.get(key)?.match ?? 0),
  );
  if (reached <= raft.commit || raft.log.termAt(reached) !== raft.term) return;
  const entries = raft.log.slice(Math.max(raft.commit + 1, role.firstIndex), reached + 1);
  for (const entry of entries) role.uncommittedBytes -= entry.payload.length;
  raft.commit = reached;
  const isRemoved = raft.log.membersIndex <= raft.commit && !isVoter(raft.log.members, raft.key);
  const isSlow = entries.some(({ payload }) => payload.length >= SLOW_TO_APPLY_BYTES);
  if (reached === raft.log.last.index || isSlow || isRemoved) announce(raft, role, out);
  else announceCommitSoon(role, out);
  confirmReads(raft, out);
  if (isRemoved) leave(raft, role, out);
}

function announceCommitSoon(role: LeaderRole, out: Outbox): void {
  role.heartbeatAtMs = Math.min(role.heartbeatAtMs, out.nowMs + COMMIT_NOTICE_MS);
}

/** Steps down after the leader's own removal is committed, and makes the most up-to-date voter campaign. */
function leave(raft: RaftState, role: LeaderRole, out: Outbox): void {
  const successor = mostAdvanced(raft, role);
  if (successor !== null) out.send(successor, { kind: "timeout-now", term: raft.term });
  stepDown(raft, out);
}

export function onPeerConnected(raft: RaftState, role: LeaderRole, peer: MemberKey, out: Outbox): void {
  const progress = role.progress.get(peer);
  if (progress === undefined) return;
  restart(raft, progress);
  replicate(raft, role, peer, out);
}

export function onPeerLost(role: LeaderRole, peer: MemberKey): void {
  const progress = role.progress.get(peer);
  if (progress === undefined) return;
  probe(progress);
  progress.snapshot = null;
  progress.state = "lost";
}

/** Starts a leadership transfer. Proposals are rejected, and the successor campaigns once it has the whole log. */
export function onTransfer(raft: RaftState, to: MemberKey | null, out: Outbox): void {
  const { role } = raft;
  if (role.name !== "leader" || role.transfer !== null) return;
  const successor = to ?? mostAdvanced(raft, role);
  if (successor === null || successor === raft.key || !isVoter(raft.log.members, successor)) return;
  role.transfer = { to: successor, untilMs: out.nowMs + raft.timing.electionMs };
  finishTransfer(raft, role, successor, out);
}

function finishTransfer(raft: RaftState, role: LeaderRole, responder: MemberKey, out: Outbox): void {
  if (role.transfer?.to !== responder || role.progress.get(responder)?.match !== raft.log.last.index) return;
  out.send(responder, { kind: "timeout-now", term: raft.term });
}

function mostAdvanced(raft: RaftState, role: LeaderRole): MemberKey | null {
  let best: { readonly key: MemberKey; readonly match: number } | null = null;
  for (const key of raft.log.members.voters.map(memberKey)) {
    const progress = role.progress.get(key);
    if (progress === undefined || progress.state === "lost") continue;
    if (best === null || progress.match > best.match) best = { key, match: progress.match };
  }
  return best?.key ?? null;
}
