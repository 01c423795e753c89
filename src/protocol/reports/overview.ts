/** `GET api/overview?span=&quick=`: the cluster at a glance. */
import type { GroupRow } from "./groups.js";
import type { Live, Span, Traffic } from "./live.js";
import type { PartitionHealth } from "./topics.js";

export interface OverviewQuery {
  readonly span?: Span;
  /** Does not wait for the reasons why groups lag. */
  readonly quick?: boolean;
}

export interface Overview extends Live {
  readonly clusterId: string;
  readonly verdict: Verdict;
  readonly nodes: readonly NodeRow[];
  readonly coordination: Coordination;
  readonly topics: number;
  readonly partitions: { readonly total: number } & { readonly [health in PartitionHealth]: number };
  /** Why partitions are not healthy, the worst first; ten reasons at most. */
  readonly troubles: readonly Trouble[];
  /** Null where brokers do not report it. */
  readonly traffic: Traffic | null;
  readonly groups: number;
  /** Of all groups. */
  readonly lag: number;
  /** The five that lag most; records that a share group has given up on count like lag. */
  readonly lagging: readonly LaggingGroup[];
}

/** As `kontiki status` has it. */
export interface Verdict {
  readonly healthy: boolean;
  /** `12 partitions of 3 topics, all healthy`, or `not healthy: broker 2 is down; …`. */
  readonly sentence: string;
  /** What to do. Commands stand in double quotes, and begin with `kontiki`. */
  readonly notes: readonly string[];
}

export interface NodeRow {
  readonly id: number;
  /** Null for a node that is only a controller. */
  readonly state: "up" | "down" | "not answering" | "unregistered" | null;
  readonly address: string | null;
  readonly rack: string | null;
  /** In the quorum; with ZooKeeper the active controller is the `leader`. */
  readonly role: "leader" | "voter" | "learner" | null;
  /** How a member of the quorum does: `votes`, `gone for 12 seconds`. */
  readonly activity: string | null;
  readonly leaders: number;
  readonly replicas: number;
  /** Of all its disks together. */
  readonly disk: { readonly totalBytes: number; readonly freeBytes: number } | null;
  /** Per second. */
  readonly bytesIn: number | null;
  readonly bytesOut: number | null;
}

export interface Coordination {
  /** `unknown`: this user may not describe the cluster, or it does not say. */
  readonly kind: "quorum" | "zookeeper" | "unknown";
  readonly leader: number | null;
  readonly term: number | null;
  /** `node 1 leads the quorum in term 4`, `the quorum has no leader`. */
  readonly text: string;
}

export type ReasonCode =
  | "no-leader"
  | "election-pending"
  | "leader-unresponsive"
  | "replica-unregistered"
  | "replica-down"
  | "replica-unresponsive"
  | "replica-disk-failed"
  | "replica-disk-full"
  | "replica-disk-slow"
  | "replica-no-progress"
  | "replica-catching-up"
  | "below-min-isr"
  | "isr-stuck"
  | "isr-disk-full"
  | "corrupt"
  | "corrupt-only-copy"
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
  /** Five to explain, those of internal topics last. */
  readonly partitions: readonly { readonly topic: string; readonly partition: number }[];
}

export interface LaggingGroup extends GroupRow {
  /** In a few words; null until it is known. */
  readonly reason: string | null;
}
