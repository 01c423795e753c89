/** What `SharePartitions.inspect()` returns: plain data for tests and the simulator. */
import type { Uuid } from "../../platform/base/branded-id-types.js";

export type RecordState = "available" | "acquired" | "acknowledged" | "archiving" | "archived";

export interface RangeInspection {
  readonly first: number;
  readonly last: number;
  readonly state: RecordState;
  readonly deliveryCount: number;
  /** The lock owner, or null unless the range is acquired. */
  readonly memberId: string | null;
  /** The remaining lock time, or 0 unless the range is acquired. */
  readonly lockLeftMs: number;
}

/** The state in memory, which is ahead of the stored one while `isWriting`. */
export interface SharePartitionInspection {
  readonly groupId: string;
  readonly topicId: Uuid;
  readonly topic: string;
  readonly partition: number;
  readonly leaderEpoch: number;
  readonly stateEpoch: number;
  readonly startOffset: number;
  /** The exclusive end of the in-flight records. */
  readonly endOffset: number;
  readonly isWriting: boolean;
  /** Ascending, from `startOffset` to `endOffset` without holes. */
  readonly ranges: readonly RangeInspection[];
}

export interface ShareInspection {
  /** The share partitions that have finished loading. */
  readonly partitions: readonly SharePartitionInspection[];
  readonly sessions: number;
  readonly waitingFetches: number;
}
