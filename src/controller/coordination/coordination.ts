/**
 * What a broker needs from the coordinator of its cluster: our own quorum, or ZooKeeper. session.ts implements it for both. Nothing here speaks of terms or voters; what can be
 * asked of a quorum alone is a part that may be missing.
 *
 * Metadata positions and broker epochs are opaque outside the coordinator that gave them out. Others keep them, hand them on, and compare them for equality at most.
 */
import type { Epoch, NodeId, Uuid } from "../../platform/base/ids.js";
import type { ClusterImage } from "../metadata/cluster-image.js";
import type { ImageChanges, ListenerImage, MetadataImage } from "../metadata/image.js";
import type { ReplicaCondition } from "../metadata/replica-condition.js";
import type { AdminCommand, AdminReply, Refusal } from "./admin.js";
import type { ProducerIdBlock } from "./decide/producer-ids.js";
import type { PeerReports } from "./peer-reports.js";
import type { ControlledShutdown } from "./shutdown/controlled-shutdown.js";
import type { QuorumAdministration } from "./quorum-administration.js";
import type { Reporter } from "./report.js";

export interface Coordination {
  /**
   * Opens the session: registers (again after each loss of the session, with a new broker epoch only if the controller fenced or forgot us),
   * sends heartbeats, and keeps the lease. Never gives up by itself.
   */
  start(broker: BrokerRegistration): void;
  /** The registration in force; null before the first answer. */
  readonly brokerEpoch: bigint | null;
  /** True while unfenced and a heartbeat was answered within the lease. */
  readonly leased: boolean;
  /** True while no other broker can have been given what this one leads. Group coordinators check it before they answer reads: a deposed one would return stale offsets. */
  readonly undisputed: boolean;
  /** True while too many controllers refuse connections for leaders to move. It is a hint: no rule of safety rests on it. */
  readonly isQuorumDown?: boolean;
  /** Broker id of a node that has the controller role and leads, for DescribeCluster and logs; null when unknown. */
  readonly controller: NodeId | null;
  /** What stands between this broker and its coordinator, in a sentence; null while nothing does. A lease may outlast that for a while. */
  readonly awaits: string | null;

  /** The newest image; empty before the first metadata has come. */
  readonly image: ClusterImage;
  /** Called after each applied batch of metadata, in order. The first call after (re)start has `previous` null: everything is new. */
  onImage(listener: (image: MetadataImage, previous: MetadataImage | null, changes: ImageChanges) => void): void;
  /** Called when registered, fenced, unfenced, and when the session breaks. */
  onSession(listener: (state: SessionState) => void): void;

  /** ISR changes by compare-and-set, KIP-497. Many partitions in a call; answered one by one, in order. "unknown" outcomes are retried by the caller. */
  alterIsr(changes: readonly IsrChange[]): Promise<readonly IsrOutcome[]>;
  /** Reports replicas of this broker whose disk is slow, is full, has failed, or is well again. The outcome shows in the metadata; controllers of older builds ignore it. */
  reportConditions(reports: readonly ConditionReport[]): Promise<void>;
  /** False under a controller of an older build: then what the metadata says of disks may be out of date. */
  readonly keepsConditions: boolean;
  /** What this broker and the others observe about their disks and connections. */
  readonly peers: PeerReports;
  /** A block of producer ids of this broker's own. */
  allocateProducerIds(): Promise<({ readonly ok: true } & ProducerIdBlock) | Refusal>;
  /** Topics, settings, elections. Deadline in ms; REQUEST_TIMED_OUT means: may have happened. */
  admin(command: AdminCommand, deadlineMs: number): Promise<AdminReply>;
  /**
   * Confirms with the controller that this broker's registration and lease stand right now, and that all metadata until now is applied here: partitions that
   * this broker leads are still its own.
   */
  confirmLease(deadlineMs: number): Promise<boolean>;

  /** A token that opens replica connections to the given broker, as of the newest image: metadata/session-token.ts. */
  sessionToken(to: NodeId): string | null;
  /** True if a peer that claims to be this broker at this epoch shows a token that the controller gave out. */
  checkSessionToken(from: NodeId, brokerEpoch: bigint, token: string): boolean;

  /**
   * Reports what was lost, so that the controller takes those replicas out of ISR and ELR. Part of registration: a broker that has registered already does so again,
   * and is not unfenced before.
   */
  reportLost(partitions: readonly TopicIdPartition[]): void;

  /**
   * Answers the question "how far does your log go?" for partitions without any eligible leader (leader null, ISR and ELR empty): when every replica has
   * answered, the largest (last epoch, end) leads, never the first to return. Repeated by itself in each session; a later call for a partition replaces
   * the earlier one. -1 and 0 for an empty log.
   */
  reportEnds(partitions: readonly LogEnd[]): void;

  /** How this broker leaves before its process ends. */
  readonly shutdown: ControlledShutdown;
  /** Null where no Raft quorum coordinates the cluster. */
  readonly quorum: QuorumAdministration | null;
  /** Reports on the coordinator, for pictures. */
  readonly membership?: Reporter;

  /** Ends the session. */
  close(): Promise<void>;
}

export interface TopicIdPartition {
  readonly topicId: Uuid;
  readonly partition: number;
}

export interface ConditionReport extends TopicIdPartition {
  readonly condition: Exclude<ReplicaCondition, "slow">;
  /** With "online". It is a field of its own, because controllers of older builds cannot store an unknown condition. */
  readonly isSlow?: true;
  /** The replica does not need the directories that it awaits: see metadata/replica-condition.ts. */
  readonly hasLog?: true;
}

/** How far a replica's log goes. */
export interface LogEnd extends TopicIdPartition {
  readonly lastEpoch: number;
  readonly end: number;
}

export type SessionState = "registering" | "fenced" | "active" | "lost" | "stopping";

export interface BrokerRegistration {
  /** What its disk says; empty while that belongs to none. A disk of another cluster is refused. */
  readonly clusterId: string;
  readonly nodeId: NodeId;
  readonly incarnation: Uuid;
  readonly directories: readonly Uuid[];
  readonly listeners: readonly ListenerImage[];
  readonly nodePort: { readonly host: string; readonly port: number };
  readonly rack: string | null;
  /** Limits its replicas, and the state that other brokers accept. */
  readonly heapBytes?: number;
  /** Its own file says that it takes no new partitions. */
  readonly cordoned?: boolean;
  /** The paths of `directories`, which the controller compares with a dynamic `cordoned.log.dirs`. */
  readonly logDirs?: readonly string[];
  /** Why nothing protects its rules of access, where that keeps a new cluster from beginning. */
  readonly exposed?: string;
  readonly previousBrokerEpoch: bigint; // -1n unknown
  readonly cleanShutdown: boolean;
}

export interface IsrChange {
  readonly topicId: Uuid;
  readonly partition: number;
  readonly leaderEpoch: Epoch;
  readonly partitionEpoch: number;
  readonly isr: readonly { readonly id: NodeId; readonly brokerEpoch: bigint }[];
  readonly recovered: boolean; // ends RECOVERING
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
