/** The follower role: accepts entries and snapshots from the leader. The Raft paper, §5.3 and §7. */
import { assert } from "../../../platform/base/assert.js";
import { ORIGIN, type Index, type LogPoint, type MemberKey, type Snapshot } from "../types.js";
import type { MessageOf } from "./messages.js";
import { trustLeader } from "./adaptive-election-timeouts.js";
import { extendRenewal } from "./broker-lease-window.js";
import type { Outbox, RaftState } from "./raft-state.js";

/** A message from the leader of this term arrived. */
function onLeaderMessage(raft: RaftState, from: MemberKey, out: Outbox): void {
  assert(raft.role.name !== "leader", "one leader a term");
  if (raft.role.name !== "follower") raft.role = { name: "follower" };
  raft.leader = from;
  trustLeader(raft, out.nowMs);
  extendRenewal(raft, out.nowMs);
  raft.heardMs = out.nowMs;
  raft.heardFrom = from;
}

export function onAppend(raft: RaftState, from: MemberKey, append: MessageOf<"append">, out: Outbox): void {
  raft.leaderRenewalMs = append.renewalMs ?? raft.leaderRenewalMs;
  onLeaderMessage(raft, from, out);
  const { log } = raft;
  const { previous, round } = append;

  const ours = log.termAt(previous.index);
  const beyond = previous.index > log.last.index;
  if (beyond || (ours !== null && ours !== previous.term)) {
    assert(previous.index > raft.commit, "a leader agrees with everything committed");
    const hint = hintFor(raft, previous);
    const { term } = raft;
    return out.send(from, { kind: "append-answer", term, ok: false, previous: previous.index, match: 0, hint, round });
  }

  // Entries below the base are committed, so they agree already.
  const fresh = append.entries.filter((entry) => entry.index > log.base.index);
  const changed = fresh.findIndex((entry) => log.termAt(entry.index) !== entry.term);
  if (changed >= 0) {
    const added = fresh.slice(changed);
    const first = added[0]?.index ?? 0;
    if (first <= log.last.index) out.truncate(first);
    out.append(added);
  }
  const end = append.entries.at(-1)?.index ?? previous.index;
  raft.commit = Math.max(raft.commit, Math.min(append.commit, end));

  // All committed entries agree too (leader completeness), so the response may report more than this append contained.
  const agreed = Math.max(end, Math.min(raft.commit, log.last.index));
  if (append.commit <= agreed) raft.caughtUpMs = out.nowMs;
  if (raft.repair !== null) learnRepair(raft, append, agreed, out);
  const reply = (match: Index) =>
    ({ kind: "append-answer", term: raft.term, ok: true, previous: end, match, hint: ORIGIN, round }) as const;
  const durable = raft.writing.durable;
  // Heartbeats are acknowledged immediately with the durable index, so that a slow disk does not look like a failure.
  if (agreed <= durable || append.entries.length === 0) out.send(from, reply(Math.min(agreed, durable)));
  if (agreed > durable) out.promise(from, reply(agreed));
}

/** The last point where a log that contains `previous` may agree with this one. */
function hintFor(raft: RaftState, previous: LogPoint): LogPoint {
  const { log } = raft;
  const index = Math.max(
    log.lastWithin(Math.min(previous.index - 1, log.last.index), previous.term),
    Math.min(raft.commit, previous.index - 1),
    log.base.index,
  );
  return { index, term: log.termAt(index) ?? log.base.term };
}

/**
 * After log corruption, determines the index that the log must reach before this member may vote again. The leader's
 * commit index is used only once it points to an entry of the leader's own term. Only then does it cover all commits of
 * earlier terms, which may have relied on entries that this member lost.
 */
function learnRepair(raft: RaftState, append: MessageOf<"append">, agreed: Index, out: Outbox): void {
  const { repair } = raft;
  if (repair === null) return;
  if (repair.upTo === null && append.commit <= agreed && raft.log.termAt(append.commit) === append.term)
    repair.upTo = append.commit;
  endRepair(raft, out);
}

export function endRepair(raft: RaftState, out: Outbox): void {
  if (raft.repair?.upTo === null || raft.repair === null || raft.writing.durable < raft.repair.upTo) return;
  raft.repair = null;
  out.push({ do: "repaired" });
}

export function onSnapshot(raft: RaftState, from: MemberKey, message: MessageOf<"snapshot">, out: Outbox): void {
  onLeaderMessage(raft, from, out);
  const { point, total, position, chunk, round } = message;
  const reply = (next: number, done: boolean) =>
    out.send(from, { kind: "snapshot-answer", term: raft.term, index: point.index, next, done, round });
  // The log already has all entries of the snapshot. If they are not durable yet, a later append response reports them.
  if (point.index <= Math.min(raft.commit, raft.writing.durable)) return reply(total, true);
  if (point.index <= raft.commit) return;

  const known = raft.incoming;
  if (
    known === null ||
    known.index !== point.index ||
    known.term !== point.term ||
    known.total !== total ||
    known.from !== from
  ) {
    // The previous snapshot is still being verified, and only one is installed at a time.
    if (known !== null && known.bytes === known.total) return;
    if (position !== 0) return reply(0, false);
    raft.incoming = { index: point.index, term: point.term, from, total, bytes: 0, round };
  }
  const incoming = raft.incoming;
  assert(incoming !== null, "an incoming snapshot was started");
  incoming.round = round;
  // The snapshot is complete and is being verified.
  if (incoming.bytes === total) return;
  if (position !== incoming.bytes || position + chunk.length > total || chunk.length === 0)
    return reply(incoming.bytes, false);
  incoming.bytes += chunk.length;
  out.push({ do: "store-chunk", point, position, chunk });
  if (incoming.bytes < total) return reply(incoming.bytes, false);
  out.push({ do: "install", point, total });
}

/** Adopts a verified, durable snapshot. The log may have advanced in the meantime, so no index is ever lowered. */
export function onInstalled(raft: RaftState, snapshot: Snapshot, out: Outbox): void {
  const incoming = raft.incoming;
  assert(incoming !== null && incoming.index === snapshot.index, "the installed snapshot is the incoming one");
  raft.incoming = null;
  // This member was elected in the meantime, so its log already covers the snapshot.
  if (raft.role.name === "leader") return;
  const agrees = raft.log.termAt(snapshot.index) === snapshot.term;
  if (snapshot.index > (raft.snapshot?.index ?? 0)) {
    raft.previousSnapshot = raft.snapshot;
    raft.snapshot = snapshot;
    if (snapshot.index > raft.commit) {
      if (agrees) out.compact({ index: snapshot.index, term: snapshot.term });
      else out.reset(snapshot);
      raft.commit = snapshot.index;
      raft.applied = snapshot.index;
      out.push({ do: "restore", snapshot });
    }
    raft.writing.durable = Math.max(raft.writing.durable, snapshot.index);
  }
  if (raft.leader === incoming.from) {
    out.send(incoming.from, {
      kind: "snapshot-answer",
      term: raft.term,
      index: snapshot.index,
      next: incoming.total,
      done: true,
      round: incoming.round,
    });
  }
  endRepair(raft, out);
}

export function onInstallFailed(raft: RaftState, point: LogPoint): void {
  // The leader will send the snapshot again from the start.
  if (raft.incoming?.index === point.index && raft.incoming.term === point.term) raft.incoming = null;
}
