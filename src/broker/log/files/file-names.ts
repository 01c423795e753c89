/** The names of files and directories in a log directory. They match Kafka's unless marked as Kontiki-specific. */

export const PARTITION_METADATA = "partition.metadata";
export const EPOCH_CHECKPOINT = "leader-epoch-checkpoint";
/** Written by a clean shutdown and removed at the next startup. */
export const CLEAN_SHUTDOWN = ".kafka_cleanshutdown";
/**
 * Kontiki-specific marker: an fdatasync failed, so unsynced data may exist only in the page cache. In a log directory,
 * the file lists each open log's durable end offset. In a partition directory, it contains that log's offset. If the
 * offset is missing, the next startup rewrites everything that it can read.
 */
export const SYNC_FAILED = "sync-failed";
/**
 * Kontiki-specific marker: a corrupt batch was found, so the next startup verifies the whole log. It may contain the
 * offset from which corrupt ranges may be torn writes.
 */
export const SUSPECT = "suspect";
/**
 * Kontiki-specific marker: the disk failed with syncs in flight, so the next startup rewrites each log before syncing
 * it.
 */
export const UNSYNCED = "unsynced";
/** Kontiki-specific marker: recovery may have lost acknowledged records, and the controller may not know yet. */
export const LOST = "lost";
/**
 * Kontiki-specific marker in a log directory: recovery discarded a batch or a journal frame, and the controller does
 * not know yet (directory/unreported-crash.ts). It lists the logs. If it is empty or corrupt, it stands for all.
 */
export const DISCARDED = "discarded";

/** Kontiki-specific: the write-ahead log, with copies of segment writes that are not synced yet (journal/). */
export const JOURNAL = "kontiki-journal";
/** Kontiki-specific: the journal's two files. The second exists only if the first does. */
export const JOURNAL_HALVES = [JOURNAL, "kontiki-journal-2"] as const;
/** Kontiki-specific: reserves disk space for journaled bytes that have not been written to their segments. */
export const JOURNAL_SPACE = "kontiki-journal-room";
/** Kontiki-specific: the logs that the journal may contain (journal/journaled-logs.ts). */
export const JOURNAL_LOGS = "kontiki-journal-logs";

/** Kontiki-specific: stores the offset below which compaction may have removed values. */
export const COMPACTED = "compacted";

/** Kontiki-specific marker of a compacted log: each segment ends where the next begins, so a gap is a missing file. */
export const GAPLESS = "gapless";
/** Kontiki-specific: the gaps between segments that Kafka's compaction has left (recover/segment-gaps.ts). */
export const SEGMENT_GAPS = "segment-gaps";

/** The suffixes of a segment's files. The `.log` file is renamed first. */
export const SEGMENT_KINDS: readonly string[] = ["log", "index", "timeindex", "txnindex", "txnsum"];
export const INDEX_KINDS = SEGMENT_KINDS.slice(1);

export const segmentName = (base: number, suffix: string): string => `${String(base).padStart(20, "0")}.${suffix}`;

/** Base offset and suffix of a segment's file, or null for other names. */
export function parseSegmentName(name: string): { readonly base: number; readonly suffix: string } | null {
  const match = /^(\d{20})\.([a-z.0-9-]+)$/.exec(name);
  return match === null ? null : { base: Number(match[1]), suffix: match[2] ?? "" };
}

/** `X.end.cleaned` holds the end offset of a compacted segment as text, until its swap has completed. */
export const SWAP_END = "end";

/**
 * Kontiki-specific: `X.start.deleted` means that the log starts at X or later (delete/start-marker.ts). Older releases
 * remove it at startup, like any `.deleted` file, so it cannot become stale during a rollback.
 */
export const START_MARKER = "start.deleted";

export const partitionDirName = (topic: string, partition: number): string => `${topic}-${partition}`;

export function parsePartitionDirName(name: string): { readonly topic: string; readonly partition: number } | null {
  const match = /^(.+)-(\d+)$/.exec(name);
  if (match === null || match[1] === undefined || !/^[a-zA-Z0-9._-]{1,249}$/.test(match[1])) return null;
  return { topic: match[1], partition: Number(match[2]) };
}

/** `<topic>-<n>.<32 hex digits>-delete` or `-stray`; a long topic name is shortened to stay within 255 characters. */
export function retiredDirectoryName(directory: string, unique: string, suffix: "delete" | "stray"): string {
  const tail = `.${unique}-${suffix}`;
  return directory.slice(0, 255 - tail.length) + tail;
}

export const isDeleted = (name: string): boolean => /\.[0-9a-f]{32}-delete$/.test(name);
export const isStray = (name: string): boolean => /\.[0-9a-f]{32}-stray$/.test(name);

export function encodePartitionMetadata(topicId: string): Buffer {
  return Buffer.from(`version: 0\ntopic_id: ${topicId}`);
}

/** The topic id, or null for an invalid file. */
export function decodePartitionMetadata(bytes: Uint8Array): string | null {
  const match = /^version: 0\ntopic_id: ([A-Za-z0-9_-]{22})\n?$/.exec(Buffer.from(bytes).toString("utf8"));
  return match?.[1] ?? null;
}
