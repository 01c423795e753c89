/**
 * A broker's interface to cluster coordination. broker-session-client.ts implements it for both Raft and ZooKeeper
 * mode. Raft concepts such as terms and voters appear only in the optional `quorum` member.
 *
 * Metadata positions and broker epochs are opaque to callers, which may only store them, forward them, and compare them
 * for equality.
 */
import type { Epoch, NodeId, Uuid } from "../../platform/base/branded-id-types.js";
import type { ElectionWait } from "../../platform/base/election-wait.js";
import type { ClusterImage } from "../metadata/image-implementation.js";
import type { ConfiguredDefaults, ImageChanges, ListenerImage, MetadataImage } from "../metadata/image-interfaces.js";
import type { ReplicaCondition } from "../metadata/replica-disk-condition.js";
import type { AdminCommand, AdminReply, Rejection } from "./admin-command-types.js";
import type { ProducerIdBlock } from "./decide/producer-ids.js";
import type { PeerReports } from "./peer-reports.js";
import type { ControlledShutdown, ShutdownDrain } from "./shutdown/shutdown-request.js";
import type { QuorumAdministration } from "./quorum-administration.js";
import type { Reporter } from "./quorum-status-report.js";

export interface Coordination {
  /**
   * Opens the session: registers the broker, sends heartbeats, and renews the lease. After a session loss it registers
   * again, retrying indefinitely. The broker epoch changes only if the controller has fenced or removed the broker.
   */
  start(broker: BrokerRegistration): void;
  /** The epoch of the current registration, or null before the first registration. */
  readonly brokerEpoch: bigint | null;
  /** The epoch of the last registration that the controller has confirmed. It outlives the session. */
  readonly confirmedEpoch: bigint | null;
  /** True while the broker is unfenced and its lease from the last successful heartbeat has not expired. */
  readonly leased: boolean;
  /**
   * True while no other broker can have taken over this broker's partitions. Group coordinators check this before
   * serving reads, because a deposed coordinator would return stale offsets.
   */
  readonly undisputed: boolean;
  /**
   * True while so many controllers refuse connections that no partition leader can be elected. This is only a hint, and
   * safety does not depend on it.
   */
  readonly isQuorumDown?: boolean;
  /** The active controller's node id, for DescribeCluster and logs, or null if unknown. */
  readonly controller: NodeId | null;
  /**
   * A message that describes the current problem in reaching or following the controller, or null if there is none. The
   * lease may remain valid for a while despite a problem.
   */
  readonly awaits: string | null;

  /** The latest metadata image. It is empty until the first metadata arrives. */
  readonly image: ClusterImage;
  /** The listener is called after each applied metadata batch, in order. `previous` is null in the first call. */
  onImage(listener: (image: MetadataImage, previous: MetadataImage | null, changes: ImageChanges) => void): void;
  /** The listener is called when the broker is registered, fenced or unfenced, and when the session is lost. */
  onSession(listener: (state: SessionState) => void): void;

  /**
   * Changes ISRs by compare-and-set (KIP-497), and returns one outcome per change, in order. The caller retries if an
   * outcome is unknown.
   */
  alterIsr(changes: readonly IsrChange[]): Promise<readonly IsrOutcome[]>;
  /**
   * Reports local replicas whose disk is slow, full, failed or healthy again. The outcome appears in the metadata.
   * Controllers of older builds ignore the report.
   */
  reportConditions(reports: readonly ConditionReport[]): Promise<void>;
  /** False if the controller runs an older build, in which case the disk conditions in the metadata may be stale. */
  readonly keepsConditions: boolean;
  /** What this broker and the others observe about their disks and connections. */
  readonly peers: PeerReports;
  /** Allocates a block of producer ids to this broker. */
  allocateProducerIds(): Promise<({ readonly ok: true } & ProducerIdBlock) | Rejection>;
  /** Sends an admin command to the active controller. After REQUEST_TIMED_OUT, the outcome is unknown. */
  admin(command: AdminCommand, deadlineMs: number): Promise<AdminReply>;
  /**
   * Confirms with the controller that this broker's registration and lease are valid, and waits for the local image to
   * catch up. On success, the partition leadership in the image is current.
   */
  confirmLease(deadlineMs: number): Promise<boolean>;

