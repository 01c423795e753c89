/**
 * Decides when a running leader hands its partition over to another replica: when its disk is slow, or no follower can
 * connect to it. The handover is an ISR proposal, so the controller applies it by compare-and-set and rechecks the
 * successor.
 *
 * Leadership cannot cycle between brokers. A leader is unreachable only if all other replicas fail to connect to it, a
 * successor needs at least one other replica that reports no such failure, and a broker keeps reporting a failure until
 * it has connected (fetcher.ts).
 *
 * A handover loses no acknowledged record: the successor has all committed records and all acks=1 records.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import { isUnchecked } from "../../../controller/metadata/replica-standing.js";
import { conditionOf } from "../../../controller/metadata/replica-disk-condition.js";
import { hasAcknowledged, type LeaderView } from "./isr-and-watermark-rules.js";

/**
 * How long connections must fail before a leader counts as unreachable. This is longer than a network glitch, but
 * shorter than the default replica.lag.time.max.ms so that the followers are still in sync.
 */
export const UNREACHABLE_MS = 10_000;
/** A fetch within this time overrides a connection failure report, because reports take a few heartbeats to arrive. */
const FETCHED_MS = 3_000;
/** A slow leader holds acks=1 writes so that a follower can catch up. If none does in time, it tries again later. */
export const DRAIN = { forMs: 5_000, everyMs: 60_000 };

export interface SuccessorRules {
  readonly nowMs: number;
  readonly partition: PartitionImage;
  /** Neither fenced nor shutting down. */
  readonly isAlive: (id: NodeId) => boolean;
  /** For how long `from` has failed to connect to `to`; null if it reports no such failure. */
  readonly unreachableMs: (from: NodeId, to: NodeId) => number | null;
  /** Whether the leader has received a response from this broker in the last few seconds. */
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
    // Some acks=1 records exist only on this broker, and a handover would truncate them.
    if (view.acknowledgedEnd > view.highWatermark) return null;
    const [successor] = [...candidates(view, "online", rules), ...candidates(view, "slow", rules)];
    // A single follower that cannot connect may itself be the broken one.
    if (successor === undefined || (followers.length === 1 && !rules.hasReached(successor))) return null;
    return { successor, cause: "unreachable" };
  }
  const successor = fasterCandidates(view, rules).find((id) => hasAcknowledged(view, id));
  return successor === undefined ? null : { successor, cause: "disk-slow" };
}

/** @param rules null if no handover is possible */
export function updateDrain(view: LeaderView, rules: SuccessorRules | null): void {
  if (rules === null || fasterCandidates(view, rules).length === 0) view.drainSinceMs = null;
  else view.drainSinceMs ??= rules.nowMs;
}

/** Whether acks=1 writes are held, because the successor might not receive them. */
export function isHandingOver(view: LeaderView, clock: { nowMs(): number }): boolean {
  if (view.isResigning && view.proposed !== null) return true;
  return view.drainSinceMs !== null && (clock.nowMs() - view.drainSinceMs) % DRAIN.everyMs < DRAIN.forMs;
}

function fasterCandidates(view: LeaderView, rules: SuccessorRules): readonly NodeId[] {
  // Below min.insync.replicas, a new leader could not advance its high watermark to expose the committed records.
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
  if (isUnchecked(partition, id)) return false;
  const end = Math.max(view.followers.get(id)?.end ?? -1, view.epochStart);
  return view.isr.length === 1 && view.minIsr > 1 && partition.elr.includes(id) && end >= view.highWatermark;
}
