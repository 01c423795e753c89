/** The diagnosis of a partition or group, as shown by `kontiki explain` and the console. All strings are plain text. */
import type { TierProblemCode } from "../../platform/base/tier-report.js";

/** These codes are a stable interface for scripts. The accompanying messages may change. */
export type Cause =
  | "healthy"
  // Problems of the cluster, or of a broker that hosts a replica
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
  // Partition problems
  | "no-leader"
  | "too-few-replicas"
  | "partition-stalled"
  | "replica-behind"
  | "catch-up-stalled"
  | "damaged-record"
  | "open-transaction"
  | TierProblemCode
  // Group problems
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
  // Share group problems
  | "dead-letters-blocked"
  | "records-given-up"
  | "records-failing"
  | "records-held";

/**
 * "error": clients cannot read or write, or records are lost. "warning": clients are served, but with delays or fewer
 * replicas.
 */
export type Severity = "ok" | "warning" | "error";

export interface Remedy {
  readonly text: string;
  /** A ready-to-run command, including --bootstrap if needed. Null if no single command fixes the problem. */
  readonly command: string | null;
}

export interface Finding {
  readonly cause: Cause;
  readonly severity: Severity;
  /** One sentence without a full stop, which begins with the name of the partition or group. */
  readonly summary: string;
  /** A short form of `summary` without the name, for lists. */
  readonly brief: string;
  /** The facts that support the finding, one per line. */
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

/** The inherited fields describe the most important finding. */
export interface Explanation extends Finding {
  readonly subject: Subject;
  readonly atMs: number;
  /** Additional findings, most severe first. */
  readonly also: readonly Finding[];
  /** Related events, oldest first. */
  readonly timeline: readonly TimelineEntry[];
  /** The facts that could not be determined, each with the reason. */
  readonly unknown: readonly string[];
}

/** The reason for a group's lag, as shown in group lists. */
export type LagReason = Pick<Finding, "cause" | "severity" | "summary" | "brief">;