  /** Returns a token that authenticates replica connections to broker `to`. See metadata/session-token.ts. */
  sessionToken(to: NodeId): string | null;
  /** Whether the token proves that the peer is broker `from` at that broker epoch. */
  checkSessionToken(from: NodeId, brokerEpoch: bigint, token: string): boolean;
  /** A signature that only nodes of this cluster can compute. Null if broker `by` is not registered. */
  signature(by: NodeId, statement: string): string | null;

  /**
   * Reports replicas that lost data, so that the controller removes them from the ISR and ELR. The report is part of
   * registration, so a registered broker registers again, and is not unfenced until then.
   */
  reportLost(partitions: readonly LostReplica[]): void;
  /** The local metadata may not yet include the registration with the latest report of losses. */
  readonly isReportingLoss: boolean;

  /**
   * Reports the log end offset of a replica whose partition has no leader, in case the controller must
   * compare logs. The report lasts until the partition's state changes.
   */
  reportLeaderless(end: LeaderlessEnd): void;
  /** Set by a broker that has logs. The controller repeats a question until a report answers it. */
  onLeaderlessQuestion?: (question: LeaderlessQuestion) => void;

  /**
   * Asks the controller what the elections of at most 10,000 partitions wait for.
   * @returns one entry per partition, which is null if it has a leader; or null if the controller does not answer
   */
  describeElections(
    partitions: readonly TopicIdPartition[],
    deadlineMs: number,
  ): Promise<readonly (ElectionWait | null)[] | null>;

  /** Set by a broker that has logs. */
  drainer?: Drainer;
  /** This broker's controlled shutdown. */
  readonly shutdown: ControlledShutdown;
  /** Administers the Raft quorum. Null in ZooKeeper mode. */
  readonly quorum: QuorumAdministration | null;
  /** Reports the state of the quorum or of ZooKeeper, for the console's diagrams. */
  readonly membership?: Reporter;

  /** Ends the session. */
  close(): Promise<void>;
}

export interface TopicIdPartition {
  readonly topicId: Uuid;
  readonly partition: number;
}

export interface LostReplica extends TopicIdPartition {
  /** The log had records, and its whole directory is gone. */
  readonly isMissing?: true;
}

export interface LeaderMove extends TopicIdPartition {
  readonly successor: NodeId;
  /** Other replicas are being removed. The successor itself is asked, and objects while it awaits a repair. */
  readonly isRemoval?: true;
}

/** Prepares a broker's leaders for a planned change, so that their successors have all acks=1 records. */
export interface Drainer extends ShutdownDrain {
  /**
   * Holds acks=1 requests until `decided` resolves.
   * @param decided called with the moves whose successor has not caught up in time
   */
  drain(
    moves: readonly LeaderMove[],
    withinMs: number,
    decided: (lagging: readonly LeaderMove[]) => Promise<void>,
  ): Promise<void>;
  readonly isLeaving: boolean;
  /** Whether the followers that a shutdown waits for have stopped making progress. */
  readonly isStalled: boolean;
}

export interface ConditionReport extends TopicIdPartition {
  readonly condition: Exclude<ReplicaCondition, "slow">;
  /** Qualifies "online". This is a separate field, because older controllers cannot store an unknown condition. */
  readonly isSlow?: true;
  /** Qualifies "offline": the disk works, and has a copy without a topic id. */
  readonly isWithheld?: true;
  /**
   * Turns "offline" into "online" for a replica that was withheld. An older controller takes that mark for a directory
   * id, so only "offline" makes it clear the mark. A newer one must not store that: it would end a log comparison.
   */
  readonly isReleased?: true;
  /**
   * The replica has its log, so it no longer waits for missing log directories. See metadata/replica-disk-condition.ts.
   */
  readonly hasLog?: true;
}

