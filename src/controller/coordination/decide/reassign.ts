/**
 * Partition reassignment (KIP-455). New replicas are added first. Old replicas are removed once all new replicas, and
 * enough of the target replicas overall, are in sync. Every assignment change starts a new leader epoch, so that the
 * leader uses neither the old assignment nor the progress of a follower that has since deleted its log.
 *
 *     replicas 1 2 3 ──request 4 2 1──▶ 4 2 1 3 (adding 4, removing 3) ──4 in the ISR──▶ 4 2 1
 *                    ◀─────cancel──────
 */
import { epoch, NO_UUID, type NodeId } from "../../../platform/base/branded-id-types.js";
import type { AdminReply, AdminResult, CommandOf } from "../admin-command-types.js";
import { isCordoned } from "../../metadata/cordon.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import type { PartitionImage } from "../../metadata/image-interfaces.js";
import { REPLICAS_MAX, type ReassignedRow } from "../../metadata/packed-partition-table.js";
import type { MetadataRecord } from "../../metadata/records.js";
import { hasNoIntactReplica, isUnchecked, marksAfter } from "../../metadata/replica-standing.js";
import { checkReplicas, AdminItemError } from "./placement.js";
import {
  isAlive,
  laggingMessage,
  mustKeepLeader,
  removalMessage,
  type DecideContext,
  type Decision,
} from "./context.js";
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
        throw new AdminItemError("UNKNOWN_TOPIC_OR_PARTITION", `partition ${name}-${partition} does not exist`);
      if (seen.has(`${name}/${partition}`))
        throw new AdminItemError("INVALID_REQUEST", "the request contains this partition more than once");
      seen.add(`${name}/${partition}`);
      if (replicas !== null) checkReplicas(image, replicas);
      const row = begun(image, p, replicas, command.factorMayChange, topicRules(image, name, context));
      if (row !== null && (row.leader !== p.leader || onlyRemoves(p, row)) && mustKeepLeader(p, context)) {
        const explain = onlyRemoves(p, row) ? removalMessage : laggingMessage;
        throw new AdminItemError("REQUEST_TIMED_OUT", explain(`${name}-${partition}`, row.leader));
      }
      if (row !== null) records.push({ kind: "partitions-reassigned", topicId: topic.id, rows: [row] });
      return { error: "NONE", message: null, name, partition };
    } catch (error) {
      if (!(error instanceof AdminItemError)) throw error;
      return { error: error.error, message: error.message, name, partition };
    }
  });
  return { records, reply: { error: null, message: null, results } };
}

/**
 * @param wanted the target replicas, or null to cancel the reassignment
 * @returns null if nothing changes
 */
function begun(
  image: ClusterImage,
  p: PartitionImage,
  wanted: readonly NodeId[] | null,
  factorMayChange: boolean,
  rules: TopicRules,
): ReassignedRow | null {
  if (wanted === null && p.adding.length + p.removing.length === 0)
    throw new AdminItemError("NO_REASSIGNMENT_IN_PROGRESS", "no reassignment is in progress for this partition");
  const before = without(p.replicas, p.adding);
  const target = wanted ?? before;
  if (!factorMayChange && target.length !== before.length)
    throw new AdminItemError(
      "INVALID_REPLICATION_FACTOR",
      `the partition has ${before.length} replicas, and the request does not allow changing the replication factor`,
    );
  // Balancers forbid factor changes because their plans can be outdated. Such a plan must not refill a drained broker.
  const cordoned = factorMayChange ? undefined : without(target, p.replicas).find((id) => isCordoned(image, id));
  if (cordoned !== undefined)
    throw new AdminItemError(
      "INVALID_REPLICA_ASSIGNMENT",
      `broker ${cordoned} is cordoned (cordoned.log.dirs): plan the reassignment again without it`,
    );
  // A replica added by a superseded reassignment may hold records that few others have. It is listed as both adding and
  // removing, and is removed when this reassignment completes. Only a leader can tell that a repair does not need it.
  const mayBeNeeded = (id: NodeId) => p.leader === null || p.isr.includes(id) || p.elr.includes(id);
  const passing = without(p.adding, target).filter(mayBeNeeded);
  const removing = [...without(before, target), ...passing];
  const members: Members = {
    replicas: [...target, ...removing],
    adding: [...without(target, before), ...passing],
    removing,
  };
  if (members.replicas.length > REPLICAS_MAX)
    throw new AdminItemError(
      "INVALID_REPLICA_ASSIGNMENT",
      `the current and target replicas together exceed the limit of ${REPLICAS_MAX}: reassign the partition in several steps`,
    );
  const next = withMembers(image, p, members, rules);
  const begins = { ...p, ...next, leaderEpoch: p.leaderEpoch, partitionEpoch: p.partitionEpoch };
  // No later change of the ISR would finish this reassignment if the removed replicas are permanently lost.
  if (removing.length > 0 && target.every((id) => p.isr.includes(id)) && awaitsComparison(begins, target))
    throw new AdminItemError(
      "INVALID_REPLICA_ASSIGNMENT",
      "the election waits to compare a crashed replica with those that would be removed: start their brokers, or unregister them if they are permanently lost, and try again",
    );
  const last = finished(image, begins, rules);
  const isSo =
    same(members.replicas, p.replicas) && same(members.adding, p.adding) && same(members.removing, p.removing);
  return last ?? (isSo ? null : next);
}

