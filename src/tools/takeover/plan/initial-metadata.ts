/**
 * Builds the first metadata image after a takeover. It describes a cluster whose brokers have all stopped: each is
 * fenced and registered with its new log directories, and no partition has a leader. The normal rules therefore apply
 * from the start, and a broker that starts with a different disk is no longer eligible to lead.
 */
import { DEFAULT_FEATURE_LEVEL, FEATURE_LEVEL, type MetadataRecord } from "../../../controller/metadata/records.js";
import { SECURITY_TYPES, type KeptType, type SecurityType } from "../../../controller/metadata/image-interfaces.js";
import type { PartitionState } from "../../../controller/metadata/packed-partition-table.js";
import { epoch, NO_UUID, nodeId, type NodeId, type Uuid } from "../../../platform/base/branded-id-types.js";
import type { Random } from "../../../platform/world/random.js";
import {
  FIRST_BROKER_EPOCH,
  type ConfigEntry,
  type NodeBuilt,
  type PlannedPartition,
  type TakeoverPlan,
} from "../types.js";

const SECRET_BYTES = 24;

/**
 * Returns one batch of records to apply to the empty image.
 * @param built the results of the participating nodes; other brokers get no directory ids
 * @param random generates the brokers' secrets, each of which allows fetching as that replica, bypassing all ACLs
 */
export function firstRecords(
  plan: TakeoverPlan,
  built: readonly NodeBuilt[],
  random: Pick<Random, "bytes" | "uuid">,
): MetadataRecord[] {
  const disks = new Map(built.map((node) => [node.nodeId, node.directories]));
  const brokers = plan.brokers.map(({ id, rack }): MetadataRecord => ({
    kind: "broker-registered",
    id,
    epoch: FIRST_BROKER_EPOCH,
    incarnation: random.uuid(),
    directories: disks.get(id) ?? [],
    rack,
    listeners: [],
    nodePort: { host: "localhost", port: 0 },
    features: { min: 1, max: FEATURE_LEVEL },
    secret: Buffer.from(random.bytes(SECRET_BYTES)).toString("base64url"),
  }));
  const topics = plan.topics.flatMap(({ id: topicId, name, partitions }): MetadataRecord[] => [
    { kind: "topic-made", topicId, name },
    { kind: "partitions-made", topicId, first: 0, rows: partitions.map((partition) => rowOf(partition, disks)) },
  ]);
  const producerIds: MetadataRecord[] =
    plan.nextProducerId > 0n
      ? [{ kind: "producer-ids", next: plan.nextProducerId, broker: plan.brokers[0]?.id ?? nodeId(0) }]
      : [];
  return [
    { kind: "cluster", clusterId: plan.clusterId },
    { kind: "feature-level", level: plan.featureLevel ?? DEFAULT_FEATURE_LEVEL },
    ...brokers,
    ...topics,
    ...plan.kept.map(keptRecord),
    ...producerIds,
  ];
}

/**
 * A fenced broker stays in an ISR only as its last member, so several identical replicas are stored as the ELR: any of
 * them may lead, and the others join after fetching. Combining an ELR with a non-empty ISR would be unsafe, because
 * with min.insync.replicas=1 its members would stay eligible while the leader commits alone.
 */
function rowOf(
  { replicas, isr, leaderEpoch, partitionEpoch }: PlannedPartition,
  disks: ReadonlyMap<NodeId, readonly Uuid[]>,
): PartitionState {
  return {
    replicas,
    directories: replicas.map((id) => disks.get(id)?.[0] ?? NO_UUID),
    isr: isr.length === 1 ? isr : [],
    elr: isr.length === 1 ? [] : isr,
    lastKnownElr: [],
    leader: null,
    leaderEpoch: epoch(leaderEpoch),
    partitionEpoch,
    recovering: false,
  };
}

function keptRecord({ type, name, values }: ConfigEntry): MetadataRecord {
  const changes = Object.entries(values).map(([key, value]) => ({ name: key, value }));
  return isSecurity(type)
    ? { kind: "security-changed", type, name, changes }
    : { kind: "config-changed", type, name, changes };
}

function isSecurity(type: KeptType): type is SecurityType {
  return SECURITY_TYPES.some((security) => security === type);
}
