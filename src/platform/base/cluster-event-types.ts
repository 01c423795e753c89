/**
 * Cluster events and their causes. Each node keeps the events since its startup in memory. Timestamps are Unix
 * milliseconds on the recording node's clock. The `Facts` types never contain topic names, so they need no filtering by
 * permission. Newer versions may send kinds and causes that are not listed here.
 */

/** Why a broker was fenced. */
export type FenceCause =
  /** The broker's connection broke and its port refuses connections, so its process has exited. */
  | "refused"
  /** No heartbeat for a whole session timeout: the broker is frozen or isolated, or its machine is down. */
  | "silence"
  | "session-expired" // in ZooKeeper mode, for any of the reasons above
  | "stopped" // a requested shutdown
  | "restarted"
  /** The broker reported corrupt or missing logs, and is registering again. */
  | "data-lost"
  | "unknown"; // the controller that fenced the broker is gone

/** Why leadership was moved away from a broker that is not fenced. */
export type DrainCause = "stopped" | "silence" | "disk-stalled" | "unknown";

/** Why a quorum member lost its leader or its own leadership. */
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
  // Recorded by the node itself.
  | { readonly kind: "node-started"; readonly wasClean: boolean } // false after a crash, and on an empty disk
  /** The node was frozen or overloaded for at least `forMs`, ending at `atMs`. */
  | { readonly kind: "node-paused"; readonly forMs: number }
  | { readonly kind: "controller-lost" }
  | { readonly kind: "controller-found"; readonly controller: number | null; readonly afterMs: number }
  | { readonly kind: "leader-unreachable"; readonly leader: number; readonly fault: string }
  | { readonly kind: "leader-reached"; readonly leader: number } // the leader is reachable again
  | { readonly kind: "disk-slow"; readonly tookMs: number } // one fsync, which ended at `atMs`
  | { readonly kind: "disk-stalled"; readonly silentMs: number }
  | { readonly kind: "disk-responds" }
  | { readonly kind: "disk-full"; readonly path: string; readonly freeBytes: number; readonly reserveBytes: number }
  | { readonly kind: "disk-has-room"; readonly path: string; readonly freeBytes: number }
  | { readonly kind: "disk-failed"; readonly path: string }
  | { readonly kind: "disk-replaced"; readonly path: string }
  /** Recorded for the first pass after startup, and then at most once a day. */
  | { readonly kind: "scrub-completed"; readonly bytes: number; readonly tookMs: number }
  /** The latest disconnection of this client. `supported` is the minimum and maximum API version. */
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
  /** In ZooKeeper mode, `term` is the controller epoch. */
  | { readonly kind: "controller-elected"; readonly term: number }
  | { readonly kind: "controller-resigned"; readonly term: number }
  // Recorded by controllers. `silentMs` is the time since the broker's last heartbeat.
  // `isRestart` is false for a first registration, and when the same process registers again.
  | { readonly kind: "broker-registered"; readonly isRestart: boolean }
  | { readonly kind: "broker-unfenced" }
  | { readonly kind: "broker-fenced"; readonly cause: FenceCause; readonly silentMs?: number }
  | { readonly kind: "broker-drained"; readonly cause: DrainCause; readonly silentMs?: number }
  | { readonly kind: "broker-resumed" };

/** Why a replica no longer leads, or has left the ISR. */
export type ReplicaCause =
  FenceCause | DrainCause | "disk-full" | "disk-failed" | "disk-slow" | "unreachable" | "reassigned";

