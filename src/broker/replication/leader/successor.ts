/**
 * Decides when a running leader hands its partition to another replica: its disk is slow, or no follower can connect to
 * it. The handover is an ISR proposal, so the controller applies it by compare-and-set, and checks the successor again.
 *
 * Leadership cannot circulate. An unreachable leader is one to which all other replicas fail to connect, a successor
 * is one to which some other replica does not, and a broker reports a failure until it has connected (fetcher.ts).
 *
 * A handover discards no acknowledged record: the successor has all committed records, and all with acks=1.
 */
import type { NodeId } from "../../../platform/base/ids.js";
import type { PartitionImage } from "../../../controller/metadata/image.js";
import { conditionOf } from "../../../controller/metadata/replica-condition.js";
import type { LeaderView } from "./leader-view.js";

/** Longer than a network glitch. Shorter than the default replica.lag.time.max.ms, so the followers are still in sync. */
export const UNREACHABLE_MS = 10_000;
/** Reports take a few heartbeats to arrive, so a recent fetch overrides them. */
const FETCHED_MS = 3_000;
/** A slow leader rejects acks=1 writes so that a follower can catch up. If none does in time, it tries again later. */
export const DRAIN = { forMs: 5_000, everyMs: 60_000 };

export interface SuccessorRules {
  readonly nowMs: number;
  readonly partition: PartitionImage;
  /** Neither fenced nor shutting down. */
  readonly isAlive: (id: NodeId) => boolean;
  /** For how long `from` has failed to connect to `to`; null if it reports no such failure. */
  readonly unreachableMs: (from: NodeId, to: NodeId) => number | null;
  /** Whether the leader's broker has had a response from this one in the last few seconds. */
  readonly hasReached: (id: NodeId) => boolean;
}

export interface Handover {
  readonly successor: NodeId;
  readonly cause: "disk-slow" | "unreachable";
}

export function wantedHandover(view: LeaderView, rules: SuccessorRules): Handover | null {
  if (view.proposed !== null || view.recovering || rules.nowMs < view.proposeAfterMs) return null;
  const followers = liveReplicas(view, rules).filter((id) => id !== view.self);
  if (followers.every((id) => cannotConnect(view, id, rules))) {
    // These records exist only here, and would be truncated.
    if (view.acknowledgedEnd > view.highWatermark) return null;
    const [successor] = [...candidates(view, "online", rules), ...candidates(view, "slow", rules)];
    // A single follower that cannot connect may itself be the broken one.
    if (successor === undefined || (followers.length === 1 && !rules.hasReached(successor))) return null;
    return { successor, cause: "unreachable" };
  }
  const hasAcknowledged = (id: NodeId) =>
    view.acknowledgedEnd <= Math.max(view.highWatermark, view.followers.get(id)?.end ?? -1);
  const successor = fasterCandidates(view, rules).find(hasAcknowledged);
  return successor === undefined ? null : { successor, cause: "disk-slow" };
}

/** @param rules null if no handover is possible */
export function updateDrain(view: LeaderView, rules: SuccessorRules | null): void {
  if (rules === null || fasterCandidates(view, rules).length === 0) view.drainSinceMs = null;
  else view.drainSinceMs ??= rules.nowMs;
}

/** Whether acks=1 writes are rejected, because the successor might not receive them. */
export function isHandingOver(view: LeaderView, clock: { nowMs(): number }): boolean {
  if (view.isResigning && view.proposed !== null) return true;
  return view.drainSinceMs !== null && (clock.nowMs() - view.drainSinceMs) % DRAIN.everyMs < DRAIN.forMs;
}

function fasterCandidates(view: LeaderView, rules: SuccessorRules): readonly NodeId[] {
  // Below min.insync.replicas a new leader could not show what is committed.
  if (conditionOf(rules.partition, view.self) !== "slow" || view.isr.length < view.minIsr) return [];
  return candidates(view, "online", rules);
}

function candidates(view: LeaderView, condition: "online" | "slow", rules: SuccessorRules): readonly NodeId[] {
  const live = liveReplicas(view, rules);
  const isReachable = (to: NodeId) => live.some((id) => id !== to && rules.unreachableMs(id, to) === null);
  const followers = live.filter((id) => id !== view.self && conditionOf(rules.partition, id) === condition);
  return followers.filter((id) => isComplete(view, id, rules) && isReachable(id));
}

function liveReplicas(view: LeaderView, { isAlive, partition }: SuccessorRules): readonly NodeId[] {
  return view.replicas.filter((id) => isAlive(id) && conditionOf(partition, id) !== "offline");
}

function cannotConnect(view: LeaderView, id: NodeId, { nowMs, unreachableMs }: SuccessorRules): boolean {
  const fetchedMs = view.followers.get(id)?.fetchedMs ?? -Infinity;
  return (unreachableMs(id, view.self) ?? 0) >= UNREACHABLE_MS && nowMs - fetchedMs >= FETCHED_MS;
}

/**
 * Whether a follower has every committed record. For the ELR, that rests on the high watermark having stopped
 * (KIP-966). Brokers can be configured with different values of min.insync.replicas, so the leader verifies it.
 */
function isComplete(view: LeaderView, id: NodeId, { partition }: SuccessorRules): boolean {
  if (view.isr.includes(id)) return true;
  const end = Math.max(view.followers.get(id)?.end ?? -1, view.epochStart);
  return view.isr.length === 1 && view.minIsr > 1 && partition.elr.includes(id) && end >= view.highWatermark;
}
