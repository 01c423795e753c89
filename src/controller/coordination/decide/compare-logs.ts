/**
 * Elects the leader of a partition whose candidate is unchecked (unchecked-replicas.ts). Every eligible replica had all
 * committed records before the crash, so of two, the longer log has them unless both are damaged. The last epoch only
 * breaks a tie, because no checksum covers it: a flipped bit could otherwise elect a log that has lost its end.
 * A former eligible replica leads only if it has records after the end of the eligible logs.
 *
 * If all compared eligible replicas have crashed, the others are compared too, even if the wait has timed out. Such a
 * replica leads only if its log contains theirs: a higher epoch alone can lack committed records. It may have missed a
 * DeleteRecords request, so it first adopts their log start offset.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import { registeredBroker, type PartitionImage } from "../../metadata/image-interfaces.js";
import type { PartitionChange } from "../../metadata/records.js";
import { conditionOf } from "../../metadata/replica-disk-condition.js";
import type { LeaderlessQuestion } from "../broker-facing-interface.js";
import { isAlive } from "./context.js";
import type { ReportedEnd } from "./elections.js";
import { changed, elected } from "./partition-change.js";
import { canReportEnd, eligiblePeers, formerlyEligible, isUnchecked, mayHaveDiscarded } from "./unchecked-replicas.js";

/** How long an election waits for another replica. After a power loss, machines can boot minutes apart. */
export const COMPARISON_WAIT_MS = { intact: 10_000, discarded: 300_000 } as const;

export function comparisonWaitMs({ unchecked }: PartitionImage): number {
  return unchecked?.hasDiscarded === true ? COMPARISON_WAIT_MS.discarded : COMPARISON_WAIT_MS.intact;
}

/** How long an election waits for the report or answer of a running replica that is not eligible. */
const ANSWER_WAIT_MS = 10_000;

/** The arguments of a `LeaderlessQuestion`, and the replica that must answer it. */
export type Question = Pick<LeaderlessQuestion, "epoch" | "start"> & { readonly id: NodeId };

export type Comparison =
  /** No eligible replica can lead, so the wait has not begun. */
  | { readonly is: "no-candidate" }
  /** `questions` is set, although it may be empty, if only running replicas are awaited. */
  | { readonly is: "waiting"; readonly questions?: readonly Question[] }
  /** `isTimedOut`: the leader may lack committed records. `missing`: the ineligible replicas that were awaited. */
  | {
      readonly is: "elected";
      readonly row: PartitionChange;
      readonly isTimedOut: boolean;
      readonly missing?: readonly NodeId[];
    };

export interface ComparisonFacts {
  readonly reports: ReadonlyMap<NodeId, ReportedEnd>;
  readonly waitedMs: number;
  /** For how long only running replicas have been awaited. */
  readonly pendingMs: number;
  readonly minIsr: number;
}

/** @param p a partition without a leader */
export function compareLogs(image: ClusterImage, p: PartitionImage, facts: ComparisonFacts): Comparison {
  const { minIsr } = facts;
  const canLead = (id: NodeId) => isAlive(image, id) && conditionOf(p, id) !== "offline";
  const eligible = [...p.isr, ...p.elr];
  if (!eligible.some(canLead)) return { is: "no-candidate" };
  const elect = (among: readonly NodeId[], checked: readonly NodeId[], isTimedOut = false): Comparison => {
    const alive = (id: NodeId) => among.includes(id) && canLead(id);
    const former = among.find((id) => !eligible.includes(id) && canLead(id));
    const next = elected(p, p.isr, former === undefined ? p.elr : [...p.elr, former], {
      image,
      alive,
      minIsr,
      unclean: false,
      checked: isTimedOut ? among : checked,
    });
    const row = next.leader === null ? null : changed(p, { ...next, checked });
    return row === null ? { is: "waiting" } : { is: "elected", row, isTimedOut };
  };
  // The other replicas may have been unregistered or rolled back since the wait began.
  const plain = elect(eligible, []);
  if (plain.is === "elected") return plain;

  const endsOf = (ids: readonly NodeId[]) =>
    ids.flatMap((id) => {
      const end = facts.reports.get(id);
      const isCurrent = end?.brokerEpoch === image.broker(id)?.epoch && end?.leaderEpoch === p.leaderEpoch;
      return end !== undefined && isCurrent ? [{ id, ...end }] : [];
    });
  const [ends, formerEnds] = [endsOf(eligible), endsOf(formerlyEligible(p))];
  const bestOf = (own: readonly ReplicaEnd[], former: readonly ReplicaEnd[]) => {
    const ahead = former.filter((one) => own.length > 0 && own.every((other) => continues(p, one, other)));
    return longestOf(ahead.length > 0 ? ahead : own.filter((one) => own.every(({ end }) => one.end >= end)));
  };
  // One other eligible replica is enough, because the rest may be permanently lost. Former ones are known to be
  // damaged, so none of them can stand in for another replica.
  const hasFormerEnd = (id: NodeId) => formerEnds.some((one) => one.id === id);
  const hasPeerEnds = ({ id }: ReplicaEnd) => !isUnchecked(p, id) || eligiblePeers(image, p, id).every(hasFormerEnd);
  const isCompared = (ends.length > 1 || ends.some(hasPeerEnds)) && bestOf(ends, formerEnds).some(canLead);
  const isDue = facts.waitedMs >= comparisonWaitMs(p);
  if (!isCompared && !isDue) return { is: "waiting" };
  const counts = ({ id }: ReplicaEnd) => isCompared || canLead(id);
  const [own, former] = [ends.filter(counts), formerEnds.filter(counts)];
  const longest = bestOf(own, former);
  if (longest.length === 0) return elect(eligible, [], true);
  if (!own.every(({ id }) => isUnchecked(p, id))) return elect(longest, isCompared ? longest : [], !isCompared);

  // None is known to be complete, and an ineligible replica may have the only intact copy of the last records.
  const compared = [...own, ...former];
  const others = p.replicas.filter((id) => !compared.some((one) => one.id === id) && canReportEnd(image, p, id));
  // A process reports only what its own recovery discarded, whereas the mark survives a restart.
  const hasDiscarded = (one: ReplicaEnd) => one.hasDiscarded === true || mayHaveDiscarded(p, one.id);
  // Two logs, of which one looks intact, are rarely both short, so they wait only for running replicas.
  const down = own.length === 1 || own.every(hasDiscarded) ? others.filter((id) => !canLead(id)) : [];
  if (down.length > 0 && !isDue) return { is: "waiting" };
  const silent = others.filter((id) => canLead(id) && endsOf([id]).length === 0);
  const best = compared.filter(({ id }) => longest.includes(id));
  // A leader with a torn write that nobody supplies waits for every registered replica, which only additional records
  // before that hole justify. A replica without a report may run 0.5.0, or be down and not fenced yet.
  const running = endsOf(p.replicas.filter(canLead));
  const canAllAnswer = running.length === p.replicas.filter((id) => registeredBroker(image, id) !== null).length;
  const isWorthLeading = ({ id, torn = [] }: ReplicaEnd, other: ReplicaEnd) => {
    const suppliedEnd = Math.max(...running.map((one) => (one.id === id ? 0 : one.end)));
    return (
      torn.every(({ base, next }) => base > other.end || next <= suppliedEnd) || hasDiscarded(other) || canAllAnswer
    );
  };
  const longer = endsOf(others).filter(
    (one) => canLead(one.id) && best.every((other) => continues(p, one, other) && isWorthLeading(one, other)),
  );
  const ahead = longer.filter((one) => best.every((other) => contains(one, other) === true));
  const questions = longer.flatMap((one) => questionsFor(one, best, ahead.includes(one)));
  const pending = [...silent, ...questions.map(({ id }) => id)];
  const answerWaitMs = silent.length > 0 && own.every(hasDiscarded) && !isDue ? Infinity : ANSWER_WAIT_MS;
  if (pending.length > 0 && facts.pendingMs < answerWaitMs) return { is: "waiting", questions };
  const winners = longestOf(ahead);
  const chosen = winners.length > 0 ? winners : longest;
  const awaited = [...down, ...pending];
  const decision = elect(chosen, isCompared ? chosen : [], !isCompared || awaited.length > 0);
  return decision.is === "elected" ? { ...decision, missing: awaited } : decision;
}

