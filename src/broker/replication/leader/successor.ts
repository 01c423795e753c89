/**
 * Decides when a running leader hands its partition to another replica: its disk is slow, or no follower can connect to
 * it. The handover is an ISR proposal, so the controller applies it by compare-and-set, and checks the successor again.
 *
 * Leadership cannot circulate. An unreachable leader is one to which all other replicas fail to connect, a successor
 * is one to which some other replica does not, and a broker reports a failure until it has connected (fetcher.ts).
 */
import type { NodeId } from "../../../platform/base/ids.js";
import type { PartitionImage } from "../../../controller/metadata/image.js";
import { conditionOf } from "../../../controller/metadata/replica-condition.js";
import type { LeaderView } from "./leader-view.js";

/** Longer than a network glitch. Shorter than the default replica.lag.time.max.ms, so the followers are still in sync. */
export const UNREACHABLE_MS = 10_000;
/** Reports take a few heartbeats to arrive, so a recent fetch overrides them. */
const FETCHED_MS = 3_000;

export interface SuccessorRules {
  readonly nowMs: number;
  readonly partition: PartitionImage;
  /** Neither fenced nor shutting down. */
  readonly isAlive: (id: NodeId) => boolean;
  /** For how long `from` has failed to connect to `to`; null if it reports no such failure. */
  readonly unreachableMs: (from: NodeId, to: NodeId) => number | null;
}

export interface Handover {
  readonly successor: NodeId;
  readonly cause: "disk-slow" | "unreachable";
}

export function wantedHandover(view: LeaderView, rules: SuccessorRules): Handover | null {
  if (view.proposed !== null || view.recovering || rules.nowMs < view.proposeAfterMs) return null;
  const { partition } = rules;
  const live = view.replicas.filter((id) => rules.isAlive(id) && conditionOf(partition, id) !== "offline");
  const followers = live.filter((id) => id !== view.self);
  const isReachable = (to: NodeId) => live.some((id) => id !== to && rules.unreachableMs(id, to) === null);
  const first = (condition: "online" | "slow") =>
    followers.find((id) => conditionOf(partition, id) === condition && isComplete(view, id, rules) && isReachable(id));

  if (followers.every((id) => cannotConnect(view, id, rules))) {
    // These records exist only here, and would be truncated.
    if (view.acknowledgedEnd > view.highWatermark) return null;
    const successor = first("online") ?? first("slow");
    return successor === undefined ? null : { successor, cause: "unreachable" };
  }
  // Below min.insync.replicas a new leader could not show what is committed.
  if (conditionOf(partition, view.self) !== "slow" || view.isr.length < view.minIsr) return null;
  const successor = first("online");
  return successor === undefined ? null : { successor, cause: "disk-slow" };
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