/**
 * Completes a reassignment if all added replicas are in sync and the target replicas satisfy min.insync.replicas. If
 * the target has two or more replicas, at least two must be in sync, so that records are never left with a single copy
 * even if min.insync.replicas is 1.
 */
export function finished(image: ClusterImage, p: PartitionImage, rules: TopicRules): ReassignedRow | null {
  if (p.adding.length + p.removing.length === 0 || !without(p.adding, p.removing).every((id) => p.isr.includes(id)))
    return null;
  const members: Members = { replicas: without(p.replicas, p.removing), adding: [], removing: [] };
  const minInSync = Math.max(rules.minIsr(members), Math.min(2, members.replicas.length));
  if (members.replicas.filter((id) => p.isr.includes(id)).length < minInSync) return null;
  if (awaitsComparison(p, members.replicas)) return null;
  const next = withMembers(image, p, members, rules);
  return next.leader === null ? null : next;
}

/** The comparison may find committed records that only a replica outside `target` has. */
function awaitsComparison(p: PartitionImage, target: readonly NodeId[]): boolean {
  return p.leader === null && target.some((id) => isUnchecked(p, id));
}

/**
 * Whether the change removes a replica and keeps no added one that is in sync, which would have verified the log. The
 * removed replica may then have the only intact copy of a range (lifecycle/planned-changes.ts).
 */
export function onlyRemoves(p: Members, { replicas, isr }: Pick<PartitionImage, "replicas" | "isr">): boolean {
  return without(p.replicas, replicas).length > 0 && !p.adding.some((id) => isr.includes(id));
}

/** Completes all reassignments that have become ready, for example after a change of min.insync.replicas. */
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
  const isr = replicas.filter((id) => p.isr.includes(id));
  const elr = replicas.filter((id) => p.elr.includes(id));
  // A stopping broker keeps leading the partitions that no other replica can lead.
  const alive = (id: NodeId) => (id === p.leader ? image.broker(id)?.fenced === false : isAlive(image, id));
  // A replica's disk condition is encoded in `directories` at its index, so the election needs both lists reordered.
  const directories = replicas.map(
    (id) => p.directories[p.replicas.indexOf(id)] ?? image.broker(id)?.directories[0] ?? NO_UUID,
  );
  const next = elected({ ...p, replicas, directories }, isr, elr, { ...rules.of(members), alive, unclean: false });
  const lastKnownElr = hasNoIntactReplica(next) ? replicas.filter((id) => p.lastKnownElr.includes(id)) : [];
  return {
    index: p.index,
    ...members,
    directories,
    isr: next.isr,
    elr: next.elr,
    lastKnownElr,
    leader: next.leader,
    leaderEpoch: epoch(p.leaderEpoch + 1),
    partitionEpoch: p.partitionEpoch + 1,
    recovering: p.recovering,
    ...marksAfter(p, { ...next, replicas, lastKnownElr }, next),
  };
}

function without(ids: readonly NodeId[], others: readonly NodeId[]): readonly NodeId[] {
  return ids.filter((id) => !others.includes(id));
}
