/** Searches a log by timestamp, for ListOffsets. */
import type { Offset } from "../../../platform/base/branded-id-types.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import type { TimestampHit } from "../types.js";
import { findMaxTimestamp, findTimestamp } from "./find-offset-by-timestamp.js";
import type { IndexVerifier } from "./index-verifier.js";

export class TimestampSearch {
  constructor(private readonly verifier: IndexVerifier) {}

  /** First offset below `upTo` whose timestamp >= `timestampMs`; null without one. */
  async find(timestampMs: number, upTo: Offset): Promise<TimestampHit | null> {
    return findTimestamp(this.verifier, timestampMs, upTo);
  }

  /** First offset below `upTo` with the largest timestamp; null without one. */
  async findMax(upTo: Offset): Promise<TimestampHit | null> {
    return findMaxTimestamp(this.verifier, upTo);
  }

  /** Loads the segments' largest timestamps ahead of the first search by time, while `shouldContinue` holds. */
  preload(shouldContinue: () => boolean): Promise<void> {
    return this.verifier.preload(shouldContinue);
  }

  /** Rebuilds a segment's indexes if a search by time would skip one of these consecutive batches. */
  verifyIndex(batches: readonly BatchHeader[]): Promise<void> {
    return this.verifier.verifyTimes(batches);
  }
}
