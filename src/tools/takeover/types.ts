/**
 * The data that the steps of a takeover exchange. All of it is plain data, which is sent between nodes and stored.
 *
 *   each node         scans Kafka's files, read-only                 ─▶ NodeInventory
 *   the coordinator   evaluates all scan results                     ─▶ TakeoverPlan, or rejections
 *   each node         builds its directories next to Kafka's files   ─▶ NodeBuilt
 *   the coordinator   stores the first metadata image in its quorum, after which the nodes start normally
 *
 * The coordinator (`founder`) is the voter with the lowest id. "Kafka" also includes Kontiki in ZooKeeper mode.
 */
import type { NodeId, Uuid } from "../../platform/base/branded-id-types.js";
import type { KeptType } from "../../controller/metadata/image-interfaces.js";

/** A reason why the takeover cannot proceed. The message describes the problem and a workaround. */
export interface Rejection {
  /** A machine-readable code, such as "tiered-topic". */
  readonly code: string;
  readonly message: string;
}

export class TakeoverRejected extends Error {
  override readonly name = "TakeoverRefused";
  constructor(readonly refusals: readonly Rejection[]) {
    super(refusals.map(({ message }) => message).join("\n"));
  }
}

/** The results of a step: errors that prevent the takeover, and notes for the user. */
export interface Findings {
  readonly refusals: readonly Rejection[];
  readonly notes: readonly string[];
}

export type Origin = "kraft" | "zookeeper" | "kontiki-zookeeper";

export type Values = Readonly<Record<string, string>>;

// ---- Kafka's metadata

export interface KafkaCluster extends Findings {
  readonly origin: Origin;
  readonly clusterId: string;
  /** The Kafka version, such as "3.6", if the metadata reveals it. */
  readonly version: string | null;
  /**
   * A broker ran Kafka 4.3 or later, even if the metadata version is older: see plan/missing-transaction-markers.ts.
   */
  readonly maySkipMarkers?: boolean;
  /** Set only for Kontiki in ZooKeeper mode. */
  readonly featureLevel?: number;
  /** The metadata copy with the highest rank wins. KRaft: last epoch and end offset. ZooKeeper: 0 and the last zxid. */
  readonly rank: readonly [epoch: number, end: bigint];
  /** The KRaft voters, if the metadata log lists them. */
  readonly voters: readonly Voter[];
  /** The registered brokers. ZooKeeper lists a broker only while it is running. */
  readonly brokers: readonly { readonly id: NodeId; readonly rack: string | null }[];
  /** Excludes topics that are marked for deletion. */
  readonly topics: readonly KafkaTopic[];
  /** Topics whose deletion this copy records: by id in KRaft, by name in ZooKeeper. Older deletions leave no trace. */
  readonly deleted?: readonly string[];
  readonly delegationTokens?: number;
  /**
   * Unfiltered dynamic settings under Kafka's names, plus ACLs, users and quotas in the format of
   * security-entry-names.ts.
   */
  readonly kept: readonly ConfigEntry[];
  readonly nextProducerId: bigint;
}

export interface Voter {
  readonly id: NodeId;
  readonly host: string;
  readonly port: number;
}

export interface ConfigEntry {
  readonly type: KeptType;
  readonly name: string;
  readonly values: Values;
}

export interface KafkaTopic {
  readonly name: string;
  /** Null in a cluster on ZooKeeper whose protocol version is below 2.8. */
  readonly id: Uuid | null;
  /** Indexed by partition number. */
  readonly partitions: readonly KafkaPartition[];
}

/** Directory ids are omitted, because Kafka's reserved ids have different meanings in Kontiki. */
export interface KafkaPartition {
  readonly replicas: readonly NodeId[];
  readonly isr: readonly NodeId[];
  readonly elr: readonly NodeId[];
  readonly lastKnownElr: readonly NodeId[];
  readonly leader: NodeId | null;
  readonly leaderEpoch: number;
  readonly partitionEpoch: number;
  /** Its replicas are being reassigned. */
  readonly isMoving: boolean;
}

// ---- One node

