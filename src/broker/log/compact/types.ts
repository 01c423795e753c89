/** What a compaction pass is given, and how it ended. */
import type { LogWriter } from "../append/log-writer.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import type { DerivedFiles } from "../files/derived-files.js";
import type { LogLane } from "../log-lane.js";
import type { LogState } from "../log-state.js";
import type { IndexChecks } from "../read/index-checks.js";

export interface CompactionLimits {
  /** The wall-clock time. */
  readonly nowMs: number;
  /** Nothing at or above it is compacted: the last stable offset. */
  readonly upTo: number;
  /** Every replica has all below it: only there may tombstones and markers be removed. */
  readonly forgetBelow: number;
}

export interface CompactionTools {
  /** The memory for the key map. A log with more keys takes several passes. */
  readonly keysMaxBytes: number;
  /** Called with the bytes read or written; resolves when the pass may go on, with false to end it. */
  pace(bytes: number): Promise<boolean>;
}

export interface CompactionParts {
  readonly services: DirectoryServices;
  readonly state: LogState;
  readonly files: DerivedFiles;
  readonly writer: LogWriter;
  /** Runs one change of the log's shape at a time. */
  readonly alone: (work: () => Promise<void>) => Promise<void>;
  readonly lane: LogLane;
  readonly checks: IndexChecks;
}

/**
 * "changed": the log was truncated, emptied or closed, or its oldest segments were deleted. "stopped": by the caller.
 * "full": the disk has no room for a new segment beside the old ones.
 */
export type EndReason = "damage" | "large batch" | "full" | "resources" | "changed" | "stopped";

/** Ends a pass early. No data is lost: each segment is unchanged or completely compacted. */
export class PassEnded extends Error {
  override readonly name = "PassEnded";
  constructor(
    readonly reason: EndReason,
    detail: string,
    /** The offset at which the pass ended. */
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
  /** The size of the rewritten segments, before and after. */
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
