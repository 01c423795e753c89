/**
 * What the metadata knows about each replica's log, and the only code that interprets the stored form of that: the ISR,
 * the ELR and the `unchecked` marks. The marks survive clean restarts and controller changes.
 */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import { uncheckedReplicas, type PartitionImage } from "./image-interfaces.js";

/**
 * A replica is *eligible* if it had every committed record before any failure of its own. It is *unchecked* if it may
 * have lost some since, and leads only after a comparison (coordination/decide/compare-logs.ts).
 */
export type Standing =
  | "ineligible"
  /** In the ISR or the ELR, with every committed record. */
  | "checked"
  /** Unchecked: recovery found nothing wrong, but cannot notice a shortened file. */
  | "crashed"
  /** Unchecked: recovery discarded data that may have been acknowledged. */
  | "discarded"
  /**
   * Unchecked: it reported lost or corrupt records, or its disk is an older copy. It is in neither list, so that it may
   * fetch its log again.
   */
  | "damaged";

type Lists = Pick<PartitionImage, "replicas" | "leader" | "isr" | "elr" | "lastKnownElr">;
type Row = Lists & Pick<PartitionImage, "unchecked">;

export function standingOf(p: Row, id: NodeId): Standing {
  const { isr, elr, unchecked } = p;
  const isMarked = unchecked?.replicas.includes(id) === true;
  if (!isr.includes(id) && !elr.includes(id)) return isMarked || wasLastEligible(p, id) ? "damaged" : "ineligible";
  // A leader admits the members of its ISR by their logs.
  if (!isMarked || (p.leader !== null && isr.includes(id))) return "checked";
  return unchecked.hasDiscarded && unchecked.intact?.includes(id) !== true ? "discarded" : "crashed";
}

export function isUnchecked(p: Row, id: NodeId): boolean {
  const standing = standingOf(p, id);
  return standing !== "checked" && standing !== "ineligible";
}

export function eligibleReplicas(p: Row): readonly NodeId[] {
  return p.replicas.filter((id) => standingOf(p, id) !== "ineligible");
}

export function damagedReplicas(p: Row): readonly NodeId[] {
  return p.unchecked === undefined ? p.lastKnownElr : p.replicas.filter((id) => standingOf(p, id) === "damaged");
}

/** A leader must not commit while this is true, because those replicas would then lack committed records. */
export function hasEligibleOutsideIsr(p: Row): boolean {
  return p.elr.length > 0 || damagedReplicas(p).length > 0;
}

/** Whether the ISR and the ELR are empty, so that every eligible replica has reported damage. */
export function hasNoIntactReplica({ isr, elr }: Pick<Lists, "isr" | "elr">): boolean {
  return isr.length === 0 && elr.length === 0;
}

/** Whether `id` was the last member of the ISR and the ELR. Only its former log is known to have been complete. */
export function wasLastEligible(p: Pick<Lists, "isr" | "elr" | "lastKnownElr">, id: NodeId): boolean {
  return hasNoIntactReplica(p) && p.lastKnownElr.includes(id);
}

export interface StandingChange {
  /** Replaces the list of damaged replicas. */
  readonly damaged?: readonly NodeId[];
  /** A replica that has just restarted, and may have lost records. */
  readonly restarted?: { readonly id: NodeId; readonly as: "crashed" | "discarded" };
}

/** Returns the `unchecked` field of a partition's next state, for spreading. An only replica needs no mark. */
export function marksAfter(p: Row, next: Lists, change: StandingChange): Pick<PartitionImage, "unchecked"> {
  const { restarted, damaged = damagedReplicas(p) } = change;
  if (next.replicas.length === 1 || (p.unchecked ?? restarted ?? damaged[0] ?? next.lastKnownElr[0]) === undefined)
    return {};
  const after = (id: NodeId): Standing => {
    const isInIsr = next.isr.includes(id);
    if (!isInIsr && !next.elr.includes(id))
      return damaged.includes(id) || wasLastEligible(next, id) ? "damaged" : "ineligible";
    if (isInIsr && next.leader !== null) return "checked";
    const before = standingOf(p, id);
    return id === restarted?.id && before !== "discarded" ? restarted.as : before;
  };
  const marked = next.replicas.filter((id) => after(id) !== "checked" && after(id) !== "ineligible");
  const intact = marked.filter((id) => after(id) !== "discarded");
  return marked.length > 0 ? uncheckedReplicas(marked, intact.length < marked.length, intact) : {};
}

export function hasSameMarks(a: Pick<Row, "unchecked">, b: Pick<Row, "unchecked">): boolean {
  return a.unchecked === b.unchecked || JSON.stringify(a.unchecked) === JSON.stringify(b.unchecked);
}

/** Returns the partition with the marks of another state. */
export function withMarks(
  { unchecked: _, ...p }: PartitionImage,
  { unchecked }: Pick<Row, "unchecked">,
): PartitionImage {
  return unchecked === undefined ? p : { ...p, unchecked };
}
