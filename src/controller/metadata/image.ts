/**
 * The interface of `metadata/`: the cluster at one position of the metadata log. Images behave as values: one never changes, and
 * the next one shares with it what stays the same. Controller and brokers make them by the same replay.
 */
import type { Epoch, NodeId, Uuid } from "../../platform/base/ids.js";

/** Opaque and ordered: where in the metadata log something stands. */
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
  /** Sorted by id, fenced ones too. */
  brokers(): readonly BrokerImage[];
  /** Dynamic settings as set (no defaults). Name of a broker is its id in decimal, or "" for the cluster-wide default. */
  config(type: KeptType, name: string): ReadonlyMap<string, string>;
  /** Names of this type that have dynamic settings, sorted. */
  configured(type: KeptType): readonly string[];
}

export type ConfigType = "topic" | "broker" | "group" | "client-metrics";

/**
 * What security keeps, by name and value like settings: rules of access by resource, users with their credentials and quotas, quotas of clients and addresses. No API of settings
 * shows these. What their names and values mean: kept-names.ts.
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
  readonly leaderEpoch: Epoch; // rises with every change of leader and with a new incarnation of the same leader
  readonly partitionEpoch: number; // rises by one with every change
  readonly recovering: boolean; // after an unclean election (KIP-704)
  /** Both empty unless replicas are being reassigned (KIP-455): the replicas that it adds, and those that leave once the added ones are in sync. */
  readonly adding: readonly NodeId[];
  readonly removing: readonly NodeId[];
}

/** The replication factor that min.insync.replicas is held against: the old one until a reassignment is over, so that writes neither wait for new replicas nor do with fewer. */
export function replicationFactor({ replicas, adding }: Pick<PartitionImage, "replicas" | "adding">): number {
  return replicas.length - adding.length;
}

export interface BrokerImage {
  readonly id: NodeId;
  readonly epoch: bigint; // broker epoch: position of its registration
  readonly incarnation: Uuid;
  readonly directories: readonly Uuid[];
  /** The `directories` of earlier registrations, newest first, from feature level 6: see replica-condition.ts. */
  readonly formerDirectories?: readonly (readonly Uuid[])[];
  readonly rack: string | null;
  readonly listeners: readonly ListenerImage[];
  readonly nodePort: { readonly host: string; readonly port: number }; // dialled for proof of death
  readonly fenced: boolean;
  readonly stopping: boolean; // leads only what no other broker can: in controlled shutdown, while its disk hangs, or while it is silent
  /** What is left of a broker that was unregistered: clients do not see it, and it gets no new replicas. Its disk stays known, so that it cannot lead with an empty one. */
  readonly unregistered?: true;
  /** Its own file has cordoned.log.dirs: see cordon.ts. Builds that do not know the field keep it, and give such a broker new partitions. */
  readonly cordoned?: true;
  /** The paths of `directories`. Absent if the broker, or the controller that registered it, runs an older build. */
  readonly logDirs?: readonly string[];
  /** How long it may be silent before others lead in its place: coordination/failure-detector/verdict.ts. Left out, or unknown to the build: until its lease ends. */
  readonly patienceMs?: number;
  /** Its usable heap. Absent if the broker, or the controller that registered it, runs an older build. */
  readonly heapBytes?: number;
  /** It has registered after a takeover, and has not been unfenced yet. Older builds ignore the field. */
  readonly firstStart?: true;
}

/** Whether a takeover has built this broker's logs, and the broker has had no chance to lead since. */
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

/** What differs between two images; names of settings are `type/name`. */
export interface ImageChanges {
  readonly topicsCreated: ReadonlySet<Uuid>;
  readonly topicsDeleted: ReadonlyMap<Uuid, string>;
  readonly partitions: ReadonlyMap<Uuid, ReadonlySet<number>>; // changed or new, by topic id
  readonly brokers: ReadonlySet<NodeId>;
  readonly configs: ReadonlySet<string>;
}
