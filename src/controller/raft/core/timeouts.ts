/**
 * How long a leader and its followers bear each other's silence. Where messages have come on time, silence means that a
 * machine is gone, and they give up as soon as a controller gives up on a broker. Where they have not, the machines are
 * crowded, and silence means little. Nothing here is needed for safety: that is in renewal.ts.
 */
import { quorumValue } from "../members.js";
import { minLeaderTimeoutMs } from "./messages.js";
import { restartElectionTimer, type LeaderRole, type Raft } from "./state.js";

/** After a delay, members are patient for so long. */
const OVERLOADED_MS = 60_000;
/** These are in election timeouts: the patience on crowded machines, and the delay that is an outage instead. */
const OVERLOADED_TIMEOUTS = 1.5;
const OUTAGE_TIMEOUTS = 2;
/** All followers have lost their patience before the first one asks, and two seldom ask at once. */
const PRE_VOTE_DELAY = { minMs: 20, jitterMs: 80 };

const isOverloaded = (raft: Raft, nowMs: number): boolean => nowMs < raft.overloadedUntilMs;

export function noteDelay(raft: Raft, delayMs: number, nowMs: number): void {
  if (delayMs < OUTAGE_TIMEOUTS * raft.timing.electionMs) raft.overloadedUntilMs = nowMs + OVERLOADED_MS;
}

/** A follower hears from its leader. An election after a silence counts as a delay too, so that another does not follow as quickly. */
export function trustLeader(raft: Raft, nowMs: number): void {
  const gapMs = nowMs - raft.heardMs;
  if (gapMs > (raft.timing.heartbeatMs + minLeaderTimeoutMs(raft.timing)) / 2) noteDelay(raft, gapMs, nowMs);
  awaitLeader(raft, nowMs, nowMs);
}

function awaitLeader(raft: Raft, sinceMs: number, nowMs: number): void {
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
export function checkQuorum(raft: Raft, role: LeaderRole, nowMs: number): boolean {
  const heardMs = quorumValue(raft.log.members, (key) =>
    key === raft.key ? nowMs : (role.progress.get(key)?.heardMs ?? -Infinity),
  );
  const { timing } = raft;
  const timeoutMs = isOverloaded(raft, nowMs) ? OVERLOADED_TIMEOUTS * timing.electionMs : minLeaderTimeoutMs(timing);
  raft.trustUntilMs = Math.max(raft.trustUntilMs, heardMs + timeoutMs);
  if (nowMs < raft.trustUntilMs || heardMs === nowMs) return true;
  raft.overloadedUntilMs = nowMs + OVERLOADED_MS; // if it is elected again, its voters were only late
  return false;
}

/** This member did not run for so long: what others sent meanwhile is still to be read, and they may have stood still too. */
export function onProcessPause(raft: Raft, forMs: number, nowMs: number): void {
  const { role } = raft;
  const wasOverloaded = isOverloaded(raft, nowMs);
  noteDelay(raft, forMs, nowMs);
  if (role.name === "leader") {
    if (forMs >= OUTAGE_TIMEOUTS * raft.timing.electionMs) return; // it has probably been replaced
    checkQuorum(raft, role, nowMs);
  } else if (raft.leader === null) return;
  else if (!wasOverloaded && isOverloaded(raft, nowMs)) awaitLeader(raft, raft.heardMs, nowMs);
  // A follower may have read its leader's messages since, and then counts from there already.
  const extensionMs = role.name === "leader" ? forMs : Math.min(forMs, nowMs - raft.heardMs);
  raft.trustUntilMs += extensionMs;
  raft.electionAtMs += extensionMs;
}

/** @deprecated Use `checkQuorum`. */
export const keepsMajority = checkQuorum;

/** @deprecated Use `onProcessPause`. */
export const onHeldUp = onProcessPause;
