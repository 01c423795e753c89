/** Partition leader elections: on request, and to restore preferred leaders. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { AdminReply, AdminResult, CommandOf } from "../admin-command-types.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import type { PartitionImage } from "../../metadata/image-interfaces.js";
import type { RowFacts } from "../../metadata/packed-partition-table.js";
import type { MetadataRecord, PartitionChange } from "../../metadata/records.js";
import { conditionOf } from "../../metadata/replica-disk-condition.js";
import { isAlive, laggingMessage, mustKeepLeader, type DecideContext, type Decision } from "./context.js";
import { changed, changeEach, elected, topicRules, type TopicRules } from "./partition-change.js";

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
    const elect = command.type === "preferred" ? toPreferred : toAny;
    const decision = elect(image, p, topicRules(image, topic.name, context));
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
  rules: TopicRules,
): PartitionChange | "ELECTION_NOT_NEEDED" | "PREFERRED_LEADER_NOT_AVAILABLE" {
  const [preferred] = p.replicas;
  if (preferred === undefined || p.leader === preferred) return "ELECTION_NOT_NEEDED";
  if (!p.isr.includes(preferred) || !isAlive(image, preferred)) return "PREFERRED_LEADER_NOT_AVAILABLE";
  if (conditionOf(p, preferred) !== "online") return "PREFERRED_LEADER_NOT_AVAILABLE";
  const next = elected(p, p.isr, p.elr, { ...rules.of(p), alive: (id) => id === preferred, unclean: false });
  return next.leader === null ? "PREFERRED_LEADER_NOT_AVAILABLE" : (changed(p, next) ?? "ELECTION_NOT_NEEDED");
}

function toAny(
  image: ClusterImage,
  p: PartitionImage,
  rules: TopicRules,
): PartitionChange | "ELECTION_NOT_NEEDED" | "ELIGIBLE_LEADERS_NOT_AVAILABLE" {
  if (p.leader !== null) return "ELECTION_NOT_NEEDED";
  const next = elected(p, p.isr, p.elr, { ...rules.of(p), alive: (id) => isAlive(image, id), unclean: true });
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
  return changeEach(image, { broker: null, wanted: movable, limit }, context, (p, rules) => {
    const decision = toPreferred(image, p, rules);
    return typeof decision === "string" || mustKeepLeader(p, context) ? null : decision;
  });
}
