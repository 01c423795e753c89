/**
 * Linearizable reads without clocks (ReadIndex). A read returns the commit index once a quorum has confirmed that this
 * member was still the leader after the read began. Ongaro's thesis, §6.4.
 */
import { isQuorum } from "../membership-codec-and-majority.js";
import { announce } from "./replication-to-follower.js";
import type { Outbox, RaftState } from "./raft-state.js";

export function onRead(raft: RaftState, id: number, out: Outbox): void {
  const { role } = raft;
  if (role.name !== "leader" || role.reads.length >= raft.timing.readsMax) {
    out.push({ do: "read-failed", id });
    return;
  }
  role.reads.push({ id, index: null, round: 0 });
  confirmReads(raft, out);
}

/** Assigns new reads an index and a round, and completes those whose round a quorum has acknowledged. */
export function confirmReads(raft: RaftState, out: Outbox): void {
  const { role } = raft;
  if (role.name !== "leader" || role.reads.length === 0) return;
  if (raft.commit < role.firstIndex) return; // the commits of earlier terms are not known yet
  const fresh = role.reads.filter((read) => read.index === null);
  if (fresh.length > 0) {
    role.round++; // responses to earlier rounds do not prove current leadership
    for (const read of fresh) {
      read.index = raft.commit;
      read.round = role.round;
    }
    announce(raft, role, out);
  }
  for (let first = role.reads[0]; first !== undefined; first = role.reads[0]) {
    const { index, round, id } = first;
    if (
      index === null ||
      !isQuorum(raft.log.members, (key) => key === raft.key || (role.progress.get(key)?.round ?? 0) >= round)
    )
      return;
    role.reads.shift();
    out.push({ do: "read-ready", id, index });
  }
}
