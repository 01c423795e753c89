/**
 * The mark on eligible replicas that have recovered from a crash. Recovery truncates a damaged last batch like a torn
 * write, and cannot notice a shortened file. If such a replica led, the intact ones would truncate to its log. It is
 * therefore unchecked until it rejoins the ISR, or its log has been compared with another's (compare-logs.ts).
 *
 * A replica that loses its eligibility by reporting a loss may still have the newest committed records. It keeps the
 * mark as a *former* eligible replica while the ISR is below min.insync.replicas, because nothing is committed then.
 *
 * The mark is part of the partition's state, so it survives clean restarts and controller changes. Older builds ignore
 * it, and elect as if it were absent.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import { uncheckedReplicas, type PartitionImage, type UncheckedReplicas } from "../../metadata/image-interfaces.js";
import { REPLICA_REPAIR_LEVEL } from "../../metadata/records.js";
import { conditionOf, isWithheld } from "../../metadata/replica-disk-condition.js";

type Eligibility = Pick<PartitionImage, "isr" | "elr" | "leader">;

/** An ISR that has a leader is checked: the leader admitted its members by their logs. */
const mayBeUnchecked = ({ isr, elr, leader }: Eligibility, id: NodeId): boolean =>
  elr.includes(id) || (leader === null && isr.includes(id));

export function isUnchecked(p: Eligibility & Pick<PartitionImage, "unchecked">, id: NodeId): boolean {
  return p.unchecked?.replicas.includes(id) === true && mayBeUnchecked(p, id);
}

/** Whether this replica is marked, and its own recovery may have discarded data. */
export function mayHaveDiscarded({ unchecked }: Pick<PartitionImage, "unchecked">, id: NodeId): boolean {
  return unchecked?.hasDiscarded === true && unchecked.replicas.includes(id) && unchecked.intact?.includes(id) !== true;
}

export function formerlyEligible({ replicas, isr, elr, unchecked }: PartitionImage): readonly NodeId[] {
  return unchecked?.replicas.filter((id) => replicas.includes(id) && !isr.includes(id) && !elr.includes(id)) ?? [];
}

/** Returns the partition with the marks of another state. */
export function withMarks(p: PartitionImage, { unchecked }: Pick<PartitionImage, "unchecked">): PartitionImage {
  return unchecked === p.unchecked ? p : { ...p, unchecked: unchecked ?? { replicas: [], hasDiscarded: false } };
}

export interface MarkChange {
  /** An eligible replica that has just reported a loss, but has kept its disk. */
  readonly lost?: NodeId | undefined;
  /** The committed records may change from now on, so former eligible replicas no longer count. */
  readonly forgetsFormer?: boolean;
  /** A replica that has just recovered from a crash. */
  readonly crashed?: { readonly id: NodeId; readonly hasDiscarded: boolean };
  /** Replicas whose logs have been found complete. */
  readonly checked?: readonly NodeId[];
}

/** Returns the `unchecked` field of a partition's next state, for spreading. */
export function uncheckedAfter(
  p: PartitionImage,
  next: Eligibility & MarkChange,
): { readonly unchecked?: UncheckedReplicas } {
  const { crashed, lost, checked = [] } = next;
  if (p.unchecked === undefined && crashed === undefined && lost === undefined) return {};
  const eligible = [...next.isr, ...next.elr];
  const former = next.forgetsFormer === true ? [] : formerlyEligible(p);
  const isFormer = (id: NodeId) => (id === lost || former.includes(id)) && !eligible.includes(id);
  // Without an eligible replica, all logs are compared (elections.ts).
  if (eligible.length === 0 || p.replicas.length === 1) return {};
  const stays = (id: NodeId) => isUnchecked(p, id) && mayBeUnchecked(next, id) && !checked.includes(id);
  const isNew = (id: NodeId) => id === crashed?.id && mayBeUnchecked(next, id);
  const replicas = p.replicas.filter((id) => stays(id) || isNew(id) || isFormer(id));
  const hasDiscarded = (id: NodeId) =>
    (mayHaveDiscarded(p, id) && replicas.some(stays)) || (crashed?.hasDiscarded === true && isNew(id));
  const intact = replicas.filter((id) => !hasDiscarded(id));
  return replicas.length > 0 ? uncheckedReplicas(replicas, intact.length < replicas.length, intact) : {};
}

/** Whether `id` may lead only after a log comparison. Any replica counts, so no ISR or ELR change ends the wait. */
export function needsComparison(image: ClusterImage, p: PartitionImage, id: NodeId): boolean {
  if (!isUnchecked(p, id) || !canReportEnd(image, p, id)) return false;
  return p.replicas.some((other) => other !== id && canReportEnd(image, p, other));
}

/** Returns the other eligible replicas that can report their log ends, or else the former ones. */
export function eligiblePeers(image: ClusterImage, p: PartitionImage, id: NodeId): readonly NodeId[] {
  const canReport = (one: NodeId) => canReportEnd(image, p, one);
  const eligible = [...p.isr, ...p.elr].filter((other) => other !== id && canReport(other));
  return eligible.length > 0 ? eligible : formerlyEligible(p).filter(canReport);
}

export function canReportEnd(image: ClusterImage, p: PartitionImage, id: NodeId): boolean {
  const broker = image.broker(id);
  if (broker === null || broker.unregistered === true) return false;
  if (conditionOf(p, id) === "offline" && !isWithheld(p, id)) return false;
  return broker.features.max >= REPLICA_REPAIR_LEVEL;
}
