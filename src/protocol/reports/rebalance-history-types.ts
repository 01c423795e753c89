/**
 * A group's rebalance history and member activity, as recorded by its coordinator. Times are milliseconds since 1970 on
 * the coordinator's clock.
 */

export type RebalanceReason =
  | "joined"
  | "left"
  | "session-timeout"
  /** A member did not rejoin or revoke its partitions in time. */
  | "rebalance-timeout"
  | "subscription-changed"
  /** A member requested a rebalance without changing its subscription. */
  | "rejoined"
  | "topic-changed"
  | "other";

export interface RebalanceCause {
  readonly atMs: number;
  readonly reason: RebalanceReason;
  /** `member` is the client id and address. Both fields are null if no member caused the rebalance. */
  readonly memberId: string | null;
  readonly member: string | null;
  /** Display text, such as "billing-2 10.0.0.7 left: consumer poll timeout has expired". */
  readonly text: string;
}

/** A rebalance lasts from when a group leaves the Stable state until it is Stable again or Empty. */
export interface Rebalance {
  readonly startedMs: number;
  /** Null while the rebalance is in progress. */
  readonly tookMs: number | null;
  /** The generation or group epoch and the member count at the end of the rebalance, or now if it is in progress. */
  readonly generation: number;
  readonly members: number;
  /** The event that triggered the rebalance, followed by the most recent events during it. */
  readonly causes: readonly RebalanceCause[];
  readonly causesLeftOut: number;
  /** The client id and address of the slowest member. Null if no member delayed the rebalance by a second or more. */
  readonly waitedFor: string | null;
}

/**
 * The action that a rebalance needs from a member: rejoin, send the assignment as group leader, revoke partitions,
 * heartbeat to receive new partitions, or reconnect as a static member.
 */
export type Awaited = "join" | "assign" | "revoke" | "heartbeat" | "return";

export interface MemberActivity {
  readonly memberId: string;
  /** Client id and address. */
  readonly member: string;
  /** Null unless a rebalance is waiting for this member. */
  readonly awaited: Awaited | null;
  /** The time until the member's session expires. Null while the member is waiting for the coordinator. */
  readonly removedInMs: number | null;
  /** The time left for the `awaited` action before the member is removed. Null if there is no deadline. */
  readonly dueInMs: number | null;
  /** When the member joined, or when this broker became its coordinator. */
  readonly sinceMs: number;
  readonly lastHeartbeatMs: number | null;
  readonly lastCommitMs: number | null;
  /** The time of the last commit that advanced an offset. */
  readonly lastProgressMs: number | null;
  /** The interval between the last two commits that advanced an offset. */
  readonly commitIntervalMs: number | null;
  /** The consumption rate, derived from the member's commits in the 30 to 60 s before `lastProgressMs`. */
  readonly recordsPerSecond: number | null;
}

export interface Rebalances {
  readonly nowMs: number;
  /** When this broker became the coordinator. No earlier history is available. */
  readonly sinceMs: number;
  /** The group state, using Kafka's names. */
  readonly state: string;
  /** The time of the group's latest offset commit, including commits by non-members. */
  readonly lastCommitMs: number | null;
  /** The last 20 rebalances, newest first. */
  readonly rebalances: readonly Rebalance[];
  readonly members: readonly MemberActivity[];
}
