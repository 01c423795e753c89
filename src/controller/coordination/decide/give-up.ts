/**
 * Gives up what only lost replicas of a partition had. A surviving replica leads, or a new and empty one. Brokers that are gone leave the replicas, so that a disk which comes
 * back after all is set aside as a stray, and neither leads nor is truncated.
 *
 *     no leader, every replica up, unregistered or on a failed disk    ──▶  an unclean election, and the first new offset (metadata/given-up.ts)
 *     a leader alone in the ISR, which has rewritten its damaged log   ──▶  a new leader epoch, in which a coordinator loads the partition again
 */
import { epoch, NO_UUID, type NodeId } from "../../../platform/base/ids.js";
import type { ClusterImage } from "../../metadata/cluster-image.js";
import { isCordoned } from "../../metadata/cordon.js";
import { firstNewOffset, firstNewOffsetName } from "../../metadata/given-up.js";
import { registeredBroker, replicationFactor, type MetadataImage, type PartitionImage } from "../../metadata/image.js";
import type { ReassignedRow } from "../../metadata/partition-columns.js";
import type { MetadataRecord } from "../../metadata/records.js";
import { conditionOf, lacksAwaitedDirectory } from "../../metadata/replica-condition.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { FIRST_NEW_OFFSET_MAX } from "../../../protocol/wire/internal/give-up-partition.js";
import type { AdminReply, CommandOf } from "../admin.js";
import { isAlive, type DecideContext, type Decision } from "./context.js";
import { changed } from "./partition-change.js";
import { Racks } from "../../../platform/base/racks.js";
import { place } from "./placement.js";

/** "down" may come back; "gone" was unregistered. */
export type CopyState = "up" | "down" | "gone" | "failed disk";

export function copyStateOf(image: MetadataImage, p: PartitionImage, id: NodeId): CopyState {
  const broker = registeredBroker(image, id);
  if (broker === null) return "gone";
  if (broker.fenced || (broker.stopping && p.leader !== id)) return "down";
  return conditionOf(p, id) === "offline" ? "failed disk" : "up";
}

/** Why nothing of this partition may be given up now, as far as the metadata shows; null if it may. */
export function obstacleOf(image: MetadataImage, p: PartitionImage): string | null {
  if (p.leader !== null && p.isr.length > 1)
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
  const answer = (error: ErrorName, message: string | null, records: readonly MetadataRecord[] = []) => ({
    records,
    reply: { error: null, message: null, results: [{ error, message, name: topic?.name ?? "", partition }] },
  });
  const p = topic?.partition(partition) ?? null;
  if (topic === null || p === null) return answer("UNKNOWN_TOPIC_OR_PARTITION", "the partition does not exist");
  if (p.partitionEpoch !== command.partitionEpoch)
    return answer("INVALID_UPDATE_VERSION", "the partition state has changed since it was read");
  const obstacle = obstacleOf(image, p);
  if (obstacle !== null) return answer("POLICY_VIOLATION", obstacle);
  const survivors = p.replicas.filter((id) => copyStateOf(image, p, id) === "up");
  if (p.leader !== null ? keep !== p.leader : keep === null ? survivors.length > 0 : !survivors.includes(keep))
    return answer(
      "INVALID_REQUEST",
      "the replica to keep must be the leader or, without a leader, an online replica if one exists",
    );
  const first = command.firstNewOffset;
  if (!Number.isSafeInteger(first) || first < 0 || first > FIRST_NEW_OFFSET_MAX)
    return answer("INVALID_REQUEST", `the first new offset must be from 0 to ${FIRST_NEW_OFFSET_MAX}`);

  const { replicas, leader } = replicasAfter(image, p, keep, context);
  if (replicas.length === 0)
    return answer("INVALID_REPLICATION_FACTOR", "no broker is available to host a new replica");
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
      ? changed({ ...p, ...row }, { isr: [leader], elr: [], leader, recovering: true, unclean: true })
      : null;
  if (election !== null) records.push({ kind: "partitions-changed", topicId, rows: [election] });
  return answer("NONE", null, records);
}

/**
 * As many as before, where there are brokers for them: survivors, then other brokers, then those whose disk has failed.
 * @returns no leader if only such a broker is left: it begins an empty log on another disk, and is elected once it reports that (elections.ts)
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
  const order = missing === 0 ? [] : (place(others, wanted, below)[0] ?? []);
  const racks = new Racks(image.brokers());
  const able = [...survivors];
  for (let i = 0; i < missing; i++) able.push(...racks.bestFor(able, order).slice(0, 1));
  const leader = able[0] ?? null;
  return { replicas: [...able, ...having("failed disk")].slice(0, leader === null ? 1 : count), leader };
}
