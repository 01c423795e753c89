/**
 * Adaptive election and check-quorum timeouts. If messages have been arriving on time, missing heartbeats indicate a
 * failed machine, and members time out about as quickly as the controller fails over a broker. After recent delays, the
 * machines are considered overloaded and the timeouts are longer. Safety does not depend on these timeouts: see
 * broker-lease-window.ts.
 */
import { quorumValue } from "../membership-codec-and-majority.js";
import { minLeaderTimeoutMs } from "./messages.js";
import { restartElectionTimer, type LeaderRole, type RaftState } from "./raft-state.js";

/** How long a member uses the longer timeouts after it has observed a delay. */
const OVERLOADED_MS = 60_000;
/** In election timeouts: the timeout under overload, and the delay that counts as an outage instead of overload. */
const OVERLOADED_TIMEOUTS = 1.5;
const OUTAGE_TIMEOUTS = 2;
/**
 * The delay between a follower's leader timeout and its pre-vote. The minimum lets the other followers time out too,
 * and the jitter makes simultaneous pre-votes unlikely.
 */
const PRE_VOTE_DELAY = { minMs: 20, jitterMs: 80 };

const isOverloaded = (raft: RaftState, nowMs: number): boolean => nowMs < raft.overloadedUntilMs;

export function noteDelay(raft: RaftState, delayMs: number, nowMs: number): void {
  if (delayMs < OUTAGE_TIMEOUTS * raft.timing.electionMs) raft.overloadedUntilMs = nowMs + OVERLOADED_MS;
}

/**
 * Restarts a follower's timeouts on a message from the leader. The gap during a failover also counts as a delay, so
 * that a second election does not follow as quickly.
 */
export function trustLeader(raft: RaftState, nowMs: number): void {
  const gapMs = nowMs - raft.heardMs;
  if (gapMs > (raft.timing.heartbeatMs + minLeaderTimeoutMs(raft.timing)) / 2) noteDelay(raft, gapMs, nowMs);
  awaitLeader(raft, nowMs, nowMs);
}

function awaitLeader(raft: RaftState, sinceMs: number, nowMs: number): void {
  const { electionMs } = raft.timing;
  if (isOverloaded(raft, nowMs)) {
    raft.trustUntilMs = sinceMs + OVERLOADED_TIMEOUTS * electionMs;
    raft.electionAtMs = raft.trustUntilMs + (OUTAGE_TIMEOUTS - OVERLOADED_TIMEOUTS) * electionMs * raft.draw();
  } else if (raft.leaderRenewalMs === null) {
    // A leader of an older build renews leases for a whole election timeout.
    raft.trustUntilMs = sinceMs + electionMs;
    restartElectionTimer(raft, sinceMs);
  } else {
    raft.trustUntilMs = sinceMs + Math.max(raft.leaderRenewalMs, minLeaderTimeoutMs(raft.timing));
    raft.electionAtMs = raft.trustUntilMs + PRE_VOTE_DELAY.minMs + PRE_VOTE_DELAY.jitterMs * raft.draw();
  }
}

/** Whether a majority has responded to this leader lately. */
export function checkQuorum(raft: RaftState, role: LeaderRole, nowMs: number): boolean {
  const heardMs = quorumValue(raft.log.members, (key) =>
    key === raft.key ? nowMs : (role.progress.get(key)?.heardMs ?? -Infinity),
  );
  const { timing } = raft;
  const timeoutMs = isOverloaded(raft, nowMs) ? OVERLOADED_TIMEOUTS * timing.electionMs : minLeaderTimeoutMs(timing);
  raft.trustUntilMs = Math.max(raft.trustUntilMs, heardMs + timeoutMs);
  if (nowMs < raft.trustUntilMs || heardMs === nowMs) return true;
  // If this member is re-elected, its voters were only slow, so it should use the longer timeouts.
  raft.overloadedUntilMs = nowMs + OVERLOADED_MS;
  return false;
}

/**
 * Extends the timeouts after this process was paused for `forMs`. Messages from other members may still be unread, and
 * those members may have been paused too.
 */
export function onProcessPause(raft: RaftState, forMs: number, nowMs: number): void {
  const { role } = raft;
  const wasOverloaded = isOverloaded(raft, nowMs);
  noteDelay(raft, forMs, nowMs);
  if (role.name === "leader") {
    // After such a long pause, the leader has probably been replaced.
    if (forMs >= OUTAGE_TIMEOUTS * raft.timing.electionMs) return;
    checkQuorum(raft, role, nowMs);
  } else if (raft.leader === null) return;
  else if (!wasOverloaded && isOverloaded(raft, nowMs)) awaitLeader(raft, raft.heardMs, nowMs);
  // A follower that has received a message since the pause has already restarted its timeouts.
  const extensionMs = role.name === "leader" ? forMs : Math.min(forMs, nowMs - raft.heardMs);
  raft.trustUntilMs += extensionMs;
  raft.electionAtMs += extensionMs;
}