export type PartitionFacts =
  // Recorded by controllers.
  | { readonly kind: "topic-created" }
  | { readonly kind: "topic-deleted" }
  | {
      readonly kind: "leader-elected";
      readonly leader: number;
      readonly previous: number | null;
      /**
       * Why `previous` lost leadership. "preferred" is a preferred leader election, and "leaderless" means that there
       * was no leader.
       */
      readonly cause: ReplicaCause | "preferred" | "leaderless";
      /** The set from which the new leader was chosen. An "unclean" election may lose records. */
      readonly from: "isr" | "elr" | "unclean";
    }
  | {
      readonly kind: "leader-lost";
      readonly previous: number;
      readonly cause: ReplicaCause;
      /** The replicas that have all committed records. */
      readonly eligible: readonly number[];
    }
  /** `inSync` is the new ISR size. For the cause "lagging", the leader also records a `replica-lagged` event. */
  | {
      readonly kind: "isr-shrank";
      readonly replica: number;
      readonly cause: ReplicaCause | "lagging";
      readonly inSync: number;
    }
  | { readonly kind: "isr-grew"; readonly replica: number; readonly inSync: number }
  | { readonly kind: "replicas-changed"; readonly replicas: readonly number[] }
  // Recorded by the broker that handled the request. Visible only with DESCRIBE on the cluster.
  | {
      readonly kind: "topic-changed";
      readonly principal: string;
      readonly host: string;
      /** The browser's address, if the change was made in a node's console. */
      readonly browser?: string;
      readonly operation: string;
      /** The names of the changed settings, if there are only a few. */
      readonly settings: readonly string[];
    }
  // Recorded by the leader.
  | {
      readonly kind: "replica-lagged";
      readonly replica: number;
      /** The time since the follower was last caught up, and the time since its last fetch. */
      readonly behindMs: number;
      readonly unfetchedMs: number;
      /** The follower's disk delay in that period, if its disk was slow and the client may see node events. */
      readonly diskMs?: number;
    }
  // Recorded by node `by` about its own replica.
  // `hasOtherCopy` is null if the corruption was found at startup.
  | { readonly kind: "damage-found"; readonly offset: number; readonly hasOtherCopy: boolean | null }
  | {
      readonly kind: "damage-repaired";
      readonly from: number;
      readonly to: number;
      readonly sources: readonly number[];
    }
  | { readonly kind: "damage-refetched"; readonly offset: number }
  | { readonly kind: "records-given-up"; readonly from: number; readonly to: number }
  | { readonly kind: "log-truncated"; readonly from: number; readonly to: number }
  | {
      readonly kind: "log-start-moved";
      readonly from: number;
      readonly to: number;
      readonly cause: "retention.ms" | "retention.bytes" | "disk-pressure" | "delete-records" | "missing-files";
      /** The value of the setting named by `cause`. */
      readonly limit?: number;
    };

interface Noted {
  readonly atMs: number;
  /** The node that recorded the event. */
  readonly by: number;
}

export type NodeEvent = Noted & NodeFacts & { readonly node: number };

/** One event covers all partitions that had the same change at the same time. */
export type PartitionEvent = Noted &
  PartitionFacts & {
    /** The topics that match the filter. An empty partition list means the whole topic. */
    readonly topics: readonly { readonly topic: string; readonly partitions: readonly number[] }[];
    /** The number of further partitions that are not listed. 0 without DESCRIBE on the cluster. */
    readonly unlisted: number;
  };

/** Distinguish the two with `"topics" in event`. */
export type ClusterEvent = NodeEvent | PartitionEvent;

export interface EventFilter {
  /** Filters only partition events. Node events are still included, because they are the causes. */
  readonly topic?: string;
  readonly partition?: number;
  /** Only events that are about this node. */
  readonly node?: number;
  readonly only?: "nodes" | "partitions";
  readonly sinceMs?: number;
  /** The maximum number of node events, and separately of partition events. Default 200, at most 2,000. */
  readonly limit?: number;
}

/** The result of the attempt to query a node. */
export type Reachability =
  | "answered"
  /** Nothing listens on the node's port, so its process has exited. */
  | "refused"
  /** The node accepts connections but does not respond, so it is frozen or overloaded. */
  | "silent"
  /** The connection failed: the node is isolated from the querying broker, or its machine is down. */
  | "unreachable"
  /** The node is running but returned no events: it runs an older version, or rejects the querying broker. */
  | "declined";

/** A node with both roles is listed twice. */
export interface EventSource {
  readonly node: number;
  readonly role: "broker" | "controller";
  readonly reach: Reachability;
  /** Present if the node responded and the client may describe the cluster. */
  readonly state?: SourceState;
}

export interface SourceState {
  /** The node's start time. It has no earlier events. */
  readonly startedMs: number;
  /** A sentence on why this broker is not serving or this controller has no leader. Null if healthy. */
  readonly awaits: string | null;
  /** How long the node's disk has completed none of its pending operations. */
  readonly diskSilentMs: number;
}

export interface EventsView {
  /** The broker that handled the request. `nowMs` is its wall clock time. */
  readonly by: number;
  readonly nowMs: number;
  /** Oldest first. */
  readonly events: readonly ClusterEvent[];
  /** Between brokers, `topic-changed` events are sent here. Older brokers would relay `events` to any client. */
  readonly changes?: readonly ClusterEvent[];
  /** Older events were omitted because of the limit. */
  readonly hasMore: boolean;
  /** False without DESCRIBE on the cluster, in which case node events are omitted. */
  readonly seesNodes: boolean;
  readonly sources: readonly EventSource[];
}
