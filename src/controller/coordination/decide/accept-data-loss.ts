/**
 * Implements `kontiki topics give-up`, which accepts the loss of records that only lost replicas had. A surviving
 * replica or a new, empty one becomes the leader. Unregistered brokers are removed from the assignment, so a log that
 * reappears later is set aside as a stray, and is neither elected nor truncated. There are two cases:
 *
 * - The partition has no leader, and every replica is up, unregistered or on a failed disk. The result is an unclean
 *   election, and a first new offset (metadata/offset-after-data-loss.ts).
 * - The leader is alone in the ISR and has rewritten its corrupt log. The result is a new leader epoch, which makes a
 *   coordinator reload the partition.
 */
import { epoch, NO_UUID, type NodeId } from "../../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import { isCordoned } from "../../metadata/cordon.js";
import { firstNewOffset, firstNewOffsetName } from "../../metadata/offset-after-data-loss.js";
import {
  registeredBroker,
  replicationFactor,
  type MetadataImage,
  type PartitionImage,
} from "../../metadata/image-interfaces.js";
import type { ReassignedRow } from "../../metadata/packed-partition-table.js";
import type { MetadataRecord } from "../../metadata/records.js";
import { conditionOf, lacksAwaitedDirectory } from "../../metadata/replica-disk-condition.js";
import { withMarks } from "../../metadata/replica-standing.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { FIRST_NEW_OFFSET_MAX } from "../../../protocol/wire/internal/force-partition-recovery-api.js";
import type { AdminReply, CommandOf } from "../admin-command-types.js";
import { isAlive, type DecideContext, type Decision } from "./context.js";
import { changed } from "./partition-change.js";
import { RackSpread } from "../../../platform/base/rack-spread.js";
import { placeReplicas } from "./placement.js";

/** The availability of a replica. A broker that is "down" may return, while "gone" means unregistered. */
export type CopyState = "up" | "down" | "gone" | "failed disk";

export function copyStateOf(image: MetadataImage, p: PartitionImage, id: NodeId): CopyState {
  const broker = registeredBroker(image, id);
  if (broker === null) return "gone";
  if (broker.fenced || (broker.stopping && p.leader !== id)) return "down";
  return conditionOf(p, id) === "offline" ? "failed disk" : "up";
}

/** Returns the reason why the metadata does not allow accepting data loss for this partition, or null if it does. */
export function obstacleOf(image: MetadataImage, p: PartitionImage, { ignoresIsr = false } = {}): string | null {
  if (p.leader !== null && p.isr.length > 1 && !ignoresIsr)
    return `the partition has a leader (broker ${p.leader}) and other in-sync replicas, so replication repairs any corruption`;
  const down = p.replicas.find((id) => copyStateOf(image, p, id) === "down");
  if (down !== undefined)
    return `broker ${down} is down and may still have a copy: start it, or if it is permanently lost, run "kontiki brokers unregister ${down}"`;
  const isComparable = (id: NodeId) => copyStateOf(image, p, id) === "up" && !lacksAwaitedDirectory(image, p, id);
  return p.leader === null && p.replicas.every(isComparable)
    ? "all replicas of the partition are online, and a leader is about to be elected"
    : null;
}

