/**
 * Until when a leader may renew brokers' leases without asking, and how its successor knows that. Ongaro's thesis, §6.4.1.
 *
 * A leader renews only for a stated time after it sent a round that a majority has acknowledged. Each follower counts
 * that time from its last message, and passes what is left of it on with its vote. The majority that elects a successor
 * has a member in common with that of each earlier round, so the latest of its voters' times covers all earlier leaders.
 * This compares no clocks, but needs them to run at about the same rate.
 */
import { quorumValue } from "../members.js";
import { minLeaderTimeoutMs, type Timing } from "./messages.js";
import type { LeaderRole, Raft } from "./state.js";

/** The leader's clock may run slower than a follower's by so much. */
const DRIFT = 1.15;

/** What a leader states in its heartbeats. */
export const renewalMs = (timing: Timing): number => Math.round(minLeaderTimeoutMs(timing));

/** Begins a round of heartbeats. */
export function beginRound(raft: Raft, role: LeaderRole, nowMs: number): void {
  role.round++;
  const recent = role.rounds.filter(({ sentMs }) => nowMs - sentMs < renewalMs(raft.timing));
  role.rounds = [...recent, { round: role.round, sentMs: nowMs }];
}

export function mayRenew(raft: Raft, nowMs: number): boolean {
  const { role } = raft;
  if (role.name !== "leader") return false;
  const acknowledged = quorumValue(raft.log.members, (key) =>
    key === raft.key ? role.round : (role.progress.get(key)?.round ?? 0),
  );
  return role.rounds.some(({ round, sentMs }) => round <= acknowledged && nowMs - sentMs < renewalMs(raft.timing));
}

/** A leader of an older build states nothing, and has stepped down after two election timeouts. */
export const unstatedMs = ({ electionMs }: Timing): number => 2 * electionMs;

/** This follower is about to acknowledge a round. */
export function extendRenewal(raft: Raft, nowMs: number): void {
  const forMs = raft.leaderRenewalMs === null ? unstatedMs(raft.timing) : raft.leaderRenewalMs * DRIFT;
  raft.renewedUntilMs = Math.max(raft.renewedUntilMs, nowMs + forMs);
}

/** What a vote says. It is at least 1, since 0 is left out on the wire. */
export const renewalLeftMs = (raft: Raft, nowMs: number): number => Math.max(1, Math.ceil(raft.renewedUntilMs - nowMs));

/** @param leftMs by a vote that this candidate got; voters of older builds leave it out */
export function learnRenewal(raft: Raft, leftMs: number | undefined, nowMs: number): void {
  raft.renewedUntilMs = Math.max(raft.renewedUntilMs, nowMs + (leftMs ?? unstatedMs(raft.timing)));
}