/** A node's takeover configuration. The user must supply Kafka's settings, because they are not on its volume. */
export interface TakeoverSetup {
  readonly nodeId: NodeId;
  readonly origin: Origin;
  readonly roles: { readonly broker: boolean; readonly controller: boolean };
  /** Kafka's explicit static settings, without defaults. */
  readonly kafkaSettings: Values;
  /** Each of Kafka's `log.dirs`, and the directory that replaces it. */
  readonly folders: readonly { readonly from: string; readonly into: string }[];
  /** Kafka's directory with `__cluster_metadata-0`, and the directory in which `quorum` is created. */
  readonly metadata: { readonly from: string; readonly into: string };
  /** ZooKeeper's `dataDir` and `dataLogDir`, if its files are read instead of a running server. */
  readonly zookeeperData?: readonly string[];
  /** The voters of the new quorum. */
  readonly voters: readonly Voter[];
  /** No voters were configured, so this broker forms a single-node quorum on loopback, which others cannot join. */
  readonly isQuorumAssumed?: true;
  /** Overrides that apply to the node's configured settings from now on. Null removes a setting. */
  readonly overlay: Readonly<Record<string, string | null>>;
}

export interface NodeInventory extends Findings {
  readonly nodeId: NodeId;
  readonly roles: TakeoverSetup["roles"];
  /** The voters that this node expects, and whether the node was a voter in Kafka. */
  readonly voters: readonly NodeId[];
  readonly wasVoter: boolean;
  /** The voters as `id@host:port`. The coordinator's list is stored, so a voter at another address is unreachable. */
  readonly voterAddresses: readonly string[];
  /** From `meta.properties`. Null for a new controller, which has no Kafka directory. */
  readonly clusterId: string | null;
  /** The node's copy of the metadata, if any. */
  readonly cluster: KafkaCluster | null;
  readonly settings: SettingsInventory;
  readonly folders: readonly DirectoryInventory[];
}

/** The explicit static settings that affect records and permissions. They contain no secrets. */
export interface SettingsInventory {
  readonly kafka: Values;
  readonly node: Values;
  /** The node has ACLs, and its controller listener would let any client change them. */
  readonly isExposed?: boolean;
}

export interface DirectoryInventory extends Findings {
  readonly path: string;
  readonly clusterId: string | null;
  readonly nodeId: NodeId | null;
  readonly stoppedCleanly: boolean;
  /** When Kafka last wrote its high watermark checkpoint, which it does every few seconds while it runs. */
  readonly activeMs?: number | undefined;
  readonly logs: readonly LogInventory[];
}

/** Scan results from older versions lack the optional fields, here and in the related types. */
export interface SegmentInventory {
  readonly base: number;
  /** The offset after its last batch. */
  readonly next?: number;
  readonly bytes: number;
  readonly newestMs: number;
  readonly modifiedMs?: number;
}

export interface LogInventory {
  readonly topic: string;
  readonly partition: number;
  /** From `partition.metadata`. */
  readonly topicId: Uuid | null;
  readonly start: number;
  /** The log end offset that Kafka's own recovery would arrive at. */
  readonly end: number;
  /** The leader epoch of the last batch, or -1 if the log is empty. */
  readonly lastEpoch: number;
  /** The highest leader epoch in the batches and the leader epoch checkpoint, or -1. */
  readonly highestEpoch: number;
  /** -1 if the log has no producer ids. */
  readonly highestProducerId: bigint;
  readonly bytes: number;
  /** Oldest first. Used to evaluate retention. */
  readonly segments: readonly SegmentInventory[];
  readonly highWatermark?: number;
  /** The offset in the cleaner's checkpoint; 0 if the log was never compacted. */
  readonly cleanedTo?: number;
  readonly openTransactions: readonly OpenTransaction[];
  /** For `__transaction_state` only: the markers of the most recently completed transactions. */
  readonly expectedMarkers?: readonly ExpectedMarker[];
  /** For `__transaction_state` only: the markers of incomplete transactions. */
  readonly pendingMarkers?: readonly PendingMarker[];
  /** For `__consumer_offsets` only: the number of groups with offsets or members in this partition. */
  readonly groups?: number;
  /** For `_schemas` only: the features that Kontiki's registry does not serve. */
  readonly unservedSchemas?: readonly string[];
}

export interface OpenTransaction {
  readonly producerId: bigint;
  readonly epoch: number;
  readonly firstOffset: number;
  /** The producer epoch of the batch at `firstOffset`, or null if that batch was deleted. */
  readonly firstEpoch: number | null;
  /** From the producer's previous marker in this partition, or -1. */
  readonly coordinatorEpoch: number;
}

interface TransactionMarker {
  readonly producerId: bigint;
  readonly producerEpoch: number;
  readonly commit: boolean;
  readonly timestampMs: number;
}

