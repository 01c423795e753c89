/**
 * What the steps of a takeover hand to each other. All of it is plain data, which travels between nodes and is stored.
 *
 *   each node    survey: reads, and writes nothing       ─▶ NodeSurvey
 *   the founder  decides on all surveys                  ─▶ TakeoverPlan, or refusals
 *   each node    builds its folders beside Kafka's files ─▶ NodeBuilt
 *   the founder  stores the first image in its quorum; from then on the nodes start as usual
 *
 * The founder is the voter with the lowest id. "Kafka" also stands for a Kontiki on ZooKeeper.
 */
import type { NodeId, Uuid } from "../../platform/base/ids.js";
import type { KeptType } from "../../controller/metadata/image.js";

/** Why nothing is taken over. It names what is in the way, and says how to get round it. */
export interface Refusal {
  /** For programs, such as "tiered-topic". */
  readonly code: string;
  readonly message: string;
}

export class TakeoverRefused extends Error {
  override readonly name = "TakeoverRefused";
  constructor(readonly refusals: readonly Refusal[]) {
    super(refusals.map(({ message }) => message).join("\n"));
  }
}

/** What a step has found: whatever stops the takeover, and whatever its user should know. */
export interface Findings {
  readonly refusals: readonly Refusal[];
  readonly notes: readonly string[];
}

export type Origin = "kraft" | "zookeeper" | "kontiki-zookeeper";

export type Values = Readonly<Record<string, string>>;

// ---- Kafka's metadata

export interface KafkaCluster extends Findings {
  readonly origin: Origin;
  readonly clusterId: string;
  /** Such as "3.6", as far as the metadata tells it. */
  readonly version: string | null;
  /** A broker ran Kafka 4.3 or later, even if the metadata version is older: see plan/missing-markers.ts. */
  readonly maySkipMarkers?: boolean;
  /** Only a Kontiki on ZooKeeper has one. */
  readonly featureLevel?: number;
  /** The highest of several copies counts. KRaft: the log's last epoch and its end. ZooKeeper: 0 and the last zxid. */
  readonly rank: readonly [epoch: number, end: bigint];
  /** Of a KRaft quorum whose log names them. */
  readonly voters: readonly Voter[];
  /** Those that are registered. ZooKeeper has them only while they run. */
  readonly brokers: readonly { readonly id: NodeId; readonly rack: string | null }[];
  /** Without those whose deletion was asked for. */
  readonly topics: readonly KafkaTopic[];
  /** Topics whose deletion this copy records: by id in KRaft, by name in ZooKeeper. Older deletions leave no trace. */
  readonly deleted?: readonly string[];
  readonly delegationTokens?: number;
  /** Dynamic settings by Kafka's names, unfiltered; ACLs, users and quotas as in kept-names.ts. */
  readonly kept: readonly Kept[];
  readonly nextProducerId: bigint;
}

export interface Voter {
  readonly id: NodeId;
  readonly host: string;
  readonly port: number;
}

export interface Kept {
  readonly type: KeptType;
  readonly name: string;
  readonly values: Values;
}

export interface KafkaTopic {
  readonly name: string;
  /** Null in a cluster on ZooKeeper whose protocol version is below 2.8. */
  readonly id: Uuid | null;
  /** By index. */
  readonly partitions: readonly KafkaPartition[];
}

/** It has no directory ids: Kafka's reserved ones mean something else here. */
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

/** What a node is told. The settings are not on Kafka's volume, so they have to be given. */
export interface TakeoverSetup {
  readonly nodeId: NodeId;
  readonly origin: Origin;
  readonly roles: { readonly broker: boolean; readonly controller: boolean };
  /** Kafka's static settings as they were given, without its defaults. */
  readonly kafkaSettings: Values;
  /** Each of Kafka's `log.dirs`, with the folder that takes its place. */
  readonly folders: readonly { readonly from: string; readonly into: string }[];
  /** Kafka's folder that has `__cluster_metadata-0`, and the one that gets `quorum`. */
  readonly metadata: { readonly from: string; readonly into: string };
  /** ZooKeeper's `dataDir` and `dataLogDir`, where its files are read in place of a running server. */
  readonly zookeeperData?: readonly string[];
  /** Of the new quorum. */
  readonly voters: readonly Voter[];
  /** Nobody has named voters, so this broker is a quorum of one, on loopback. No other node can join it. */
  readonly isQuorumAssumed?: true;
  /** What the node runs with beside the given settings, from now on. Null removes a setting. */
  readonly overlay: Readonly<Record<string, string | null>>;
}

export interface NodeSurvey extends Findings {
  readonly nodeId: NodeId;
  readonly roles: TakeoverSetup["roles"];
  /** The voters that it expects, and whether it was one of Kafka's own. */
  readonly voters: readonly NodeId[];
  readonly wasVoter: boolean;
  /** Those voters as `id@host:port`. The founder's are stored, so a voter that listens elsewhere would not be reached. */
  readonly voterAddresses: readonly string[];
  /** By its `meta.properties`; null for a new controller, which has no folder of Kafka's. */
  readonly clusterId: string | null;
  /** Its copy of the metadata. Null if it has none. */
  readonly cluster: KafkaCluster | null;
  readonly settings: SettingsSurvey;
  readonly folders: readonly FolderSurvey[];
}

