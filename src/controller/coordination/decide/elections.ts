/** Elections on request, and the return of leaders to their preferred replicas. */
import type { Epoch, NodeId } from "../../../platform/base/ids.js";
import type { AdminReply, AdminResult, CommandOf } from "../admin.js";
import type { ClusterImage } from "../../metadata/cluster-image.js";
import type { PartitionImage } from "../../metadata/image.js";
import type { RowFacts } from "../../metadata/partition-columns.js";
import type { MetadataRecord, PartitionChange } from "../../metadata/records.js";
import { conditionOf, lacksAwaitedDirectory } from "../../metadata/replica-condition.js";
import { isAlive, type DecideContext, type Decision } from "./context.js";
import { changed, changeEach, elected, topicRules } from "./partition-change.js";

export function decideElections(
  image: ClusterImage,
  command: CommandOf<"elect-leaders">,
  context: DecideContext,
): Decision<AdminReply> {
  const records: MetadataRecord[] = [];
  const results: AdminResult[] = [];
  const all = command.partitions === null;
  const seen = new Set<string>();
  const asked = command.partitions ?? needing(image, command.type);
  for (const one of asked) {
    const key = `${one.topic}/${one.partition}`;
    if (seen.has(key)) continue; // decided once: two changes of one partition would both start from the same epoch
    seen.add(key);
    const topic = image.topic(one.topic);
    const p = topic?.partition(one.partition) ?? null;
    if (topic === null || p === null) {
      results.push({
        error: "UNKNOWN_TOPIC_OR_PARTITION",
        message: `partition ${one.topic}-${one.partition} does not exist`,
        name: one.topic,
        partition: one.partition,
      });
      continue;
    }
    const verdict =
      command.type === "preferred"
        ? toPreferred(image, p)
        : toAny(image, p, topicRules(image, topic.name, context).minIsr(p));
    if (typeof verdict !== "string") records.push({ kind: "partitions-changed", topicId: topic.id, rows: [verdict] });
    const error = typeof verdict === "string" ? verdict : "NONE";
    if (!all || error !== "ELECTION_NOT_NEEDED")
      results.push({ error, message: null, name: one.topic, partition: one.partition });
  }
  return { records, reply: { error: null, message: null, results } };
}

/** Partitions that an election could change, or that it must be refused for. No object is allocated for the others. */
function* needing(
  image: ClusterImage,
  type: "preferred" | "unclean",
): IterableIterator<{ readonly topic: string; readonly partition: number }> {
  for (const topic of image.topics()) {
    for (const partition of topic.columns.scan(
      null,
      (row) => (type === "preferred" ? row.leader !== row.preferred : row.leader < 0),
      Infinity,
    ))
      yield { topic: topic.name, partition };
  }
}

function toPreferred(
  image: ClusterImage,
  p: PartitionImage,
): PartitionChange | "ELECTION_NOT_NEEDED" | "PREFERRED_LEADER_NOT_AVAILABLE" {
  const [preferred] = p.replicas;
  if (preferred === undefined || p.leader === preferred) return "ELECTION_NOT_NEEDED";
  if (!p.isr.includes(preferred) || !isAlive(image, preferred)) return "PREFERRED_LEADER_NOT_AVAILABLE";
  if (conditionOf(p, preferred) !== "online") return "PREFERRED_LEADER_NOT_AVAILABLE";
  return changed(p, { isr: p.isr, elr: p.elr, leader: preferred }) ?? "ELECTION_NOT_NEEDED";
}

function toAny(
  image: ClusterImage,
  p: PartitionImage,
  minIsr: number,
): PartitionChange | "ELECTION_NOT_NEEDED" | "ELIGIBLE_LEADERS_NOT_AVAILABLE" {
  if (p.leader !== null) return "ELECTION_NOT_NEEDED";
  const next = elected(p, p.isr, p.elr, { alive: (id: NodeId) => isAlive(image, id), minIsr, unclean: true });
  return next.leader === null ? "ELIGIBLE_LEADERS_NOT_AVAILABLE" : (changed(p, next) ?? "ELECTION_NOT_NEEDED");
}

