/** Replication to one follower: probes, a pipeline of appends, or chunks of a snapshot. The Raft paper, §5.3 and §7. */
import { assert } from "../../../platform/base/assert.js";
import { everyone } from "../membership-codec-and-majority.js";
import { memberKey, ORIGIN, type Index, type MemberKey } from "../types.js";
import type { MessageOf } from "./messages.js";
import { renewalMs } from "./broker-lease-window.js";
import type { LeaderRole, Outbox, Progress, RaftState } from "./raft-state.js";

/** Adds and removes progress entries to match the current members. */
export function trackMembers(raft: RaftState, role: LeaderRole, nowMs: number): void {
  const wanted = new Set(everyone(raft.log.members).map(memberKey));
  for (const key of [...role.progress.keys()]) if (!wanted.has(key)) role.progress.delete(key);
  for (const key of wanted) {
    if (key === raft.key || role.progress.has(key)) continue;
    role.progress.set(key, {
      match: 0,
      reported: 0,
      next: raft.log.last.index + 1,
      state: "probe",
      paused: false,
      inflight: [],
      inflightBytes: 0,
      heardMs: nowMs,
      lastContactMs: nowMs,
      round: 0,
      goal: raft.commit,
      caughtUpMs: -Infinity,
      snapshot: null,
    });
  }
}

/**
 * Resets a follower's progress after a reconnect. Messages in flight are lost, and the follower may have lost entries
 * to corruption, so the leader probes again from the end of its log.
 */
export function restart(raft: RaftState, progress: Progress): void {
  progress.match = 0;
  progress.goal = raft.commit;
  progress.snapshot = null;
  progress.next = raft.log.last.index + 1;
  probe(progress);
}

export function probe(progress: Progress): void {
  progress.state = "probe";
  progress.paused = false;
  progress.inflight.length = 0;
  progress.inflightBytes = 0;
}

export function arrived(progress: Progress, match: Index): void {
  progress.match = Math.max(progress.match, match);
  progress.reported = Math.max(progress.reported, match);
  while ((progress.inflight[0]?.last ?? Infinity) <= progress.match)
    progress.inflightBytes -= progress.inflight.shift()?.bytes ?? 0;
}

/** Sends as many entries as fit into the pipeline. */
export function replicate(raft: RaftState, role: LeaderRole, key: MemberKey, out: Outbox): void {
  const progress = role.progress.get(key);
  if (progress === undefined) return;
  if (progress.state === "probe" && !progress.paused) {
    if (!sendEntries(raft, role, key, progress, out)) return;
    progress.paused = true;
  }
  while (
    progress.state === "stream" &&
    progress.next <= raft.log.last.index &&
    progress.inflight.length < raft.timing.inflightMax &&
    progress.inflightBytes < raft.timing.inflightMaxBytes
  ) {
    if (!sendEntries(raft, role, key, progress, out)) return;
  }
}

/** Sends one append. @returns false if the entries were compacted and a snapshot transfer was started instead */
function sendEntries(raft: RaftState, role: LeaderRole, key: MemberKey, progress: Progress, out: Outbox): boolean {
  const previous = progress.next - 1;
  const term = raft.log.termAt(previous);
  if (term === null) {
    beginSnapshot(raft, role, key, progress, out);
    return false;
  }
  const entries = raft.log.slice(progress.next, raft.log.last.index + 1, raft.timing.batchMaxBytes);
  out.send(key, {
    kind: "append",
    term: raft.term,
    previous: { index: previous, term },
    entries,
    commit: raft.commit,
    round: role.round,
  });
  if (progress.state !== "stream" || entries.length === 0) return true;
  const bytes = entries.reduce((sum, entry) => sum + entry.payload.length, 0);
  progress.next += entries.length;
  progress.inflight.push({ last: progress.next - 1, bytes });
  progress.inflightBytes += bytes;
  return true;
}

function beginSnapshot(raft: RaftState, role: LeaderRole, key: MemberKey, progress: Progress, out: Outbox): void {
  assert(raft.snapshot !== null, "compacted entries are in a snapshot");
  probe(progress);
  progress.state = "snapshot";
  progress.snapshot = { of: raft.snapshot, position: 0, sentMs: out.nowMs, follows: null };
  sendChunk(raft, role, key, progress, 0, out);
}

export function sendChunk(
  raft: RaftState,
  role: LeaderRole,
  key: MemberKey,
  progress: Progress,
  position: number,
  out: Outbox,
): void {
  const sending = progress.snapshot;
  assert(sending !== null, "a snapshot is being sent");
  const { of } = sending;
  // The file of the snapshot being sent was deleted, so start again with the newest snapshot.
  if (of !== raft.snapshot && of !== raft.previousSnapshot) return beginSnapshot(raft, role, key, progress, out);
  sending.position = position;
  sending.sentMs = out.nowMs;
  sending.follows = null;
  out.push({
    do: "send-chunk",
    to: key,
    snapshot: of,
    position,
    bytes: Math.min(raft.timing.chunkBytes, of.bytes - position),
    term: raft.term,
    round: role.round,
  });
}

/**
 * Builds a heartbeat that always passes the log consistency check, so that it can be sent between any two messages.
 * Returns null if this member is not the leader.
 */
export function heartbeat({ term, commit, role }: RaftState): MessageOf<"append"> | null {
  return role.name === "leader"
    ? { kind: "append", term, previous: ORIGIN, entries: [], commit, round: role.round }
    : null;
}

/**
 * Sends an empty append to all members, with round and commit index. It also checks that the logs agree up to the last
 * sent entry.
 */
export function announce(raft: RaftState, role: LeaderRole, out: Outbox): void {
  for (const [key, progress] of role.progress) {
    if (progress.state === "lost") continue;
    const term = raft.log.termAt(progress.next - 1);
    if (term === null && progress.state !== "snapshot") {
      // The follower's next entry was compacted since the last probe.
      beginSnapshot(raft, role, key, progress, out);
      continue;
    }
    const sending = progress.state === "snapshot" ? progress.snapshot : null;
    // A chunk is read from disk before it is sent, so this append could overtake a very recent chunk.
    const isSent = sending !== null && out.nowMs - sending.sentMs >= raft.timing.heartbeatMs;
    if (isSent) sending.follows ??= ++role.round;
    // During a snapshot transfer, ORIGIN skips the consistency check: all logs agree before their first entry.
    const previous = progress.state === "snapshot" || term === null ? ORIGIN : { index: progress.next - 1, term };
    out.send(key, {
      kind: "append",
      term: raft.term,
      previous,
      entries: [],
      commit: raft.commit,
      round: role.round,
      renewalMs: renewalMs(raft.timing),
    });
    // Resend a chunk only if the chunk or its response was lost. Resending one that is in flight would only add load.
    const isOverdue = sending !== null && out.nowMs - sending.sentMs >= raft.timing.electionMs / 2;
    if (isOverdue && progress.round >= (sending.follows ?? Infinity))
      sendChunk(raft, role, key, progress, sending.position, out);
  }
}
