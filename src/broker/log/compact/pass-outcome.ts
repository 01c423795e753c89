/** How a compaction pass ended. */

/**
 * "changed": the log was truncated, emptied or closed, or its oldest segments were deleted. "stopped": by the caller. "full": the disk has no room for a new segment beside the
 * old ones.
 */
export type EndReason = "damage" | "large batch" | "full" | "changed" | "stopped";

/** Ends a pass early. No data is lost: each segment is unchanged or completely compacted. */
export class PassEnded extends Error {
  override readonly name = "PassEnded";
  constructor(
    readonly reason: EndReason,
    detail: string,
    /** Offset. */
    readonly at: number | null = null,
  ) {
    super(detail);
  }
}

export interface PassReport {
  /** Null for a complete pass. */
  readonly ended: { readonly reason: EndReason; readonly detail: string; readonly at: number | null } | null;
  /** First offset whose key this pass indexed. */
  readonly indexedFrom: number;
  /** The keys of all records below it were indexed. */
  readonly indexedTo: number;
  readonly keys: number;
  /** Of the rewritten segments, before and after. */
  readonly bytesBefore: number;
  readonly bytesAfter: number;
  readonly segmentsBefore: number;
  readonly segmentsAfter: number;
  /** Records removed since they have no key. */
  readonly keyless: number;
  /** Expired tombstones and markers that a replica may lack. */
  readonly awaited: number;
  /** When the next tombstone or marker expires, by the wall clock; null without one. */
  readonly dueMs: number | null;
  /** Used share of the memory for keys, from 0 to 1. */
  readonly keysFilled: number;
}
