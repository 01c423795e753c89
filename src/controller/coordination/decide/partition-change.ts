/** Pure functions that compute a partition's next leader, ISR and ELR (KIP-497, KIP-841, KIP-903, KIP-966). */
import { epoch, NO_UUID, type NodeId, type Uuid } from "../../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import { awaitsFirstStart, replicationFactor, type PartitionImage } from "../../metadata/image-interfaces.js";
import type { MetadataRecord, PartitionChange } from "../../metadata/records.js";
import type { RowFacts } from "../../metadata/packed-partition-table.js";
import { conditionOf, withoutAwaited } from "../../metadata/replica-disk-condition.js";
import { effectiveMinIsr, topicSettingText } from "../../metadata/topic-settings.js";
import type { DecideContext } from "./context.js";
import { isUnchecked, needsComparison, uncheckedAfter, withMarks, type MarkChange } from "./unchecked-replicas.js";

export interface NextPartition extends MarkChange {
  readonly isr: readonly NodeId[];
  readonly elr: readonly NodeId[];
  readonly lastKnownElr?: readonly NodeId[];
  readonly leader: NodeId | null;
  readonly recovering?: boolean;
  readonly unclean?: boolean;
  /** One directory id per replica. Set only if a replica's directory changes. */
  readonly directories?: readonly Uuid[];
}

/** Builds the change record, or returns null if nothing changes. The leader epoch increases only with a new leader. */
export function changed(p: PartitionImage, next: NextPartition): PartitionChange | null {
  const recovering = next.recovering ?? p.recovering;
  const lastKnownElr = next.lastKnownElr ?? (next.isr.length + next.elr.length === 0 ? p.lastKnownElr : []);
  const marks = uncheckedAfter(p, next);
  if (
    same(marks.unchecked?.replicas ?? [], p.unchecked?.replicas ?? []) &&
    marks.unchecked?.hasDiscarded === p.unchecked?.hasDiscarded &&
    same(marks.unchecked?.intact ?? [], p.unchecked?.intact ?? []) &&
    next.directories === undefined &&
    next.leader === p.leader &&
    same(next.isr, p.isr) &&
    same(next.elr, p.elr) &&
    same(lastKnownElr, p.lastKnownElr) &&
    recovering === p.recovering
  )
    return null;
  return {
    index: p.index,
    isr: next.isr,
    elr: next.elr,
    lastKnownElr,
    leader: next.leader,
    leaderEpoch: next.leader === p.leader ? p.leaderEpoch : epoch(p.leaderEpoch + 1),
    partitionEpoch: p.partitionEpoch + 1,
    recovering,
    directories: directoriesAfter(p, next),
    unclean: next.unclean ?? false,
    ...marks,
  };
}

/** A replica that becomes eligible does so with the log that it has now, so it no longer awaits a directory. */
function directoriesAfter(p: PartitionImage, next: NextPartition): readonly Uuid[] | null {
  let directories = next.directories ?? p.directories;
  for (const id of next.isr)
    if (!p.isr.includes(id) && !p.elr.includes(id))
      directories = withoutAwaited({ replicas: p.replicas, directories }, id, NO_UUID);
  return next.directories === undefined && directories === p.directories ? null : directories;
}

export function same<T>(a: readonly T[], b: readonly T[]): boolean {
  return a.length === b.length && a.every((one, i) => one === b[i]);
}

export interface LeaderRules extends Pick<MarkChange, "lost"> {
  readonly image: ClusterImage;
  /** Whether the broker may currently lead. */
  readonly alive: (id: NodeId) => boolean;
  readonly minIsr: number;
  /** Whether a replica outside the ISR and ELR may be elected, and an unchecked one without a comparison. */
  readonly unclean: boolean;
  /** Unchecked replicas that need no further comparison. */
  readonly checked?: readonly NodeId[];
}

