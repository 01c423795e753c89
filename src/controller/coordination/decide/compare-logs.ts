/**
 * Elects a leader if no eligible replica that runs is checked (metadata/replica-standing.ts). No timer takes part: one
 * that expires loses records, and until then waits for replicas that cannot help.
 *
 *   case        reports of eligible replicas                                      decision
 *   two         one discarded nothing, and another nothing or is shorter          the longest log leads
 *   all         none is missing, and one has no proven loss                       the longest log leads
 *   proven      none is missing, and each has a proven loss                       the same, once all replicas report
 *   lost        the replicas that may be complete have no log                     wait for the operator
 *   otherwise                                                                     wait for the missing reports
 *
 * Unless a loss is proven, an ineligible replica that is down is not awaited, because min.insync.replicas says how many
 * disks the user relies on. If it runs, it leads with a log that continues the longest one.
 */
import { assert } from "../../../platform/base/assert.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { ElectionWait } from "../../../platform/base/election-wait.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import { registeredBroker, type PartitionImage } from "../../metadata/image-interfaces.js";
import type { PartitionChange } from "../../metadata/records.js";
import { conditionOf, isWithheld, lacksAwaitedDirectory } from "../../metadata/replica-disk-condition.js";
import {
  eligibleReplicas,
  hasNoIntactReplica,
  isUnchecked,
  standingOf,
  type Standing,
} from "../../metadata/replica-standing.js";
import { rowOf } from "../../metadata/tier-table.js";
import type { LeaderlessEnd } from "../broker-facing-interface.js";
import { isAlive } from "./context.js";
import { changed, elected, electedAlone, type TopicRules } from "./partition-change.js";

/** A report is valid only for the broker epoch and the leader epoch in which it was made. */
export type ReportedEnd = Omit<LeaderlessEnd, "topicId" | "partition"> & { readonly brokerEpoch: bigint };

export type Comparison =
  | { readonly is: "elected"; readonly row: PartitionChange }
  /** `raise` is set if the winner must first adopt a higher log start offset: a reported one, or that of its tier. */
  | { readonly is: "waiting"; readonly wait: ElectionWait; readonly raise?: { id: NodeId; start: number } };

type Log = ReportedEnd & { readonly id: NodeId; readonly standing: Standing };

/** @param p a partition without a leader */
export function compareLogs(
  image: ClusterImage,
  p: PartitionImage,
  reports: ReadonlyMap<NodeId, ReportedEnd>,
  rules: TopicRules,
): Comparison {
  assert(p.leader === null, "logs are compared only while they cannot change");
  const hasLog = (id: NodeId) => conditionOf(p, id) !== "offline" && !lacksAwaitedDirectory(image, p, id);
  const runs = (id: NodeId) => isAlive(image, id) && hasLog(id);
  const atOnce = elected(p, p.isr, p.elr, { ...rules.of(p), alive: runs, unclean: false });
  const row = atOnce.leader === null ? null : changed(p, atOnce);
  if (row !== null) return { is: "elected", row };

  // No replica is eligible after an operator has given up the only one.
  const eligible = eligibleReplicas(p).length > 0 ? eligibleReplicas(p) : p.replicas;
  const waiting = (why: ElectionWait["why"], awaited: readonly NodeId[]) => {
    const unchecked = eligible.filter((id) => runs(id) && isUnchecked(p, id));
    // Sorted, so that partitions with the same cause can be reported together.
    const sorted = (ids: readonly NodeId[]) => ids.toSorted((a, b) => a - b);
    return { is: "waiting", wait: { why, awaited: sorted(awaited), unchecked: sorted(unchecked) } } as const;
  };
  const reported = p.replicas.flatMap((id) => {
    const report = reports.get(id);
    const isValid = report?.brokerEpoch === image.broker(id)?.epoch && report?.leaderEpoch === p.leaderEpoch;
    return report !== undefined && isValid && hasLog(id) ? [{ ...report, id, standing: standingOf(p, id) }] : [];
  });
  const logs = reported.map((log) => ({ ...log, end: endBeforeDivergence(log, reported) }));
  const running = logs.filter(({ id }) => runs(id));
  const candidates = running.filter(({ id }) => eligible.includes(id));
  const best = longest(candidates, running);
  // The report of a broker that is starting or has stopped can confirm an undamaged log, but not replace it.
  const confirmedEnd = best === undefined || best.standing === "damaged" ? -1 : best.end;
  const compared = logs.filter(({ id, end }) => eligible.includes(id) && (runs(id) || end <= confirmedEnd));

  // A failed or missing disk may return, which is worth waiting for only if all other logs are known to be damaged.
  const isAllDamaged = compared.every(({ standing }) => standing === "damaged");
  const hasNothing = (id: NodeId) =>
    registeredBroker(image, id) === null || (!hasLog(id) && !isWithheld(p, id) && !isAllDamaged);
  // A hole at the end of a log is an ordinary result of a power loss, and proves nothing.
  const isLossProven = best !== undefined && isAllDamaged && !compared.some(({ isTorn }) => isTorn);
  // 0.6.0 stored no marks once the ISR and the ELR were empty, so any replica of such a partition may be eligible.
  const needed = isLossProven || (hasNoIntactReplica(p) && p.unchecked === undefined) ? p.replicas : eligible;
  const missing = needed.filter((id) => ![...compared, ...running].some((log) => log.id === id) && !hasNothing(id));

  // An ineligible replica on a full disk may be unable to create a log to report.
  const willReport = (id: NodeId) => runs(id) && (eligible.includes(id) || conditionOf(p, id) !== "full");
  const silent = p.replicas.filter((id) => willReport(id) && !logs.some((log) => log.id === id));
  if (silent.length > 0 && eligible.some(runs)) return waiting("reports", silent);
  if (best === undefined || (missing.length > 0 && !hasAgreeingPair(compared))) {
    const mayReturn = missing.filter((id) => registeredBroker(image, id) !== null && (hasLog(id) || isWithheld(p, id)));
    if (mayReturn.length === 0) return waiting("lost", missing.length > 0 ? missing : eligible);
    return waiting(best === undefined ? "down" : compared.length > 1 ? "discarded" : "crashed", mayReturn);
  }

  const leader = continuation(best, running) ?? best;
  const starts = logs
    .filter((log) => eligible.includes(log.id) || contains(leader, log))
    .map(({ start }) => start ?? 0);
  // The disk must have a tiered partition's start too, because disabling tiering removes it from the metadata.
  const tier = image.tiers.topics.get(p.topicId);
  if (tier !== undefined) starts.push(rowOf(tier, p.index).start);
  const start = Math.min(leader.end, Math.max(...starts));
  const ownStart = leader.start ?? leader.localStart ?? start;
  if (ownStart < start) return { ...waiting("reports", [leader.id]), raise: { id: leader.id, start } };
  assert(runs(leader.id) && leader.end >= best.end, "the leader runs, and has every record of the best eligible log");
  const election = changed(p, electedAlone(p, leader.id, { ...rules.of(p), unclean: isAllDamaged }));
  assert(election !== null, "an election changes the leader");
  return { is: "elected", row: election };
}

