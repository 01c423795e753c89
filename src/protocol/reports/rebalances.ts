/** What only the coordinator of a group knows. Times are milliseconds since 1970, by the coordinator's clock. */

export type RebalanceReason =
  | "joined"
  | "left"
  | "session-timeout"
  /** It did not rejoin, or give up partitions, in time. */
  | "rebalance-timeout"
  | "subscription-changed"
  /** A member asks for it, with the same topics as before. */
  | "rejoined"
  | "topic-changed"
  | "other";

export interface RebalanceCause {
  readonly atMs: number;
  readonly reason: RebalanceReason;
  /** Both are null where no member caused it. `member` is client id and address. */
  readonly memberId: string | null;
  readonly member: string | null;
  /** All of this in words: "billing-2 10.0.0.7 left: consumer poll timeout has expired". */
  readonly text: string;
}

/** From the moment at which a group is no longer stable until it is again, or is empty. */
export interface Rebalance {
  readonly startedMs: number;
  /** Null while it lasts. */
  readonly tookMs: number | null;
  /** The generation or group epoch, and the number of members, at its end or now. */
  readonly generation: number;
  readonly members: number;
  /** The first is what began it; the others are the last things that happened while it lasted. */
  readonly causes: readonly RebalanceCause[];
  readonly causesLeftOut: number;
  /** Client id and address of the member for which it waited longest; null if for none as long as a second. */
  readonly waitedFor: string | null;
}

/** What a member has to do: rejoin, send the assignment as leader, give up partitions, fetch its new ones by a heartbeat, or come back as a static member. */
export type Awaited = "join" | "assign" | "revoke" | "heartbeat" | "return";

export interface MemberActivity {
  readonly memberId: string;
  /** Client id and address. */
  readonly member: string;
  /** Null unless a rebalance waits for it. */
  readonly awaited: Awaited | null;
  /** Until it is removed unless it sends a heartbeat; null while it waits for the coordinator. */
  readonly removedInMs: number | null;
  /** Until it is removed unless it does what is awaited; null where there is no such limit. */
  readonly dueInMs: number | null;
  /** When it joined, or this broker became its coordinator. */
  readonly sinceMs: number;
  readonly lastHeartbeatMs: number | null;
  readonly lastCommitMs: number | null;
  /** Of the last commit that raised an offset. */
  readonly lastProgressMs: number | null;
  /** Between the last two of these. */
  readonly commitIntervalMs: number | null;
  /** By its commits of the last 30 to 60 s before `lastProgressMs`. */
  readonly recordsPerSecond: number | null;
}

export interface Rebalances {
  readonly nowMs: number;
  /** Since when this broker is the coordinator: it knows nothing of the time before. */
  readonly sinceMs: number;
  /** By Kafka's names. */
  readonly state: string;
  /** The newest commit of anybody, member or not. */
  readonly lastCommitMs: number | null;
  /** The last twenty, the newest first. */
  readonly rebalances: readonly Rebalance[];
  readonly members: readonly MemberActivity[];
}
