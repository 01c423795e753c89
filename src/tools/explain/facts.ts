/** What is gathered before anything is concluded: plain data, in which null stands for unknown. */
import type { ClusterEvent, EventSource } from "../../platform/base/events.js";
import type { Rebalances } from "../../protocol/reports/rebalances.js";
import type { GroupDescription, GroupMember } from "../../client/admin/groups.js";
import type { GivenUp, HeldPartition } from "../../client/admin/share-groups.js";
import type { ReportedState } from "../../client/cluster/kafka-client.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";
import type { DiskStatus, ReplicaTrouble } from "../cluster/disk-status.js";
import type { Replication } from "../cluster/replication.js";

/** Twice the interval at which clients commit by default: a record or transaction that is younger has not waited. */
export const PATIENCE_MS = 10_000;

export interface BrokerFacts {
  readonly id: number;
  readonly address: string;
  readonly isFenced: boolean;
  /** From this machine. silent: it accepts connections, and does not answer. */
  readonly reach: "answered" | "refused" | "silent" | "unreachable";
  /** What it says of itself. */
  readonly state: ReportedState | null;
  /** How it answers the broker that was asked for events. */
  readonly byPeer: EventSource | null;
  readonly disks: readonly DiskStatus[];
}

/** Where the user is, which decides the commands that are advised. */
export interface ExplainOptions {
  /** The command that brings back a broker, where `kontiki dev` runs the cluster. */
  readonly revive?: string | null;
  /** Commands within sentences are aimed at this cluster. */
  readonly bootstrap?: string;
}

export interface ClusterFacts extends ExplainOptions {
  readonly nowMs: number;
  readonly brokers: ReadonlyMap<number, BrokerFacts>;
  /** Why there is no active controller; null if there is one, as far as is known. */
  readonly noQuorum: string | null;
  readonly isOnZooKeeper: boolean;
  readonly replication?: Replication;
  /** The oldest first. */
  readonly events: readonly ClusterEvent[];
}

export interface Offsets {
  readonly start: number;
  /** Where read_committed consumers stop. */
  readonly stable: number;
  readonly end: number;
}

export interface TransactionFacts {
  readonly producerId: number;
  readonly transactionalId: string | null;
  /** Its start; without a transactional id its last write. */
  readonly sinceMs: number;
  readonly timeoutMs: number | null;
  /** No coordinator knows it. */
  readonly hangs: boolean;
}

export interface PartitionFacts extends TopicPartition {
  /** -1: none. */
  readonly leader: number;
  readonly isr: readonly number[];
  readonly replicas: readonly number[];
  /** Replicas whose broker is down or whose log is unavailable; omitted if unknown. */
  readonly offline?: readonly number[];
  /** Without a leader: the replicas outside the ISR that may lead as well (KIP-966). */
  readonly elr: readonly number[];
  readonly offsets: Offsets | null;
  /** Replicas that a reassignment is still copying. */
  readonly adding: readonly number[];
  readonly minIsr: number | null;
  /** The first offset that the leader cannot read. */
  readonly damagedFrom: number | null;
  /** By broker. */
  readonly diskTroubles: ReadonlyMap<number, ReplicaTrouble>;
  /** The one that holds the last stable offset. */
  readonly transaction: TransactionFacts | null;
}

export interface LocatedPartition extends PartitionFacts {
  /** What this user may do with its topic. */
  readonly rights: number;
  readonly isInternal: boolean;
}

/** A partition as a group reads it. */
export interface Reading extends PartitionFacts {
  /** Of a share group: its start offset. */
  readonly committed: number | null;
  readonly lag: number | null;
  readonly owner: GroupMember | null;
  /** The first record that is younger than PATIENCE_MS by its timestamp, or the end. */
  readonly recentFrom: number | null;
  /** The part of an assumed lag that predates all members, and that they skipped if they started at the latest offset. */
  readonly maybeSkipped: number;
  /** Records a second: by these timestamps, or where none is that young, by watching the end for a moment. */
  readonly arriving: number;
  /** This user may not read the topic, so markers of transactions could not be taken out of the lag. */
  readonly mayHaveMarkers: boolean;
  /** Only a share group has these two. */
  readonly inFlight: HeldPartition | null;
  readonly givenUp?: GivenUp | null;
}

export interface GroupFacts {
  readonly group: string;
  readonly cluster: ClusterFacts;
  /** Null where no coordinator has answered. */
  readonly membership: GroupDescription | null;
  /** Why none has, and the partition of __consumer_offsets that has the group. */
  readonly noCoordinator: { readonly why: string; readonly partition: PartitionFacts | null } | null;
  readonly history: Rebalances | null;
  readonly readings: readonly Reading[];
}