/** Whether the broker is the preferred replica of a partition that it does not lead. */
export function isDisplaced(image: ClusterImage, broker: NodeId): boolean {
  const wanted = (row: RowFacts): boolean => row.preferred === broker && row.leader !== broker;
  for (const topic of image.topics()) if (topic.columns.scan(null, wanted, 1).length > 0) return true;
  return false;
}

/** Whether a replica of the broker has yet to rejoin an ISR. Reassignments and slow, full or failed disks do not count. */
export function isCatchingUp(image: ClusterImage, broker: NodeId): boolean {
  const wanted = (row: RowFacts): boolean => row.holds && !row.inIsr && row.leader >= 0 && !row.reassigning;
  for (const topic of image.topics())
    for (const index of topic.columns.scan(broker, wanted, Infinity)) {
      const partition = topic.partition(index);
      if (partition !== null && conditionOf(partition, broker) === "online") return true;
    }
  return false;
}

/**
 * Leaders that can go back to their preferred replica, at most `limit` at a time; with `to`, only to that broker. A
 * replica to which the leader cannot connect stays a follower, where it can be in sync.
 */
export function rebalanceRecords(
  image: ClusterImage,
  limit: number,
  context: DecideContext,
  to: NodeId | null = null,
  cannotConnect: (from: NodeId, to: NodeId) => boolean = () => false,
): readonly MetadataRecord[] {
  // The preferred replica is the first of the row, so bit 0 of its ISR.
  const movable = (row: RowFacts): boolean =>
    row.leader >= 0 &&
    row.leader !== row.preferred &&
    (row.isrBits & 1) !== 0 &&
    (to === null || row.preferred === to) &&
    !cannotConnect(row.leader as NodeId, row.preferred as NodeId);
  return changeEach(image, { broker: null, wanted: movable, limit }, context, (p) => {
    const verdict = toPreferred(image, p);
    return typeof verdict === "string" ? null : verdict;
  });
}

export interface ReportedEnd {
  /** Of the incarnation that has reported: the next one may have lost records. */
  readonly brokerEpoch: bigint;
  /** Of the partition at the time of the report: a log may have grown since an earlier one. */
  readonly leaderEpoch: Epoch;
  readonly lastEpoch: number;
  readonly end: number;
}

/** There is no leader, and no replica is eligible. */
export function waitsForEnds(p: PartitionImage): boolean {
  return p.leader === null && p.isr.length === 0 && p.elr.length === 0;
}

/** No replica is eligible, and this one was the last: only its former log is known to have all committed records. */
export function wasLastEligible(p: Pick<PartitionImage, "isr" | "elr" | "lastKnownElr">, id: NodeId): boolean {
  return p.isr.length === 0 && p.elr.length === 0 && p.lastKnownElr.includes(id);
}

/** No replica is eligible: once all have reported their log ends, the one with the largest (epoch, end) leads, never the first to return. */
export function recoverRecords(
  image: ClusterImage,
  topicId: PartitionImage["topicId"],
  index: number,
  ends: ReadonlyMap<NodeId, ReportedEnd>,
): readonly MetadataRecord[] {
  const p = image.topicById(topicId)?.partition(index) ?? null;
  if (p === null || !waitsForEnds(p)) return [];
  const isNew = (end: ReportedEnd | undefined, id: NodeId) =>
    end?.brokerEpoch === image.broker(id)?.epoch && end?.leaderEpoch === p.leaderEpoch;
  if (!p.replicas.every((id) => isAlive(image, id) && isNew(ends.get(id), id))) return [];
  // The longest log may be incomplete if this one is outdated. The simulated operator accepts that with a negative end.
  if (p.lastKnownElr.some((id) => lacksAwaitedDirectory(image, p, id) && (ends.get(id)?.end ?? 0) >= 0)) return [];
  const best = [...p.replicas].sort((a, b) => {
    const [x, y] = [ends.get(a) as ReportedEnd, ends.get(b) as ReportedEnd];
    return y.lastEpoch - x.lastEpoch || y.end - x.end;
  })[0];
  const row =
    best === undefined
      ? null
      : changed(p, { isr: [best], elr: [], lastKnownElr: [], leader: best, recovering: true, unclean: true });
  return row === null ? [] : [{ kind: "partitions-changed", topicId, rows: [row] }];
}