/**
 * Returns the next leader, ISR and ELR. Candidates come from the ISR, then from the ELR, and from other replicas only
 * in an unclean election. A replica on a failed disk is never elected. If the candidate is unchecked, the partition
 * has no leader until compare-logs.ts elects one.
 */
export function elected(
  p: PartitionImage,
  isr: readonly NodeId[],
  elr: readonly NodeId[],
  given: LeaderRules,
): NextPartition {
  const { lost, minIsr } = given;
  if (p.unchecked === undefined && lost === undefined) return chosen(p, isr, elr, given);
  // The choice must see the marks that will be stored: a wait without them would never end.
  const forgetsFormer = p.isr.length >= minIsr;
  const marks = uncheckedAfter(p, { isr, elr, leader: p.leader, lost, forgetsFormer });
  const next = chosen(withMarks(p, marks), isr, elr, given);
  const isSettled = next.unclean === true || next.isr.length >= minIsr;
  return isSettled ? { ...next, forgetsFormer: true } : { ...next, lost, forgetsFormer };
}

function chosen(p: PartitionImage, isr: readonly NodeId[], elr: readonly NodeId[], given: LeaderRules): NextPartition {
  const rules = { ...given, alive: (id: NodeId) => given.alive(id) && conditionOf(p, id) !== "offline" };
  if (p.leader !== null && isr.includes(p.leader) && rules.alive(p.leader)) return { isr, elr, leader: p.leader };
  const inSync = p.replicas.filter((id) => isr.includes(id) && rules.alive(id));
  const fromIsr = inSync.find((id) => conditionOf(p, id) !== "slow") ?? inSync[0];
  const inElr = p.replicas.filter((id) => elr.includes(id) && rules.alive(id));
  const fromElr = inElr.find((id) => !isUnchecked(p, id)) ?? inElr[0];
  const candidate = fromIsr ?? fromElr;
  if (candidate !== undefined && mustCompare({ ...p, isr, elr }, candidate, rules)) return { isr, elr, leader: null };
  if (fromIsr !== undefined) return { isr, elr, leader: fromIsr };
  if (fromElr !== undefined) {
    // The last ISR member also has all committed records, so it stays eligible while it is down.
    const eligible = p.replicas.filter((id) => id !== fromElr && (elr.includes(id) || isr.includes(id)));
    return { isr: [fromElr], elr: rules.minIsr <= 1 ? [] : eligible, leader: fromElr };
  }
  if (rules.unclean) {
    // A replica that is still being added has the fewest records.
    const any = p.replicas.find((id) => rules.alive(id) && !p.adding.includes(id)) ?? p.replicas.find(rules.alive);
    if (any !== undefined) return { isr: [any], elr: [], leader: any, recovering: true, unclean: true };
  }
  return { isr, elr, leader: null };
}

function mustCompare(p: PartitionImage, id: NodeId, { image, unclean, checked }: LeaderRules): boolean {
  return !unclean && checked?.includes(id) !== true && needsComparison(image, p, id);
}

/**
 * Removes a replica from the ISR, unless it is the last member. If the ISR falls below `minIsr`, the replica moves to
 * the ELR (KIP-966).
 */
export function withoutMember(
  p: PartitionImage,
  id: NodeId,
  minIsr: number,
): { readonly isr: readonly NodeId[]; readonly elr: readonly NodeId[] } {
  const isr = p.isr.filter((one) => one !== id);
  if (isr.length === 0) return { isr: p.isr, elr: p.elr };
  return { isr, elr: eligibleBeside(p, isr, minIsr) };
}

/** Returns the ELR for a new ISR: the replicas that left the ISR while it was below `minIsr`. */
export function eligibleBeside(p: PartitionImage, isr: readonly NodeId[], minIsr: number): readonly NodeId[] {
  if (isr.length >= minIsr) return [];
  return p.replicas.filter((id) => !isr.includes(id) && (p.isr.includes(id) || p.elr.includes(id)));
}

/** The position at which a scan of all partitions resumes. Scans are ordered by topic name and partition index. */
export interface Cursor {
  readonly topic: string;
  readonly index: number;
}