export function decideGiveUp(
  image: ClusterImage,
  command: CommandOf<"give-up">,
  context: DecideContext,
): Decision<AdminReply> {
  const { topicId, partition, keep } = command;
  const topic = image.topicById(topicId);
  const toDecision = (error: ErrorName, message: string | null, records: readonly MetadataRecord[] = []) => ({
    records,
    reply: { error: null, message: null, results: [{ error, message, name: topic?.name ?? "", partition }] },
  });
  const p = topic?.partition(partition) ?? null;
  if (topic === null || p === null) return toDecision("UNKNOWN_TOPIC_OR_PARTITION", "the partition does not exist");
  if (p.partitionEpoch !== command.partitionEpoch)
    return toDecision("INVALID_UPDATE_VERSION", "the partition state has changed since it was read");
  const obstacle = obstacleOf(image, p);
  if (obstacle !== null) return toDecision("POLICY_VIOLATION", obstacle);
  const survivors = p.replicas.filter((id) => copyStateOf(image, p, id) === "up");
  if (p.leader !== null ? keep !== p.leader : keep === null ? survivors.length > 0 : !survivors.includes(keep))
    return toDecision(
      "INVALID_REQUEST",
      "the replica to keep must be the leader or, without a leader, an online replica if one exists",
    );
  const first = command.firstNewOffset;
  if (!Number.isSafeInteger(first) || first < 0 || first > FIRST_NEW_OFFSET_MAX)
    return toDecision("INVALID_REQUEST", `the first new offset must be from 0 to ${FIRST_NEW_OFFSET_MAX}`);

  const { replicas, leader } = replicasAfter(image, p, keep, context);
  if (replicas.length === 0)
    return toDecision("INVALID_REPLICATION_FACTOR", "no broker is available to host a new replica");
  const row: ReassignedRow = {
    index: partition,
    replicas,
    directories: replicas.map(
      (id) => p.directories[p.replicas.indexOf(id)] ?? image.broker(id)?.directories[0] ?? NO_UUID,
    ),
    ...{ adding: [], removing: [], elr: [], lastKnownElr: [] },
    isr: p.leader === null ? [] : [p.leader],
    leader: p.leader,
    leaderEpoch: epoch(p.leaderEpoch + 1),
    partitionEpoch: p.partitionEpoch + 1,
    recovering: p.recovering,
  };
  const records: MetadataRecord[] = [];
  if (first > firstNewOffset(image, topic.name, partition)) {
    const changes = [{ name: firstNewOffsetName(partition), value: String(first) }];
    records.push({ kind: "config-changed", type: "topic", name: topic.name, changes });
  }
  records.push({ kind: "partitions-reassigned", topicId, rows: [row] });
  const election =
    p.leader === null && leader !== null
      ? changed(withMarks({ ...p, ...row }, row), { isr: [leader], elr: [], leader, recovering: true, unclean: true })
      : null;
  if (election !== null) records.push({ kind: "partitions-changed", topicId, rows: [election] });
  return toDecision("NONE", null, records);
}

/**
 * Chooses the new assignment, keeping the replication factor if there are enough brokers. Surviving replicas come
 * first, then other brokers, then brokers whose disk has failed.
 * @returns a null leader if only a broker with a failed disk is left. That broker creates an empty log on another disk,
 *   and is elected once it reports its log end (compare-logs.ts).
 */
function replicasAfter(
  image: ClusterImage,
  p: PartitionImage,
  keep: NodeId | null,
  { below }: DecideContext,
): { readonly replicas: readonly NodeId[]; readonly leader: NodeId | null } {
  const having = (state: CopyState) => p.replicas.filter((id) => id !== keep && copyStateOf(image, p, id) === state);
  const survivors = keep === null ? [] : [keep, ...having("up")];
  const others = image
    .brokers()
    .filter(({ id }) => isAlive(image, id) && !isCordoned(image, id) && !p.replicas.includes(id));
  const count = Math.max(replicationFactor(p), survivors.length);
  const missing = Math.min(count - survivors.length, others.length);
  const wanted = { partitions: 1, replicas: others.length, firstPartition: p.index };
  const order = missing === 0 ? [] : (placeReplicas(others, wanted, below)[0] ?? []);
  const racks = new RackSpread(image.brokers());
  const able = [...survivors];
  for (let i = 0; i < missing; i++) able.push(...racks.bestFor(able, order).slice(0, 1));
  const leader = able[0] ?? null;
  return { replicas: [...able, ...having("failed disk")].slice(0, leader === null ? 1 : count), leader };
}
