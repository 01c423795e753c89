/**
 * Determines how long a leader may renew brokers' leases without consulting the quorum, and how its successor learns
 * that deadline. Ongaro's thesis, §6.4.1.
 *
 * A leader renews leases only for an announced period after sending a heartbeat round that a majority acknowledges.
 * Each follower measures that period from the leader's last message, and includes the remainder in its vote. The
 * majority that elects a successor overlaps the majority of every earlier round, so the latest deadline among the votes
 * covers all earlier leaders. Clocks need not be synchronized, but must run at about the same rate.
 */
import { quorumValue } from "../membership-codec-and-majority.js";
import { minLeaderTimeoutMs, type Timing } from "./messages.js";
import type { LeaderRole, RaftState } from "./raft-state.js";

/** The leader's clock may run slower than a follower's clock by this factor. */
const DRIFT = 1.15;

/** The renewal period that a leader announces in its heartbeats. */
export const renewalMs = (timing: Timing): number => Math.round(minLeaderTimeoutMs(timing));

/** Begins a round of heartbeats. */
export function beginRound(raft: RaftState, role: LeaderRole, nowMs: number): void {
  role.round++;
  const recent = role.rounds.filter(({ sentMs }) => nowMs - sentMs < renewalMs(raft.timing));
  role.rounds = [...recent, { round: role.round, sentMs: nowMs }];
}

export function mayRenew(raft: RaftState, nowMs: number): boolean {
  const { role } = raft;
  if (role.name !== "leader") return false;
  const acknowledged = quorumValue(raft.log.members, (key) =>
    key === raft.key ? role.round : (role.progress.get(key)?.round ?? 0),
  );
  return role.rounds.some(({ round, sentMs }) => round <= acknowledged && nowMs - sentMs < renewalMs(raft.timing));
}

/** The renewal period assumed for older builds, which announce none and step down within two election timeouts. */
export const unstatedMs = ({ electionMs }: Timing): number => 2 * electionMs;

/** Extends the leader's renewal deadline as this follower tracks it. Called before a round is acknowledged. */
export function extendRenewal(raft: RaftState, nowMs: number): void {
  const forMs = raft.leaderRenewalMs === null ? unstatedMs(raft.timing) : raft.leaderRenewalMs * DRIFT;
  raft.renewedUntilMs = Math.max(raft.renewedUntilMs, nowMs + forMs);
}

/** The remaining renewal period to include in a vote. It is at least 1, because the wire format omits 0. */
export const renewalLeftMs = (raft: RaftState, nowMs: number): number =>
  Math.max(1, Math.ceil(raft.renewedUntilMs - nowMs));

/** Records the remaining renewal period from a received vote. @param leftMs undefined in votes of older builds */
export function learnRenewal(raft: RaftState, leftMs: number | undefined, nowMs: number): void {
  raft.renewedUntilMs = Math.max(raft.renewedUntilMs, nowMs + (leftMs ?? unstatedMs(raft.timing)));
}