/** Static settings that decide on records and rights, as they were given. None is a secret. */
export interface SettingsSurvey {
  readonly kafka: Values;
  readonly node: Values;
  /** The node has ACLs, and its controller listener would let any client change them. */
  readonly isExposed?: boolean;
}

export interface FolderSurvey extends Findings {
  readonly path: string;
  readonly clusterId: string | null;
  readonly nodeId: NodeId | null;
  readonly stoppedCleanly: boolean;
  /** When Kafka last wrote its high watermark checkpoint, which it does every few seconds while it runs. */
  readonly activeMs?: number | undefined;
  readonly logs: readonly LogSurvey[];
}

/** Surveys from older builds lack the optional fields, here and in the other survey types. */
export interface SegmentSurvey {
  readonly base: number;
  /** The offset after its last batch. */
  readonly next?: number;
  readonly bytes: number;
  readonly newestMs: number;
  readonly modifiedMs?: number;
}

export interface LogSurvey {
  readonly topic: string;
  readonly partition: number;
  /** By its `partition.metadata`. */
  readonly topicId: Uuid | null;
  readonly start: number;
  /** Where Kafka's own recovery would end it. */
  readonly end: number;
  /** Of its last batch; -1 without one. */
  readonly lastEpoch: number;
  /** Of its batches and its file of leader epochs; -1 without any. */
  readonly highestEpoch: number;
  /** -1 without any. */
  readonly highestProducerId: bigint;
  readonly bytes: number;
  /** Oldest first: what retention goes by. */
  readonly segments: readonly SegmentSurvey[];
  readonly highWatermark?: number;
  /** The offset in the cleaner's checkpoint; 0 if the log was never compacted. */
  readonly cleanedTo?: number;
  readonly openTransactions: readonly OpenTransaction[];
  /** Only of `__transaction_state`: the markers of the most recently completed transactions. */
  readonly expectedMarkers?: readonly ExpectedMarker[];
  /** Only of `__transaction_state`: the markers of incomplete transactions. */
  readonly pendingMarkers?: readonly PendingMarker[];
  /** Only of `__consumer_offsets`: the groups that have offsets or members in this partition. */
  readonly groups?: number;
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

// ---- The decision

export interface PlannedMarker extends TransactionMarker {
  readonly coordinatorEpoch: number;
  readonly leaderEpoch: number;
}

export interface TakeoverPlan {
  readonly origin: Origin;
  readonly clusterId: string;
  readonly topics: readonly PlannedTopic[];
  /** All that the first image keeps by name and value, ready to be stored. */
  readonly kept: readonly Kept[];
  readonly nextProducerId: bigint;
  /** Each broker that has replicas, also one that is left out. */
  readonly brokers: readonly { readonly id: NodeId; readonly rack: string | null }[];
  readonly notes: readonly string[];
  /** Of the first image, where it is not this build's. */
  readonly featureLevel?: number;
  readonly report?: TakeoverReport;
  /** Names of losses (losses.ts) that the operator has accepted, or that the metadata explains. */
  readonly settledLosses?: readonly string[];
}

export interface PlannedTopic {
  readonly name: string;
  readonly id: Uuid;
  readonly isCompacted: boolean;
  readonly partitions: readonly PlannedPartition[];
}

/** It has no leader: the first of `isr` to come leads, so each of them has all that was committed. */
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

/** The broker epoch in the clean-shutdown file of a built folder, and of its broker in the first image. */
export const FIRST_BROKER_EPOCH = 0n;

/** All of it is durable. */
export interface NodeBuilt {
  readonly nodeId: NodeId;
  /** The directory ids of its new folders, in the order of `log.dirs`; none without the broker role. */
  readonly directories: readonly Uuid[];
  /** That of its quorum's folder; null without the controller role. */
  readonly quorumDirectory: Uuid | null;
}

// ---- The report

/** It has no bigint, so it can be printed as JSON. */
export interface TakeoverReport extends Findings {
  readonly isDryRun: boolean;
  /** Null where no metadata could be read. */
  readonly cluster: ClusterReport | null;
}

/** Bytes, groups, transactions and retention are those of the surveyed nodes, with one replica of each partition. */
export interface ClusterReport {
  readonly origin: Origin;
  readonly version: string | null;
  readonly clusterId: string;
  readonly brokers: readonly NodeId[];
  /** Those that were surveyed. */
  readonly nodes: readonly { readonly id: NodeId; readonly isBroker: boolean; readonly stoppedCleanly: boolean }[];
  readonly topics: number;
  readonly partitions: number;
  readonly bytes: number;
  /** Null where they could not be counted. */
  readonly groups: number | null;
  readonly users: number;
  readonly acls: number;
  /** The users, clients and addresses that have one. */
  readonly quotas: number;
  readonly openTransactions: number;
  readonly retention: RetentionReport;
}

/**
 * What the first retention check deletes. Of that, `overdue` expired long ago, which casts doubt on the given settings,
 * and `beyondKafka` is what Kafka would keep by them.
 */
export type RetentionReport = {
  readonly [part in "expired" | "overdue" | "beyondKafka"]: {
    readonly bytes: number;
    readonly topics: readonly string[];
  };
};

export type OnProgress = (progress: { readonly step: string; readonly done: number; readonly all: number }) => void;
