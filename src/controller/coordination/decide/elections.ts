/** Partition leader elections: on request, to restore preferred leaders, and when no replica is eligible. */
import type { Epoch, NodeId } from "../../../platform/base/branded-id-types.js";
import type { AdminReply, AdminResult, CommandOf } from "../admin-command-types.js";
import type { LeaderlessEnd } from "../broker-facing-interface.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import type { PartitionImage } from "../../metadata/image-interfaces.js";
import type { RowFacts } from "../../metadata/packed-partition-table.js";
import type { MetadataRecord, PartitionChange } from "../../metadata/records.js";
import { conditionOf, lacksAwaitedDirectory } from "../../metadata/replica-disk-condition.js";
import { isAlive, laggingMessage, mustKeepLeader, type DecideContext, type Decision } from "./context.js";
import { changed, changeEach, elected, topicRules } from "./partition-change.js";
import { needsComparison } from "./unchecked-replicas.js";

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
    if (seen.has(key)) continue; // two changes of one partition would start from the same epoch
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
    const decision =
      command.type === "preferred"
        ? toPreferred(image, p)
        : toAny(image, p, topicRules(image, topic.name, context).minIsr(p));
    if (typeof decision !== "string" && mustKeepLeader(p, context)) {
      const message = laggingMessage(`${one.topic}-${one.partition}`, decision.leader);
      results.push({ error: "PREFERRED_LEADER_NOT_AVAILABLE", message, name: one.topic, partition: one.partition });
      continue;
    }
    if (typeof decision !== "string") records.push({ kind: "partitions-changed", topicId: topic.id, rows: [decision] });
    const error = typeof decision === "string" ? decision : "NONE";
    if (!all || error !== "ELECTION_NOT_NEEDED")
      results.push({ error, message: null, name: one.topic, partition: one.partition });
  }
  return { records, reply: { error: null, message: null, results } };
}

/** Yields the partitions that need an election of this type, without allocating objects for the other partitions. */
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
  // A replica that has crashed may lack committed records, so only a log comparison elects it.
  if (needsComparison(image, p, preferred)) return "PREFERRED_LEADER_NOT_AVAILABLE";
  return changed(p, { isr: p.isr, elr: p.elr, leader: preferred }) ?? "ELECTION_NOT_NEEDED";
}

function toAny(
  image: ClusterImage,
  p: PartitionImage,
  minIsr: number,
): PartitionChange | "ELECTION_NOT_NEEDED" | "ELIGIBLE_LEADERS_NOT_AVAILABLE" {
  if (p.leader !== null) return "ELECTION_NOT_NEEDED";
  const next = elected(p, p.isr, p.elr, { image, alive: (id: NodeId) => isAlive(image, id), minIsr, unclean: true });
  return next.leader === null ? "ELIGIBLE_LEADERS_NOT_AVAILABLE" : (changed(p, next) ?? "ELECTION_NOT_NEEDED");
}

/** Whether the broker is the preferred replica of a partition that it does not lead. */
export function isDisplaced(image: ClusterImage, broker: NodeId): boolean {
  const wanted = (row: RowFacts): boolean => row.preferred === broker && row.leader !== broker;
  for (const topic of image.topics()) if (topic.columns.scan(null, wanted, 1).length > 0) return true;
  return false;
}

/**
 * Whether a replica of the broker has yet to rejoin an ISR. Reassignments and slow, full or failed disks do not count.
 */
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
 * Moves the leadership of at most `limit` partitions back to their preferred replicas, or only to broker `to` if given.
 * Skips a preferred replica that the current leader cannot connect to, so that both can stay in sync.
 */
export function rebalanceRecords(
  image: ClusterImage,
  limit: number,
  context: DecideContext,
  to: NodeId | null = null,
  cannotConnect: (from: NodeId, to: NodeId) => boolean = () => false,
): readonly MetadataRecord[] {
  // The preferred replica is first in the assignment, so it is bit 0 of the ISR bitmask.
  const movable = (row: RowFacts): boolean =>
    row.leader >= 0 &&
    row.leader !== row.preferred &&
    (row.isrBits & 1) !== 0 &&
    (to === null || row.preferred === to) &&
    !cannotConnect(row.leader as NodeId, row.preferred as NodeId);
  return changeEach(image, { broker: null, wanted: movable, limit }, context, (p) => {
    const decision = toPreferred(image, p);
    return typeof decision === "string" || mustKeepLeader(p, context) ? null : decision;
  });
}

export interface ReportedEnd {
  /** The reporting broker's epoch. A later incarnation may have lost records. */
  readonly brokerEpoch: bigint;
  /** The leader epoch at the time of the report. The log may grow in a later epoch. */
  readonly leaderEpoch: Epoch;
  readonly lastEpoch: number;
  readonly end: number;
  readonly lastCorrupt?: LeaderlessEnd["lastCorrupt"];
  readonly earlier?: LeaderlessEnd["earlier"];
  readonly torn?: LeaderlessEnd["torn"];
  readonly highWatermark?: LeaderlessEnd["highWatermark"];
  readonly start?: LeaderlessEnd["start"];
  readonly hasDiscarded?: LeaderlessEnd["hasDiscarded"];
}

/** Whether the partition has neither a leader nor an eligible replica, so that log end offsets must be compared. */
export function waitsForEnds(p: PartitionImage): boolean {
  return p.leader === null && p.isr.length === 0 && p.elr.length === 0;
}

/** Whether no replica is eligible and `id` was the last. Only its former log is known to have all committed records. */
export function wasLastEligible(p: Pick<PartitionImage, "isr" | "elr" | "lastKnownElr">, id: NodeId): boolean {
  return p.isr.length === 0 && p.elr.length === 0 && p.lastKnownElr.includes(id);
}

/**
 * Elects a leader for a partition without eligible replicas. Waits until all replicas have reported their log ends, and
 * then picks the largest (epoch, end offset).
 */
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
  // Even the longest log may be incomplete while the last eligible replica is missing a log directory. In simulations,
  // a negative end offset means that the operator accepts the loss.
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
