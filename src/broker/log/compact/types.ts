/** The inputs and results of a compaction pass. */
import type { LogWriter } from "../append/log-writer.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import type { DerivedFiles } from "../files/derived-files.js";
import type { LogTaskQueue } from "../log-task-queue.js";
import type { LogState } from "../log-state.js";
import type { IndexVerifier } from "../read/index-verifier.js";

export interface CompactionLimits {
  /** The wall-clock time. */
  readonly nowMs: number;
  /** The last stable offset. Records at or above it are not compacted. */
  readonly upTo: number;
  /** Every replica has all records below this offset. Tombstones and markers may be removed only below it. */
  readonly forgetBelow: number;
}

export interface CompactionTools {
  /** The memory for the key map. A log with more keys takes several passes. */
  readonly keysMaxBytes: number;
  /** Throttles the pass after a read or write of `bytes`. Resolves to true to continue, or false to stop. */
  pace(bytes: number): Promise<boolean>;
}

export interface CompactionParts {
  readonly services: DirectoryServices;
  readonly state: LogState;
  readonly files: DerivedFiles;
  readonly writer: LogWriter;
  /** Runs work in the log's serial queue, which orders changes to the segment list. */
  readonly alone: (work: () => Promise<void>) => Promise<void>;
  readonly taskQueue: LogTaskQueue;
  readonly checks: IndexVerifier;
}

/**
 * Why a pass ended early.
 * - "changed": the log was truncated, reset or closed, or its oldest segments were deleted.
 * - "unindexed abort": the transaction index lacks the abort marker at which the pass ended.
 * - "stopped": the caller stopped the pass.
 * - "full": there is no disk space for a new segment in addition to the old ones.
 */
export type EndReason = "damage" | "unindexed abort" | "large batch" | "full" | "resources" | "changed" | "stopped";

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
  /** The keys of all records below this offset were indexed. */
  readonly indexedTo: number;
  readonly keys: number;
  /** The size of the rewritten segments, before and after. */
  readonly bytesBefore: number;
  readonly bytesAfter: number;
  readonly segmentsBefore: number;
  readonly segmentsAfter: number;
  /** The number of records removed for having no key. */
  readonly keyless: number;
  /** The number of expired tombstones and markers that were retained because a replica may not have them. */
  readonly awaited: number;
  /** The wall-clock time at which the next tombstone or marker expires, or null if there are none. */
  readonly dueMs: number | null;
  /** The fraction of the key map's memory limit that was used, from 0 to 1. */
  readonly keysFilled: number;
}
