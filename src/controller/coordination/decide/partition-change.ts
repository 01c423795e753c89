/** Pure functions that compute a partition's next leader, ISR and ELR (KIP-497, KIP-841, KIP-903, KIP-966). */
import { assert } from "../../../platform/base/assert.js";
import { epoch, NO_UUID, type NodeId, type Uuid } from "../../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import { awaitsFirstStart, replicationFactor, type PartitionImage } from "../../metadata/image-interfaces.js";
import type { MetadataRecord, PartitionChange } from "../../metadata/records.js";
import type { RowFacts } from "../../metadata/packed-partition-table.js";
import { conditionOf, withoutAwaited } from "../../metadata/replica-disk-condition.js";
import {
  hasSameMarks,
  isUnchecked,
  marksAfter,
  standingOf,
  type StandingChange,
} from "../../metadata/replica-standing.js";
import { effectiveMinIsr, topicSettingText } from "../../metadata/topic-settings.js";
import type { DecideContext } from "./context.js";

export interface NextPartition extends StandingChange {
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
  const marks = marksAfter(p, { replicas: p.replicas, ...next, lastKnownElr }, next);
  if (
    hasSameMarks(marks, p) &&
    next.directories === undefined &&
    next.leader === p.leader &&
    same(next.isr, p.isr) &&
    same(next.elr, p.elr) &&
    same(lastKnownElr, p.lastKnownElr) &&
    recovering === p.recovering
  )
    return null;
  assert(next.leader === null || next.isr.includes(next.leader), "the leader is in the ISR");
  assert(
    next.leader === null || p.leader === null || next.unclean === true || standingOf(p, next.leader) !== "ineligible",
    "only an unclean election replaces a leader with an ineligible replica",
  );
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

export interface LeaderRules extends PartitionRules {
  /** Whether the broker may currently lead. */
  readonly alive: (id: NodeId) => boolean;
  /** Whether a replica outside the ISR and ELR may be elected, and an unchecked one without a comparison. */
  readonly unclean: boolean;
}

/**
 * Returns the next leader, ISR and ELR. Candidates come from the ISR, then from the ELR, and from other replicas only
 * in an unclean election. A replica on a failed disk is never elected. If all candidates are unchecked, the partition
 * has no leader until compare-logs.ts elects one.
 */
export function elected(
  p: PartitionImage,
  isr: readonly NodeId[],
  elr: readonly NodeId[],
  rules: LeaderRules,
): NextPartition {
  const alive = (id: NodeId) => rules.alive(id) && conditionOf(p, id) !== "offline";
  if (p.leader !== null && isr.includes(p.leader) && alive(p.leader))
    return settled(p, { isr, elr, leader: p.leader }, rules);
  const checked = p.replicas.filter((id) => alive(id) && !isUnchecked(p, id));
  const inSync = checked.filter((id) => isr.includes(id));
  const fromIsr = inSync.find((id) => conditionOf(p, id) !== "slow") ?? inSync[0];
  if (fromIsr !== undefined) return settled(p, { isr, elr, leader: fromIsr }, rules);
  const fromLists =
    checked.find((id) => elr.includes(id)) ?? (rules.unclean ? [...isr, ...elr].find(alive) : undefined);
  if (fromLists !== undefined) return electedAlone({ ...p, isr, elr }, fromLists, { ...rules, unclean: false });
  // A replica that is still being added has the fewest records.
  const any = p.replicas.find((id) => alive(id) && !p.adding.includes(id)) ?? p.replicas.find(alive);
  if (rules.unclean && any !== undefined) return electedAlone(p, any, rules);
  return settled(p, { isr, elr, leader: null }, rules);
}

/** Makes the leader the only member of the ISR. After a clean election, the other members stay eligible. */
export function electedAlone(p: PartitionImage, leader: NodeId, rules: Omit<LeaderRules, "alive">): NextPartition {
  if (rules.unclean) return { isr: [leader], elr: [], damaged: [], leader, recovering: true, unclean: true };
  return settled(p, { isr: [leader], elr: listed(p, [leader]), leader }, rules);
}

/**
 * Ends the eligibility of the replicas outside the ISR, once a working leader can commit without them. Otherwise, after
 * a power loss, the survivors would leave the ISR one by one as they register, and only a broker that never returns
 * might remain. A leader that has not been heard commits nothing until it has accepted the ISR with a proposal.
 */
function settled(p: PartitionImage, next: NextPartition, { minIsr, mustAccept }: PartitionRules): NextPartition {
  const { isr, elr, leader } = next;
  if (isr.length < minIsr) return next;
  if (leader !== null) return mustAccept(leader) ? next : { ...next, elr: [], damaged: [] };
  // After a rollback, 0.6.0 would elect from a sufficient ISR and keep the ELR, although that leader commits.
  return elr.length === 0 ? next : { isr: [], elr: listed({ ...p, isr, elr }, []), leader };
}

/** The members of the ISR and the ELR that are not in `isr`. */
export function listed(p: PartitionImage, isr: readonly NodeId[]): readonly NodeId[] {
  return p.replicas.filter((id) => !isr.includes(id) && (p.isr.includes(id) || p.elr.includes(id)));
}

/** Moves a replica from the ISR to the ELR (KIP-966), unless it is the last member. `elected` may empty the ELR. */
export function withoutMember(p: PartitionImage, id: NodeId): Pick<PartitionImage, "isr" | "elr"> {
  const isr = p.isr.filter((one) => one !== id);
  return isr.length === 0 ? { isr: p.isr, elr: p.elr } : { isr, elr: listed(p, isr) };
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

export interface PartitionRules {
  readonly minIsr: number;
  /** Whether this broker, as the leader, must accept a smaller ISR before the removed replicas become ineligible. */
  readonly mustAccept: (leader: NodeId) => boolean;
}

/** The topic settings that affect leader elections, read once per topic. */
export interface TopicRules {
  readonly minIsr: (p: Parameters<typeof replicationFactor>[0]) => number;
  readonly of: (p: Parameters<typeof replicationFactor>[0]) => PartitionRules;
  readonly unclean: boolean;
  /**
   * Equals `unclean`, except while an eligible replica has yet to start after a takeover of Kafka. The takeover forces
   * a cold start and has just seen that replica's log, so the order in which brokers start must not lose records.
   */
  readonly electsUnclean: (p: Pick<PartitionImage, "isr" | "elr">) => boolean;
}

export function topicRules(image: ClusterImage, topic: string, { defaults, isHeard }: DecideContext): TopicRules {
  const minIsr = effectiveMinIsr(image, topic, Infinity, defaults);
  const unclean = topicSettingText(image, topic, "unclean.leader.election.enable", defaults) === "true";
  // A leader on 0.6.0 commits without accepting.
  const mustAccept = (id: NodeId) => image.broker(id)?.features.acceptsIsr === true && isHeard?.(id) === false;
  const rules: TopicRules = {
    of: (p) => ({ minIsr: rules.minIsr(p), mustAccept }),
    minIsr: (p) => Math.min(minIsr, replicationFactor(p)),
    unclean,
    electsUnclean: ({ isr, elr }) => unclean && ![...isr, ...elr].some((id) => awaitsFirstStart(image.broker(id))),
  };
  return rules;
}
