/** The plain data that is collected as input for a diagnosis. Null means unknown. */
import type { ClusterEvent, EventSource } from "../../platform/base/cluster-event-types.js";
import type { Rebalances } from "../../protocol/reports/rebalance-history-types.js";
import type { Election } from "../../client/admin/elections.js";
import type { GroupDescription, GroupMember } from "../../client/admin/groups.js";
import type { GivenUp, HeldPartition } from "../../client/admin/share-groups.js";
import type { ReportedState } from "../../client/cluster/kafka-client.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";
import type { DiskStatus, ReplicaTrouble } from "../cluster/disk-status.js";
import type { Replication } from "../cluster/replication-status.js";
import type { Tiers } from "../cluster/tier-status.js";

/**
 * Records and transactions younger than this do not count as delayed. It is twice the clients' default commit interval.
 */
export const GRACE_PERIOD_MS = 10_000;

export interface BrokerFacts {
  readonly id: number;
  readonly address: string;
  readonly isFenced: boolean;
  /** Reachability from this machine. "silent": the broker accepts connections but does not respond. */
  readonly reach: "answered" | "refused" | "silent" | "unreachable";
  /** The state that the broker itself reports. */
  readonly state: ReportedState | null;
  /** Reachability as seen by the broker that was queried for events. */
  readonly byPeer: EventSource | null;
  readonly disks: readonly DiskStatus[];
}

/** The user's environment, which determines the suggested commands. */
export interface ExplainOptions {
  /** The command that restarts a broker, if `kontiki dev` runs the cluster. */
  readonly revive?: string | null;
  /** The bootstrap address for commands that are embedded in advice text. */
  readonly bootstrap?: string;
}

export interface ClusterFacts extends ExplainOptions {
  readonly nowMs: number;
  readonly brokers: ReadonlyMap<number, BrokerFacts>;
  /** Why there is no active controller. Null if one exists or its absence was not detected. */
  readonly noQuorum: string | null;
  readonly isOnZooKeeper: boolean;
  readonly replication?: Replication;
  readonly tiers?: Tiers | null;
  /** Sorted oldest first. */
  readonly events: readonly ClusterEvent[];
}

export interface Offsets {
  readonly start: number;
  /** The last stable offset, at which read_committed consumers stop. */
  readonly stable: number;
  readonly end: number;
}

export interface TransactionFacts {
  readonly producerId: number;
  readonly transactionalId: string | null;
  /** The transaction's start time, or the producer's last write time if the transactional id is unknown. */
  readonly sinceMs: number;
  readonly timeoutMs: number | null;
  /** Whether the transaction is hanging: no coordinator lists it. */
  readonly hangs: boolean;
}

export interface PartitionFacts extends TopicPartition {
  /** -1 if there is no leader. */
  readonly leader: number;
  readonly isr: readonly number[];
  readonly replicas: readonly number[];
  /** Replicas whose broker is down or whose log is unavailable; omitted if unknown. */
  readonly offline?: readonly number[];
  /** Set only for a partition without a leader. */
  readonly election?: Election | undefined;
  readonly offsets: Offsets | null;
  /** Replicas that a reassignment is still copying. */
  readonly adding: readonly number[];
  readonly minIsr: number | null;
  /** The offset of the first corrupt record on the leader. */
  readonly damagedFrom: number | null;
  /** Keyed by broker id. */
  readonly diskTroubles: ReadonlyMap<number, ReplicaTrouble>;
  /** The open transaction that holds back the last stable offset. */
  readonly transaction: TransactionFacts | null;
}

export interface LocatedPartition extends PartitionFacts {
  /** The user's authorized operations on the topic, as a bit field. */
  readonly rights: number;
  readonly isInternal: boolean;
}

/** A partition with a group's consumption state. */
export interface Reading extends PartitionFacts {
  /** The committed offset, or the start offset for a share group. */
  readonly committed: number | null;
  readonly lag: number | null;
  readonly owner: GroupMember | null;
  /** The offset of the first record whose timestamp is within `GRACE_PERIOD_MS`, or else the end offset. */
  readonly recentFrom: number | null;
  /**
   * For a partition without a committed offset: the number of records older than all members, which were skipped if the
   * members started at the latest offset.
   */
  readonly maybeSkipped: number;
  /** The produce rate in records per second, from recent record timestamps, or else from sampling the end offset. */
  readonly arriving: number;
  /** The lag may include transaction markers, because this user may not read the topic to detect them. */
  readonly mayHaveMarkers: boolean;
  /** `inFlight` and `givenUp` are set only for share groups. */
  readonly inFlight: HeldPartition | null;
  readonly givenUp?: GivenUp | null;
}

export interface GroupFacts {
  readonly group: string;
  readonly cluster: ClusterFacts;
  /** Null if no coordinator responded. */
  readonly membership: GroupDescription | null;
  /** Why no coordinator responded, and the group's partition of __consumer_offsets. */
  readonly noCoordinator: { readonly why: string; readonly partition: PartitionFacts | null } | null;
  readonly history: Rebalances | null;
  readonly readings: readonly Reading[];
}
