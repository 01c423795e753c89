/** `GET api/overview?span=&quick=`: the cluster at a glance. */
import type { GroupRow } from "./group-view-types.js";
import type { Live, Span, Traffic } from "./common-view-types.js";
import type { PartitionHealth } from "./topic-view-types.js";

export interface OverviewQuery {
  readonly span?: Span;
  /** Respond without waiting for the diagnosis of lagging groups. */
  readonly quick?: boolean;
}

export interface Overview extends Live {
  readonly clusterId: string;
  readonly verdict: HealthSummary;
  readonly nodes: readonly NodeRow[];
  readonly coordination: Coordination;
  readonly topics: number;
  readonly partitions: { readonly total: number } & { readonly [health in PartitionHealth]: number };
  /** Up to ten reasons why partitions are unhealthy, most severe first. */
  readonly troubles: readonly Trouble[];
  /** Null if the brokers do not report traffic. */
  readonly traffic: Traffic | null;
  readonly groups: number;
  /** The total lag of all groups. */
  readonly lag: number;
  /** The five groups with the highest lag. A share group's undeliverable records count as lag. */
  readonly lagging: readonly LaggingGroup[];
}

/** The cluster's health summary, as `kontiki status` prints it. */
export interface HealthSummary {
  readonly healthy: boolean;
  /** `12 partitions of 3 topics, all healthy`, or `not healthy: broker 2 is down; …`. */
  readonly sentence: string;
  /** Suggested actions. Commands are enclosed in double quotes and begin with `kontiki`. */
  readonly notes: readonly string[];
}

export interface NodeRow {
  readonly id: number;
  /** Null for a node that is only a controller. */
  readonly state: "up" | "down" | "not answering" | "unregistered" | null;
  readonly address: string | null;
  readonly rack: string | null;
  /** The node's quorum role. In ZooKeeper mode, the active controller is the `leader`. */
  readonly role: "leader" | "voter" | "learner" | null;
  /** A quorum member's status text, such as `votes` or `gone for 12 seconds`. */
  readonly activity: string | null;
  readonly leaders: number;
  readonly replicas: number;
  /** The totals across the node's disks. */
  readonly disk: { readonly totalBytes: number; readonly freeBytes: number } | null;
  /** Per second. */
  readonly bytesIn: number | null;
  readonly bytesOut: number | null;
}

export interface Coordination {
  /** `unknown` if the user may not describe the cluster, or the cluster does not report its mode. */
  readonly kind: "quorum" | "zookeeper" | "unknown";
  readonly leader: number | null;
  readonly term: number | null;
  /** Display text, such as `node 1 leads the quorum in term 4` or `the quorum has no leader`. */
  readonly text: string;
}

export type ReasonCode =
  | "no-leader"
  | "election-pending"
  | "comparing-logs"
  | "leader-unresponsive"
  | "replica-unregistered"
  | "replica-down"
  | "replica-unresponsive"
  | "replica-disk-failed"
  | "replica-disk-full"
  | "replica-disk-slow"
  | "replica-corrupt"
  | "replica-no-progress"
  | "replica-catching-up"
  | "below-min-isr"
  | "isr-stuck"
  | "isr-disk-full"
  | "corrupt"
  | "corrupt-only-copy"
  | "producer-state-incomplete"
  | "stalled";

/** Why a partition is unhealthy. */
export interface Reason {
  /** Text for display: one clause per code, in the same order, separated by "; ". */
  readonly reason: string;
  readonly codes: readonly ReasonCode[];
}

export interface Trouble extends Reason {
  readonly health: Exclude<PartitionHealth, "healthy">;
  readonly count: number;
  /** Up to five of the affected partitions, with internal topics last. */
  readonly partitions: readonly { readonly topic: string; readonly partition: number }[];
}

export interface LaggingGroup extends GroupRow {
  /** A short explanation of the lag, or null if it has not been diagnosed yet. */
  readonly reason: string | null;
}
