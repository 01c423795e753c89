/**
 * What has happened in a cluster and why, as its nodes remember it: in memory, since they started. Times are ms since 1970 by the clock of the node that noted the event.
 * Facts never hold the name of a topic, so that they can be shown to whoever may see the event. A newer build may send kinds and causes that are not listed here.
 */

/** Why a broker was fenced. */
export type FenceCause =
  /** Its connection broke and its port refuses: the process is gone. */
  | "refused"
  /** No heartbeat for a whole session: it is frozen or cut off, or its machine is gone. */
  | "silence"
  | "session-expired" // with ZooKeeper, for any of these reasons
  | "stopped" // on request
  | "restarted"
  /** It has reported damaged or missing logs, and registers again. */
  | "data-lost"
  | "unknown"; // the controller that decided it is gone

/** Why others lead in place of a broker that is not fenced. */
export type DrainCause = "stopped" | "silence" | "disk-stalled" | "unknown";

/** Why a member of the quorum has lost its leader, or leads no more. */
export type LeaderLossCause =
  | "silence"
  | "refused" // the leader's process is gone
  | "stepped-down"
  | "no-majority"
  | "disk-stalled"
  | "transfer"
  | "removed"
  | "newer-term";

export type NodeFacts =
  // Noted by the node itself.
  | { readonly kind: "node-started"; readonly wasClean: boolean } // false after a crash, and on an empty disk
  /** It did not run for at least so long, until `atMs`: frozen, or too busy. */
  | { readonly kind: "node-paused"; readonly forMs: number }
  | { readonly kind: "controller-lost" }
  | { readonly kind: "controller-found"; readonly controller: number | null; readonly afterMs: number }
  | { readonly kind: "leader-unreachable"; readonly leader: number; readonly fault: string }
  | { readonly kind: "leader-reached"; readonly leader: number } // again
  | { readonly kind: "disk-slow"; readonly tookMs: number } // one sync, which ended at `atMs`
  | { readonly kind: "disk-stalled"; readonly silentMs: number }
  | { readonly kind: "disk-responds" }
  | { readonly kind: "disk-full"; readonly path: string; readonly freeBytes: number; readonly reserveBytes: number }
  | { readonly kind: "disk-has-room"; readonly path: string; readonly freeBytes: number }
  | { readonly kind: "disk-failed"; readonly path: string }
  | { readonly kind: "disk-replaced"; readonly path: string }
  /** The last time that this client was disconnected. `supported`: the first and the last version. */
  | {
      readonly kind: "unsupported-version";
      readonly clientId: string;
      readonly clientHost: string;
      readonly api: string;
      readonly version: number;
      readonly supported: readonly [number, number];
    }
  | {
      readonly kind: "quorum-leader-lost";
      readonly leader: number;
      readonly term: number;
      readonly cause?: LeaderLossCause;
    }
  | { readonly kind: "quorum-leader-found"; readonly leader: number; readonly term: number; readonly afterMs: number }
  /** `term`: with ZooKeeper the controller epoch. */
  | { readonly kind: "controller-elected"; readonly term: number }
  | { readonly kind: "controller-resigned"; readonly term: number }
  // Noted by controllers. `silentMs`: since its last heartbeat.
  | { readonly kind: "broker-registered"; readonly isRestart: boolean } // false: the same process as before, or the first
  | { readonly kind: "broker-unfenced" }
  | { readonly kind: "broker-fenced"; readonly cause: FenceCause; readonly silentMs?: number }
  | { readonly kind: "broker-drained"; readonly cause: DrainCause; readonly silentMs?: number }
  | { readonly kind: "broker-resumed" };

/** Why a replica no longer leads, or has left the ISR. */
export type ReplicaCause =
  FenceCause | DrainCause | "disk-full" | "disk-failed" | "disk-slow" | "unreachable" | "reassigned";

