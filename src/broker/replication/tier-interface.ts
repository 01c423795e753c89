/** What replication needs from tiered storage (broker/tier). All calls concern replicas of tiered topics. */
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { ReadRecords } from "../log/read/read-records.js";
import type { ResumePoint } from "../log/resume-point.js";
import type { TimestampHit } from "../log/types.js";
import type { Replica } from "./replica.js";

export interface TierRange {
  readonly from: number;
  readonly upTo: number;
  readonly maxBytes: number;
  readonly wholeFirstBatch: boolean;
}

/** "gap": no record lies between the requested offset and the local log. */
export type TierRead = ReadRecords | "downloading" | "failed" | "gap";

export interface Tier {
  /** `replica.tier` has changed, possibly to null. */
  onChange(replica: Replica): void;
  /** The replica has left this broker. */
  forget(replica: Replica): void;
  /** Starts a check of retention.ms and retention.bytes, which cover both tiers. */
  checkRetention(replica: Replica): void;
  /** Reads from memory. Otherwise starts a download, and calls `replica.notifyMoved` when that ends. */
  read(replica: Replica, range: TierRange, connection?: object): TierRead;
  /** Searches both tiers for a timestamp, or for the largest one. @throws what the log's own searches throw */
  search(replica: Replica, timestampMs: number | "max", upTo: number): Promise<TimestampHit | ErrorName | null>;
  /** Commits a leader's new log start offset. @returns false if the outcome is unknown */
  commitStart(replica: Replica, start: number, timeoutMs: number): Promise<boolean>;
  /** Loads the state at the end of the tier, retrying while `isWanted`. */
  resumePoint(replica: Replica, isWanted: () => boolean): Promise<ResumePoint | null>;
  /** The offset below which local segments are uploaded. Deleting them requires `confirmUploaded`. */
  deletableEnd(replica: Replica): number;
  /**
   * Checks the objects of the local segments below `end`. During an outage, only a nearly full disk relies on
   * the committed row.
   * @returns the offset, at most `end`, below which they may be deleted now
   */
  confirmUploaded(replica: Replica, end: number): Promise<number>;
  /** The offset below which a follower may skip or discard this replica's records. Null until a check has ended. */
  skippableEnd(replica: Replica): number | null;
}