export interface ExpectedMarker extends TransactionMarker {
  readonly topic: string;
  readonly partition: number;
  /** The producer epoch of the transaction's records. The marker's is higher if the end bumped it (KIP-890). */
  readonly recordsEpoch: number;
  /** Earlier transactions of the producer may have the same epoch. */
  readonly sharesEpoch: boolean;
}

export interface PendingMarker extends Pick<ExpectedMarker, "sharesEpoch"> {
  /** The `recordsKey` of the records that the marker will end. */
  readonly key: string;
}

// ---- The plan

export interface PlannedMarker extends TransactionMarker {
  readonly coordinatorEpoch: number;
  readonly leaderEpoch: number;
}

export interface TakeoverPlan {
  readonly origin: Origin;
  readonly clusterId: string;
  readonly topics: readonly PlannedTopic[];
  /** The settings, ACLs, users and quotas of the first metadata image, in their storage format. */
  readonly kept: readonly ConfigEntry[];
  readonly nextProducerId: bigint;
  /** All brokers that have replicas, including excluded brokers. */
  readonly brokers: readonly { readonly id: NodeId; readonly rack: string | null }[];
  readonly notes: readonly string[];
  /** The feature level of the first metadata image, if it differs from this version's. */
  readonly featureLevel?: number;
  readonly report?: TakeoverReport;
  /** Names of losses (data-loss-acceptance.ts) that the operator has accepted, or that the metadata explains. */
  readonly settledLosses?: readonly string[];
}

export interface PlannedTopic {
  readonly name: string;
  readonly id: Uuid;
  readonly isCompacted: boolean;
  readonly partitions: readonly PlannedPartition[];
}

/** No leader is assigned. The first `isr` member to start becomes leader, so each must have all committed records. */
export interface PlannedPartition {
  readonly replicas: readonly NodeId[];
  readonly isr: readonly NodeId[];
  /** Replicas that lack a segment. Their logs are not built, so they fetch the whole partition from the leader. */
  readonly refetched?: readonly NodeId[];
  /** Transaction markers that Kafka did not write. The replicas in `isr` append them. */
  readonly markers?: readonly PlannedMarker[];
  /** Above every epoch in the metadata, the logs and `markers`. */
  readonly leaderEpoch: number;
  readonly partitionEpoch: number;
}

/** The broker epoch in a built directory's clean-shutdown file, and in the first metadata image. */
export const FIRST_BROKER_EPOCH = 0n;

/** The directories that a node has built and flushed. */
export interface NodeBuilt {
  readonly nodeId: NodeId;
  /** The ids of the new log directories, in `log.dirs` order. Empty without the broker role. */
  readonly directories: readonly Uuid[];
  /** The id of the quorum directory, or null without the controller role. */
  readonly quorumDirectory: Uuid | null;
}

// ---- The report

/** Contains no bigint, so that it can be printed as JSON. */
export interface TakeoverReport extends Findings {
  readonly isDryRun: boolean;
  /** Null where no metadata could be read. */
  readonly cluster: ClusterReport | null;
}

/** Bytes, groups, transactions and retention cover only the scanned nodes, counting one replica per partition. */
export interface ClusterReport {
  readonly origin: Origin;
  readonly version: string | null;
  readonly clusterId: string;
  readonly brokers: readonly NodeId[];
  /** The nodes that were scanned. */
  readonly nodes: readonly { readonly id: NodeId; readonly isBroker: boolean; readonly stoppedCleanly: boolean }[];
  readonly topics: number;
  readonly partitions: number;
  readonly bytes: number;
  /** The number of groups, or null if they could not be counted. */
  readonly groups: number | null;
  readonly users: number;
  readonly acls: number;
  /** The number of users, clients and addresses with a quota. */
  readonly quotas: number;
  readonly openTransactions: number;
  readonly retention: RetentionReport;
}

/**
 * The data that the first retention check will delete (`expired`). Of that data, `overdue` expired long ago, which
 * suggests that the supplied settings are wrong, and `beyondKafka` would be kept under Kafka's settings.
 */
export type RetentionReport = {
  readonly [part in "expired" | "overdue" | "beyondKafka"]: {
    readonly bytes: number;
    readonly topics: readonly string[];
  };
};

export type OnProgress = (progress: { readonly step: string; readonly done: number; readonly all: number }) => void;
