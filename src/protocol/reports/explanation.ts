/** Why a partition or a group is as it is: what `kontiki explain` prints, and the console shows. All texts are plain text. */

/** These codes are released: scripts may rely on them. The sentences may change. */
export type Cause =
  | "healthy"
  // Of the cluster, and of a broker that has a replica.
  | "no-quorum"
  | "broker-killed"
  | "broker-stopped"
  | "broker-down"
  | "broker-starting"
  | "broker-frozen"
  | "broker-cut-off"
  | "broker-unreachable"
  | "disk-full"
  | "disk-slow"
  | "disk-failed"
  | "memory-full"
  // Of a partition.
  | "no-leader"
  | "too-few-replicas"
  | "partition-stalled"
  | "replica-behind"
  | "catch-up-stalled"
  | "damaged-record"
  | "open-transaction"
  // Of a group.
  | "no-coordinator"
  | "no-members"
  | "rebalance-waits"
  | "rebalances-often"
  | "retention-overtook"
  | "offset-beyond-end"
  | "unassigned"
  | "no-commits"
  | "unsupported-version"
  | "silent-member"
  | "stuck-member"
  | "slow-member"
  | "hot-partition"
  | "producers-faster"
  | "catching-up"
  | "lagging"
  // Of a share group.
  | "dead-letters-blocked"
  | "records-given-up"
  | "records-failing"
  | "records-held";

/** error: clients cannot read or write, or records are lost. warning: they can, with delay or with fewer copies. */
export type Severity = "ok" | "warning" | "error";

export interface Remedy {
  readonly text: string;
  /** As it is typed, with --bootstrap where the default would not do. Null where no one command does it. */
  readonly command: string | null;
}

export interface Finding {
  readonly cause: Cause;
  readonly severity: Severity;
  /** One sentence without a full stop, which begins with the name of the partition or group. */
  readonly summary: string;
  /** The same in a few words, without that name: for a list. */
  readonly brief: string;
  /** The facts that it rests on, one a line. */
  readonly evidence: readonly string[];
  readonly remedies: readonly Remedy[];
}

export interface TimelineEntry {
  readonly atMs: number;
  /** The name of an event, or "rebalance". */
  readonly event: string;
  readonly text: string;
}

export type Subject =
  | { readonly kind: "partition"; readonly topic: string; readonly partition: number }
  | { readonly kind: "group"; readonly group: string };

/** Its own fields are the finding that matters most. */
export interface Explanation extends Finding {
  readonly subject: Subject;
  readonly atMs: number;
  /** What else is wrong, the gravest first. */
  readonly also: readonly Finding[];
  /** The oldest first. */
  readonly timeline: readonly TimelineEntry[];
  /** What could not be found out, and why. */
  readonly unknown: readonly string[];
}

/** For a list of groups. */
export type LagReason = Pick<Finding, "cause" | "severity" | "summary" | "brief">;