/**
 * An older copy of a disk can end in uncommitted records that a later leader has replaced, and so be the longest log.
 * No checksum covers an epoch, so a later one counts only if it has committed records, if two eligible logs have it, or
 * if this log is known to be bad. The high watermark alone does not suffice, because a crash can set it back.
 */
function endBeforeDivergence(log: Log, all: readonly Log[]): number {
  const startIn = (other: Log) => laterEpochStart(other, log);
  const witnesses = all.filter((other) => other.standing !== "ineligible" && startIn(other) < other.end);
  const isProven = log.standing === "damaged" || witnesses.length > 1;
  const starts = all
    .filter((other) => startIn(other) < (other.highWatermark ?? 0) || (isProven && witnesses.includes(other)))
    .map(startIn);
  return log.lastEpoch < 0 ? log.end : Math.min(log.end, ...starts);
}

/** Where `log` continues in a later epoch than the last one of `other`, or Infinity. */
function laterEpochStart({ epochs }: Log, other: Log): number {
  return epochs?.find(({ epoch }) => epoch > other.lastEpoch)?.start ?? Infinity;
}

function isIntact({ standing }: Log): boolean {
  return standing === "checked" || standing === "crashed";
}

/** Whether two logs confirm each other. Only faults on both disks could have removed a committed record from both. */
function hasAgreeingPair(all: readonly Log[]): boolean {
  // A log that another may have replaced could be an older copy, which only a third log can tell.
  const logs = all.filter((a) => a.lastEpoch < 0 || all.every((b) => laterEpochStart(b, a) >= Math.min(a.end, b.end)));
  return logs.some((a) => isIntact(a) && logs.some((b) => b !== a && (isIntact(b) || b.end < a.end)));
}

/** Whether no whole log can repair this one's last corrupt range, at which its replication may then stop. */
function isBlocked({ lastCorrupt }: Log, running: readonly Log[]): boolean {
  return lastCorrupt !== undefined && !running.some((log) => !log.lastCorrupt && log.end >= lastCorrupt.next);
}

/**
 * Every eligible log once had all committed records, so the one with the highest offset has kept the most of them. The
 * last epoch only breaks a tie: no checksum covers it, and a log can have a high epoch and still have lost its end.
 */
function longest(eligible: readonly Log[], running: readonly Log[]): Log | undefined {
  const usable = eligible.filter((log) => !isBlocked(log, running));
  // A range that an intact eligible log lacks was never committed.
  const candidates = usable.some(isIntact) ? usable : eligible;
  const length = ({ end, lastCorrupt }: Log) => (lastCorrupt?.next === end ? lastCorrupt.base : end);
  const isDamaged = ({ standing }: Log) => Number(standing === "damaged");
  return candidates.toSorted(
    (a, b) => length(b) - length(a) || isDamaged(a) - isDamaged(b) || b.lastEpoch - a.lastEpoch,
  )[0];
}

/**
 * Finds an ineligible log that has all of `best` and more, which matters if `best` has lost its end unnoticed. Such
 * logs may have diverged from each other, and then only the later epoch can have committed records.
 */
function continuation(best: Log, running: readonly Log[]): Log | undefined {
  const hasCommitted = (log: Log) =>
    (log.lastEpoch >= best.lastEpoch || log.lastEpoch < 0) && (log.highWatermark ?? 0) >= best.end;
  return running
    .filter((log) => log.standing === "ineligible" && log.end > best.end && !isBlocked(log, running))
    .filter((log) => contains(log, best) || hasCommitted(log))
    .toSorted((a, b) => b.lastEpoch - a.lastEpoch || b.end - a.end)[0];
}

/** Logs with the same leader epoch at an offset are equal up to there. */
function contains({ end, lastEpoch, epochs = [] }: Log, other: Log): boolean {
  const epochThere = epochs.findLast(({ start }) => start < other.end)?.epoch;
  return end >= other.end && other.lastEpoch >= 0 && [lastEpoch, epochThere].includes(other.lastEpoch);
}
