/** Names of files and folders below a log directory, as Kafka writes them. */

export const PARTITION_METADATA = "partition.metadata";
export const EPOCH_CHECKPOINT = "leader-epoch-checkpoint";
/** Written by a clean stop, removed at the next start. */
export const CLEAN_SHUTDOWN = ".kafka_cleanshutdown";
/**
 * Ours: an fdatasync failed in this directory, and what was not synced by then may be in the page cache alone. The text has the durable end of each log that was
 * open, and in a log's own folder that of this one. Without it, all that the next start can read is written again.
 */
export const SYNC_FAILED = "sync-failed";
/** Ours: a damaged batch was found, so the next start checks all of this log. */
export const SUSPECT = "suspect";
/** Ours: this directory's disk has failed with syncs in flight, so the next start rewrites each log before it syncs. */
export const UNSYNCED = "unsynced";
/** Ours: recovery may have lost acknowledged records, and nothing was appended since. */
export const LOST = "lost";

/** Ours: copies of what was written to segments of this directory, and not synced there (journal/). */
export const JOURNAL = "kontiki-journal";
/** Ours: the journal's halves. The second exists only beside the first. */
export const JOURNAL_HALVES = [JOURNAL, "kontiki-journal-2"] as const;
/** Ours: keeps room for what is in the journal and not yet in the segments. */
export const JOURNAL_ROOM = "kontiki-journal-room";

/** Ours: the offset below which compaction may have removed values. */
export const COMPACTED = "compacted";

/** All files of a segment. Renames begin with the `.log`. */
export const SEGMENT_KINDS: readonly string[] = ["log", "index", "timeindex", "txnindex", "txnsum"];
export const INDEX_KINDS = SEGMENT_KINDS.slice(1);

export const segmentName = (base: number, suffix: string): string => `${String(base).padStart(20, "0")}.${suffix}`;

/** Base offset and suffix of a segment's file, or null for other names. */
export function parseSegmentName(name: string): { readonly base: number; readonly suffix: string } | null {
  const match = /^(\d{20})\.([a-z.0-9-]+)$/.exec(name);
  return match === null ? null : { base: Number(match[1]), suffix: match[2] ?? "" };
}

export const folderName = (topic: string, partition: number): string => `${topic}-${partition}`;

export function parseFolderName(name: string): { readonly topic: string; readonly partition: number } | null {
  const match = /^(.+)-(\d+)$/.exec(name);
  if (match === null || match[1] === undefined || !/^[a-zA-Z0-9._-]{1,249}$/.test(match[1])) return null;
  return { topic: match[1], partition: Number(match[2]) };
}

/** `<topic>-<n>.<32 hex digits>-delete` or `-stray`; a long topic name is shortened to stay within 255 characters. */
export function retiredFolderName(folder: string, unique: string, suffix: "delete" | "stray"): string {
  const tail = `.${unique}-${suffix}`;
  return folder.slice(0, 255 - tail.length) + tail;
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