/** A replica's log, while its partition has no leader. An empty log has epoch -1 and end offset 0. */
export interface LeaderlessEnd extends TopicIdPartition {
  /** The leader epoch in which the partition has no leader. The log may change in a later one. */
  readonly leaderEpoch: Epoch;
  readonly lastEpoch: number;
  readonly end: number;
  /** The log's last corrupt offset range. Absent if none is known. */
  readonly lastCorrupt?: { readonly base: number; readonly next: number } | undefined;
  /** Whether the log has corrupt ranges, all of which may be writes that a power loss has torn. */
  readonly isTorn?: boolean | undefined;
  readonly highWatermark?: number | undefined;
  /** The log's newest leader epochs, oldest first. */
  readonly epochs?: readonly { readonly epoch: number; readonly start: number }[] | undefined;
  /** Absent for a tiered partition, whose start is in the metadata. */
  readonly start?: number | undefined;
  /** The first offset on the disk. No other replica adopts it, because earlier records may be in the bucket. */
  readonly localStart?: number | undefined;
}

/** Asks a replica to raise its log start offset to `start`, and to report again. */
export interface LeaderlessQuestion extends TopicIdPartition {
  readonly leaderEpoch: Epoch;
  readonly start: number;
}

export interface CrashReport {
  /** The replicas from which recovery discarded data that may have been acknowledged. */
  readonly discarded: readonly TopicIdPartition[] | "all";
}

export type SessionState = "registering" | "fenced" | "active" | "lost" | "stopping";

export interface BrokerRegistration {
  /** The cluster id stored on the broker's disk, or empty for a new disk. A different cluster's id is rejected. */
  readonly clusterId: string;
  readonly nodeId: NodeId;
  readonly incarnation: Uuid;
  readonly directories: readonly Uuid[];
  readonly listeners: readonly ListenerImage[];
  readonly nodePort: { readonly host: string; readonly port: number };
  readonly rack: string | null;
  /**
   * The broker's heap size. It limits the broker's replica count, and the amount of state that other brokers accept.
   */
  readonly heapBytes?: number;
  readonly configured?: ConfiguredDefaults;
  /** Whether the broker has `remote.log.storage.url`. */
  readonly hasBucket?: boolean;
  /** Whether the broker's static configuration cordons it, which excludes it from new partitions. */
  readonly cordoned?: boolean;
  /** The paths of `directories`, which the controller compares with a dynamic `cordoned.log.dirs`. */
  readonly logDirs?: readonly string[];
  readonly previousBrokerEpoch: bigint; // -1n if unknown, 0n after a takeover or without logs
  /** The broker epoch in which each directory was shut down cleanly, if it was. */
  readonly cleanShutdowns?: readonly { readonly directory: Uuid; readonly epoch: bigint }[];
  readonly cleanShutdown: boolean;
  /** Set if the broker has crashed since it was last unfenced. */
  readonly crash?: CrashReport | null;
}

export interface IsrChange {
  readonly topicId: Uuid;
  readonly partition: number;
  readonly leaderEpoch: Epoch;
  readonly partitionEpoch: number;
  readonly isr: readonly { readonly id: NodeId; readonly brokerEpoch: bigint }[];
  readonly recovered: boolean; // true ends the leader's RECOVERING state
  /** The leader resigns in favour of this replica, and `isr` is unchanged. Controllers of older builds ignore it. */
  readonly successor?: NodeId;
}

export type IsrOutcome =
  | {
      readonly ok: true;
      readonly leader: NodeId | null;
      readonly leaderEpoch: Epoch;
      readonly partitionEpoch: number;
      readonly isr: readonly NodeId[];
    }
  | {
      readonly ok: false;
      readonly error:
        | "FENCED_LEADER_EPOCH"
        | "INVALID_UPDATE_VERSION"
        | "INELIGIBLE_REPLICA"
        | "UNKNOWN_TOPIC_ID"
        | "STALE_BROKER_EPOCH"
        | "NOT_CONTROLLER"
        | "INVALID_REQUEST"
        | "REQUEST_TIMED_OUT";
    };