export const START: Cursor = { topic: "", index: 0 };

/** The records from one step of a partition scan. `next` is null when the scan is complete. */
export interface Block {
  readonly records: readonly MetadataRecord[];
  readonly next: Cursor | null;
}

/** The maximum number of topics scanned per block. Even topics without matching partitions take some time. */
const TOPICS_MAX = 5_000;
const TOPIC_COST = 9;

/** The range of one step of a partition scan, which produces one `Block`. */
export interface Turn {
  readonly from: Cursor;
  /** The work budget. A partition costs 1, and a matching topic costs extra, because it is replaced in the image. */
  readonly limit: number;
}

export interface Walk extends Turn {
  /** The broker to which the per-replica flags passed to `wanted` refer. */
  readonly broker: NodeId | null;
  readonly wanted: (row: RowFacts) => boolean;
}

/**
 * Computes changes for the next block of partitions that match `wanted`, without allocating objects for the others.
 * Processing 100,000 partitions in one step would block the event loop for a second.
 */
export function changeBlock(
  image: ClusterImage,
  walk: Walk,
  context: DecideContext,
  decide: (p: PartitionImage, rules: TopicRules) => PartitionChange | null,
  topicCost = TOPIC_COST,
): Block {
  const { broker, wanted, from } = walk;
  const records: MetadataRecord[] = [];
  let left = walk.limit;
  let topics = 0;
  for (const topic of image.topicsFrom(from.topic)) {
    const first = topic.name === from.topic ? from.index : 0;
    if (left <= 0 || (topics++ === TOPICS_MAX && walk.limit !== Infinity))
      return { records, next: { topic: topic.name, index: first } };
    const indexes = topic.columns.scan(broker, wanted, left, first);
    const last = indexes.at(-1);
    if (last === undefined) continue;
    left -= indexes.length + topicCost;
    const rules = topicRules(image, topic.name, context);
    const rows: PartitionChange[] = [];
    for (const index of indexes) {
      const row = decide(topic.existing(index), rules);
      if (row !== null) rows.push(row);
    }
    if (rows.length > 0) records.push({ kind: "partitions-changed", topicId: topic.id, rows });
    if (left <= 0 && last + 1 < topic.partitionCount) return { records, next: { topic: topic.name, index: last + 1 } };
  }
  return { records, next: null };
}

/** Like `changeBlock`, but processes all matching partitions, or the first `limit`, in one step. */
export function changeEach(
  image: ClusterImage,
  which: { readonly broker: NodeId | null; readonly wanted: (row: RowFacts) => boolean; readonly limit?: number },
  context: DecideContext,
  decide: (p: PartitionImage, rules: TopicRules) => PartitionChange | null,
): readonly MetadataRecord[] {
  return changeBlock(image, { limit: Infinity, ...which, from: START }, context, decide, 0).records;
}

/** The topic settings that affect leader elections, read once per topic. */
export interface TopicRules {
  readonly minIsr: (p: Parameters<typeof replicationFactor>[0]) => number;
  readonly unclean: boolean;
  /**
   * Equals `unclean`, except while an eligible replica has yet to start after a takeover of Kafka. The takeover forces
   * a cold start and has just seen that replica's log, so the order in which brokers start must not lose records.
   */
  readonly electsUnclean: (p: Pick<PartitionImage, "isr" | "elr">) => boolean;
}

export function topicRules(image: ClusterImage, topic: string, { defaults }: DecideContext): TopicRules {
  const minIsr = effectiveMinIsr(image, topic, Infinity, defaults);
  const unclean = topicSettingText(image, topic, "unclean.leader.election.enable", defaults) === "true";
  return {
    minIsr: (p) => Math.min(minIsr, replicationFactor(p)),
    unclean,
    electsUnclean: ({ isr, elr }) => unclean && ![...isr, ...elr].some((id) => awaitsFirstStart(image.broker(id))),
  };
}
