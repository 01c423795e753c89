/**
 * The metadata image: the cluster's state at one position of the metadata log. Images are immutable, and share
 * unchanged parts with their predecessors. Controllers and brokers build them with the same replay code.
 */
import type { Epoch, NodeId, Uuid } from "../../platform/base/branded-id-types.js";

/** An opaque, ordered position in the metadata log. */
export type Position = bigint;

export interface MetadataImage {
  readonly position: Position;
  readonly clusterId: string;
  readonly featureLevel: number;
  topic(name: string): TopicImage | null;
  topicById(id: Uuid): TopicImage | null;
  /** Sorted by name. */
  topics(): Iterable<TopicImage>;
  readonly topicCount: number;
  broker(id: NodeId): BrokerImage | null;
  /** Sorted by id, including fenced brokers. */
  brokers(): readonly BrokerImage[];
  /** Returns dynamic settings, without defaults. A broker's name is its id, or "" for the cluster-wide default. */
  config(type: KeptType, name: string): ReadonlyMap<string, string>;
  /** Returns the sorted names of the resources of this type that have dynamic settings. */
  configured(type: KeptType): readonly string[];
}

export type ConfigType = "topic" | "broker" | "group" | "client-metrics";

/**
 * The types of security data, which is stored as name-value pairs like settings: ACLs by resource, user credentials and
 * quotas, and client and IP quotas. The config APIs do not expose them. security-entry-names.ts defines the encoding.
 */
export const SECURITY_TYPES = ["acl", "user", "client", "user-client", "ip"] as const;
export type SecurityType = (typeof SECURITY_TYPES)[number];
export type KeptType = ConfigType | SecurityType;

export interface TopicImage {
  readonly id: Uuid;
  readonly name: string;
  readonly partitionCount: number;
  /** Index 0 .. partitionCount-1. */
  partition(index: number): PartitionImage | null;
  /** Indexes of partitions whose replicas are being reassigned. */
  reassigning(): readonly number[];
}

export interface PartitionImage {
  readonly topicId: Uuid;
  readonly index: number;
  readonly replicas: readonly NodeId[]; // the first is the preferred leader
  readonly directories: readonly Uuid[]; // one per replica; NO_UUID while unassigned
  readonly isr: readonly NodeId[];
  readonly elr: readonly NodeId[]; // eligible leader replicas, KIP-966
  readonly lastKnownElr: readonly NodeId[];
  readonly leader: NodeId | null; // null: offline
  readonly leaderEpoch: Epoch; // increases with each new leader, or new incarnation of the leader
  readonly partitionEpoch: number; // incremented on every change
  readonly recovering: boolean; // after an unclean election (KIP-704)
  /** The replicas that a reassignment is adding and removing (KIP-455). Both lists are empty otherwise. */
  readonly adding: readonly NodeId[];
  readonly removing: readonly NodeId[];
  /** Absent if there are none. Read it with `standingOf` (replica-standing.ts). */
  readonly unchecked?: UncheckedReplicas;
}

/** The stored form of the unchecked standings. */
export interface UncheckedReplicas {
  readonly replicas: readonly NodeId[];
  /** The recovery of one of them discarded a batch or a journal frame. */
  readonly hasDiscarded: boolean;
  /** If so, those whose own recovery discarded nothing. Absent if none is known. */
  readonly intact?: readonly NodeId[];
}

export function uncheckedReplicas(replicas: readonly NodeId[], hasDiscarded: boolean, intact: readonly NodeId[]) {
  const unchecked: UncheckedReplicas = { replicas, hasDiscarded, ...(hasDiscarded && intact.length > 0 && { intact }) };
  return { unchecked };
}

/**
 * The replication factor that caps min.insync.replicas. It keeps its old value during a reassignment, so that writes
 * neither wait for new replicas nor require fewer acknowledgements.
 */
export function replicationFactor({ replicas, adding }: Pick<PartitionImage, "replicas" | "adding">): number {
  return replicas.length - adding.length;
}

/** The values in a node's configuration that concern the whole cluster. A broker sends them when it registers. */
export interface ConfiguredDefaults {
  readonly minIsr?: number;
  readonly replicationFactor?: number;
  readonly offsetsFactor?: number;
  readonly brokersExpected?: number;
}

export interface BrokerImage {
  readonly id: NodeId;
  readonly epoch: bigint; // broker epoch: position of its registration
  readonly incarnation: Uuid;
  readonly directories: readonly Uuid[];
  /** The `directories` of earlier registrations, newest first, from feature level 6: see replica-disk-condition.ts. */
  readonly formerDirectories?: readonly (readonly Uuid[])[];
  readonly rack: string | null;
  readonly listeners: readonly ListenerImage[];
  readonly nodePort: { readonly host: string; readonly port: number }; // probed to detect that the process has exited
  readonly fenced: boolean;
  /**
   * The broker leads only partitions that no other replica can lead, because of a controlled shutdown, a stalled disk
   * or missed heartbeats.
   */
  readonly stopping: boolean;
  /**
   * An unregistered broker is hidden from clients and gets no new replicas. Its entry is kept for the directory ids, so
   * that it cannot return and lead with an empty disk.
   */
  readonly unregistered?: true;
  /**
   * Whether the broker's static configuration cordons it (cordon.ts). Older builds preserve the field, but still assign
   * new partitions to the broker.
   */
  readonly cordoned?: true;
  /** The paths of `directories`. Absent if the broker, or the controller that registered it, runs an older build. */
  readonly logDirs?: readonly string[];
  /**
   * The heartbeat timeout after which leadership moves off the broker
   * (coordination/failure-detector/broker-liveness.ts). If the field is absent or the controller runs an older build,
   * the full lease applies.
   */
  readonly patienceMs?: number;
  /** The broker's usable heap. Absent if the broker, or the controller that registered it, runs an older build. */
  readonly heapBytes?: number;
  /** A controller of version 0.6.0 stores this object unchanged. Its brokers send no `configured`. */
  readonly features?: { readonly configured?: ConfiguredDefaults };
  /** The broker has `remote.log.storage.url`. */
  readonly hasBucket?: true;
  /** The broker has registered after a takeover of Kafka, but has never been unfenced. Older builds ignore this. */
  readonly firstStart?: true;
}

/** Whether the broker's logs were migrated from Kafka by a takeover, and the broker has not been unfenced since. */
export function awaitsFirstStart(broker: BrokerImage | null): boolean {
  if (broker === null || !broker.fenced || broker.unregistered === true) return false;
  return broker.firstStart ?? (broker.epoch === 0n && broker.nodePort.port === 0 && broker.directories.length > 0);
}

/** The broker, unless it was unregistered. */
export function registeredBroker(image: Pick<MetadataImage, "broker">, id: NodeId): BrokerImage | null {
  const broker = image.broker(id);
  return broker?.unregistered === true ? null : broker;
}

export interface ListenerImage {
  readonly name: string; // for instance PLAINTEXT
  readonly host: string;
  readonly port: number;
  readonly protocol: string; // PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL
}

/** The differences between two images. Entries of `configs` have the form `type/name`. */
export interface ImageChanges {
  readonly topicsCreated: ReadonlySet<Uuid>;
  readonly topicsDeleted: ReadonlyMap<Uuid, string>;
  readonly partitions: ReadonlyMap<Uuid, ReadonlySet<number>>; // changed or new, by topic id
  readonly brokers: ReadonlySet<NodeId>;
  readonly configs: ReadonlySet<string>;
}
