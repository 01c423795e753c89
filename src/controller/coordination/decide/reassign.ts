/**
 * Partitions get other replicas while they are written and read (KIP-455): the new ones come first, and the old ones leave once all of those are in sync and
 * enough of what stays is. Each change of replicas begins a leader epoch of its own, so that no leader counts by the old ones, and none goes on with what a broker said
 * of a log that it has deleted since.
 *
 *     replicas 1 2 3 ──ask for 4 2 1──▶ 4 2 1 3 (adding 4, removing 3) ──4 in the ISR──▶ 4 2 1
 *                    ◀───take back───
 */
import { epoch, NO_UUID, type NodeId } from "../../../platform/base/ids.js";
import type { AdminReply, AdminResult, CommandOf } from "../admin.js";
import type { ClusterImage } from "../../metadata/cluster-image.js";
import type { PartitionImage } from "../../metadata/image.js";
import { REPLICAS_MAX, type ReassignedRow } from "../../metadata/partition-columns.js";
import type { MetadataRecord } from "../../metadata/records.js";
import { checkReplicas, Refused } from "./placement.js";
import { isAlive, type DecideContext, type Decision } from "./context.js";
import { elected, same, topicRules, type TopicRules } from "./partition-change.js";

type Members = Pick<PartitionImage, "replicas" | "adding" | "removing">;

export function decideReassignments(
  image: ClusterImage,
  command: CommandOf<"reassign-partitions">,
  context: DecideContext,
): Decision<AdminReply> {
  const records: MetadataRecord[] = [];
  const seen = new Set<string>();
  const results = command.partitions.map(({ topic: name, partition, replicas }): AdminResult => {
    try {
      const topic = image.topic(name);
      const p = topic?.partition(partition) ?? null;
      if (topic === null || p === null)
        throw new Refused("UNKNOWN_TOPIC_OR_PARTITION", `partition ${name}-${partition} does not exist`);
      if (seen.has(`${name}/${partition}`))
        throw new Refused("INVALID_REQUEST", "the request contains this partition more than once");
      seen.add(`${name}/${partition}`);
      if (replicas !== null) checkReplicas(image, replicas);
      const row = begun(image, p, replicas, command.factorMayChange, topicRules(image, name, context));
      if (row !== null) records.push({ kind: "partitions-reassigned", topicId: topic.id, rows: [row] });
      return { error: "NONE", message: null, name, partition };
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      return { error: error.error, message: error.message, name, partition };
    }
  });
  return { records, reply: { error: null, message: null, results } };
}

/** @param wanted null: what it had before; @returns null where it is so already */
function begun(
  image: ClusterImage,
  p: PartitionImage,
  wanted: readonly NodeId[] | null,
  factorMayChange: boolean,
  rules: TopicRules,
): ReassignedRow | null {
  if (wanted === null && p.adding.length + p.removing.length === 0)
    throw new Refused("NO_REASSIGNMENT_IN_PROGRESS", "no reassignment is in progress for this partition");
  const before = without(p.replicas, p.adding);
  const target = wanted ?? before;
  if (!factorMayChange && target.length !== before.length)
    throw new Refused(
      "INVALID_REPLICATION_FACTOR",
      `the partition has ${before.length} replicas, and the request does not allow changing the replication factor`,
    );
  // A replica of an earlier reassignment that is not wanted any more may hold what few others do: it counts as adding and as removing, and leaves with the rest.
  const noneEligible = p.isr.length + p.elr.length === 0;
  const passing = without(p.adding, target).filter((id) => noneEligible || p.isr.includes(id) || p.elr.includes(id));
  const removing = [...without(before, target), ...passing];
  const members: Members = {
    replicas: [...target, ...removing],
    adding: [...without(target, before), ...passing],
    removing,
  };
  if (members.replicas.length > REPLICAS_MAX)
    throw new Refused(
      "INVALID_REPLICA_ASSIGNMENT",
      `the current and target replicas together exceed the limit of ${REPLICAS_MAX}: reassign the partition in several steps`,
    );
  const next = withMembers(image, p, members, rules);
  const last = finished(image, { ...p, ...next, leaderEpoch: p.leaderEpoch, partitionEpoch: p.partitionEpoch }, rules);
  const isSo =
    same(members.replicas, p.replicas) && same(members.adding, p.adding) && same(members.removing, p.removing);
  return last ?? (isSo ? null : next);
}

/**
 * The end of a reassignment, if this partition is ready for it: every added replica is in sync, and of those that stay as many as acknowledge a record. Two at least, where there
 * are two: what several held is not left to one alone, also if min.insync.replicas is 1.
 */
export function finished(image: ClusterImage, p: PartitionImage, rules: TopicRules): ReassignedRow | null {
  if (p.adding.length + p.removing.length === 0 || !without(p.adding, p.removing).every((id) => p.isr.includes(id)))
    return null;
  const members: Members = { replicas: without(p.replicas, p.removing), adding: [], removing: [] };
  const least = Math.max(rules.minIsr(members), Math.min(2, members.replicas.length));
  if (members.replicas.filter((id) => p.isr.includes(id)).length < least) return null;
  const next = withMembers(image, p, members, rules);
  return next.leader === null ? null : next;
}

/** Reassignments that wait for nothing any more, as after a change of min.insync.replicas. */
export function finishedRecords(image: ClusterImage, context: DecideContext): readonly MetadataRecord[] {
  const records: MetadataRecord[] = [];
  for (const topic of image.topics()) {
    const waiting = topic.reassigning();
    if (waiting.length === 0) continue;
    const rules = topicRules(image, topic.name, context);
    const rows = waiting.flatMap((index) => finished(image, topic.existing(index), rules) ?? []);
    if (rows.length > 0) records.push({ kind: "partitions-reassigned", topicId: topic.id, rows });
  }
  return records;
}

function withMembers(image: ClusterImage, p: PartitionImage, members: Members, rules: TopicRules): ReassignedRow {
  const { replicas } = members;
  const minIsr = rules.minIsr(members);
  const isr = replicas.filter((id) => p.isr.includes(id));
  const elr = isr.length >= minIsr ? [] : replicas.filter((id) => p.elr.includes(id));
  const alive = (id: NodeId) => (id === p.leader ? image.broker(id)?.fenced === false : isAlive(image, id)); // a stopping broker keeps what no other one can lead
  // A replica's condition is read from the directory at its place, so the election needs both in the new order.
  const directories = replicas.map(
    (id) => p.directories[p.replicas.indexOf(id)] ?? image.broker(id)?.directories[0] ?? NO_UUID,
  );
  const next = elected({ ...p, replicas, directories }, isr, elr, { alive, minIsr, unclean: false });
  return {
    index: p.index,
    ...members,
    directories,
    isr: next.isr,
    elr: next.elr,
    lastKnownElr: next.isr.length + next.elr.length === 0 ? replicas.filter((id) => p.lastKnownElr.includes(id)) : [],
    leader: next.leader,
    leaderEpoch: epoch(p.leaderEpoch + 1),
    partitionEpoch: p.partitionEpoch + 1,
    recovering: p.recovering,
  };
}

function without(ids: readonly NodeId[], others: readonly NodeId[]): readonly NodeId[] {
  return ids.filter((id) => !others.includes(id));
}