export type PartitionFacts =
  // Noted by controllers.
  | { readonly kind: "topic-created" }
  | { readonly kind: "topic-deleted" }
  | {
      readonly kind: "leader-elected";
      readonly leader: number;
      readonly previous: number | null;
      /** What became of `previous`. "preferred": nothing, the first replica leads again. "leaderless": there was none. */
      readonly cause: ReplicaCause | "preferred" | "leaderless";
      /** Where the new one comes from. After "unclean" records may be lost. */
      readonly from: "isr" | "elr" | "unclean";
    }
  | {
      readonly kind: "leader-lost";
      readonly previous: number;
      readonly cause: ReplicaCause;
      /** Replicas that have all records. None: every replica has to be back. */
      readonly eligible: readonly number[];
    }
  /** `inSync`: how many are in the ISR afterwards. "lagging" comes with a `replica-lagged` of the leader. */
  | {
      readonly kind: "isr-shrank";
      readonly replica: number;
      readonly cause: ReplicaCause | "lagging";
      readonly inSync: number;
    }
  | { readonly kind: "isr-grew"; readonly replica: number; readonly inSync: number }
  | { readonly kind: "replicas-changed"; readonly replicas: readonly number[] }
  // Noted by the leader.
  | {
      readonly kind: "replica-lagged";
      readonly replica: number;
      /** Since it last had all records, and since its last fetch. */
      readonly behindMs: number;
      readonly unfetchedMs: number;
      /** How long its disk took meanwhile, if that was slow and the reader may see events of nodes. */
      readonly diskMs?: number;
    }
  // Noted by a replica about its own log: that of node `by`.
  | { readonly kind: "damage-found"; readonly offset: number; readonly hasOtherCopy: boolean | null } // null: found at the start
  | { readonly kind: "damage-refetched"; readonly offset: number }
  | { readonly kind: "records-given-up"; readonly from: number; readonly to: number }
  | { readonly kind: "log-truncated"; readonly from: number; readonly to: number }
  | {
      readonly kind: "log-start-moved";
      readonly from: number;
      readonly to: number;
      readonly cause: "retention.ms" | "retention.bytes" | "disk-pressure" | "delete-records";
      /** The value of that setting. */
      readonly limit?: number;
    };

interface Noted {
  readonly atMs: number;
  /** The node that noted it. */
  readonly by: number;
}

export type NodeEvent = Noted & NodeFacts & { readonly node: number };

/** One event stands for all partitions to which the same happened at once. */
export type PartitionEvent = Noted &
  PartitionFacts & {
    /** Those that the filter asks for. No partitions: the topic as a whole. */
    readonly topics: readonly { readonly topic: string; readonly partitions: readonly number[] }[];
    /** How many more partitions there are than listed; 0 for a reader who may not describe the cluster. */
    readonly unlisted: number;
  };

/** `"topics" in event` tells them apart. */
export type ClusterEvent = NodeEvent | PartitionEvent;

export interface EventFilter {
  /** Narrows the events of partitions. Those of nodes come with them, since they are the causes. */
  readonly topic?: string;
  readonly partition?: number;
  /** Only events that are about this node. */
  readonly node?: number;
  readonly only?: "nodes" | "partitions";
  readonly sinceMs?: number;
  /** The newest so many of nodes, and as many of partitions. Default 200, at most 2,000. */
  readonly limit?: number;
}

/** How a node has answered just now. */
export type Reach =
  | "answered"
  /** Nothing listens on its port: the process is gone. */
  | "refused"
  /** Its port accepts connections, and nothing answers: it is frozen, or too busy. */
  | "silent"
  /** No connection: it is cut off from the asked broker, or its machine is gone. */
  | "unreachable"
  /** It runs and tells nothing: an older build, or one that does not accept the asked broker. */
  | "declined";

/** A node with both roles is listed twice. */
export interface EventSource {
  readonly node: number;
  readonly role: "broker" | "controller";
  readonly reach: Reach;
  /** If it has answered, and the reader may describe the cluster. */
  readonly state?: SourceState;
}

export interface SourceState {
  /** It remembers nothing from before. */
  readonly startedMs: number;
  /** Why this broker does not serve, or this controller knows no leader, in a sentence; null if all is well. */
  readonly awaits: string | null;
  /** For how long its disk has left all calls unanswered. */
  readonly diskSilentMs: number;
}

export interface EventsView {
  /** The asked broker, and its clock. */
  readonly by: number;
  readonly nowMs: number;
  /** Oldest first. */
  readonly events: readonly ClusterEvent[];
  /** Older ones were left out for the limit. */
  readonly hasMore: boolean;
  /** False without DESCRIBE on the cluster: then there are no events of nodes. */
  readonly seesNodes: boolean;
  readonly sources: readonly EventSource[];
}