type ReplicaEnd = ReportedEnd & { readonly id: NodeId };

/**
 * Whether a former eligible replica may have committed records that an eligible one lacks. The eligible log is then a
 * prefix of the former one, so a higher epoch alone, which may be empty, proves nothing.
 */
function continues(p: PartitionImage, former: ReplicaEnd, eligible: ReplicaEnd): boolean {
  const { lastEpoch, end, lastCorrupt } = former;
  if (end <= eligible.end || (lastEpoch >= 0 && lastEpoch < eligible.lastEpoch)) return false;
  if (lastCorrupt === undefined || lastCorrupt.next <= eligible.end) return true;
  // The eligible replica cannot supply this range, which would block the partition until an operator gives it up. The
  // range was never committed unless the eligible log is damaged too, so only discarded data justifies the outage.
  // The former replica's counts only until it has led: it then hands over if no other replica supplies the range.
  const hasDiscarded = mayHaveDiscarded(p, eligible.id) || mayHaveDiscarded(p, former.id);
  return hasDiscarded && (lastCorrupt.base > eligible.end || lastCorrupt.next < end);
}

/** Logs with the same leader epoch at an offset are equal up to there. Undefined if the report does not tell. */
function contains({ lastEpoch, earlier, highWatermark = 0 }: ReportedEnd, other: ReportedEnd): boolean | undefined {
  // A log whose records have all been deleted may have no epoch. Its end is committed.
  if (other.end === 0 || other.lastEpoch < 0) return highWatermark >= other.end;
  if (lastEpoch === other.lastEpoch) return true;
  if (lastEpoch < 0) return false;
  if (earlier === undefined || other.lastEpoch < earlier.epoch || other.lastEpoch > earlier.upTo) return undefined;
  return earlier.epoch === other.lastEpoch && earlier.end >= other.end;
}

/** Only a log that contains the best ones may adopt their start, because its producer state there must be theirs. */
function questionsFor(one: ReplicaEnd, best: readonly ReplicaEnd[], isAhead: boolean): readonly Question[] {
  const start = Math.max(...best.map((other) => other.start ?? 0));
  const about = isAhead ? best[0] : best.find((other) => contains(one, other) === undefined);
  if (about === undefined || (isAhead && (one.start ?? start) >= start)) return [];
  return [{ id: one.id, epoch: about.lastEpoch, start: isAhead ? start : 0 }];
}

function longestOf(ends: readonly ReplicaEnd[]): readonly NodeId[] {
  // A log whose records have all expired may have no epoch, but still has its end offset.
  const hasEpochs = ends.every(({ lastEpoch }) => lastEpoch >= 0);
  const order = (a: ReportedEnd, b: ReportedEnd) => (hasEpochs ? a.lastEpoch - b.lastEpoch : 0) || a.end - b.end;
  return ends.filter((one) => ends.every((other) => order(one, other) >= 0)).map(({ id }) => id);
}
