/**
 * Scans one of Kafka's log directories. Read-only.
 *
 *   kafka-directory.ts ─▶ per partition: segment-files.ts ─▶ batch-scanner.ts ─▶ scan-log.ts
 *                      ─▶ build-directory.ts
 */
import { HIGH_WATERMARKS } from "../../../broker/log/directory/checkpoint-file.js";
import { META_PROPERTIES } from "../../../broker/log/directory/meta-properties.js";
import {
  CLEAN_SHUTDOWN,
  partitionDirName,
  JOURNAL,
  parsePartitionDirName,
  SYNC_FAILED,
  UNSYNCED,
} from "../../../broker/log/files/file-names.js";
import { someNames } from "../../../platform/format/lists.js";
import { DiskFault, type DiskEntry } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import type { DirectoryInventory, OnProgress, Rejection } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";
import { listDirectory, listLog, readKafkaCheckpoints, readKafkaOwner } from "./kafka-directory.js";
import type { ScanOptions, Walking } from "./batch-scanner.js";
import { readingOf } from "./read-batches.js";
import { changedDirectory, unreadableCheckpoint, unrecovered } from "./blocking-log-errors.js";
import { filesOf } from "./segment-files.js";
import { unopenedFile } from "./segment-indexer.js";
import { mapConcurrently } from "./map-concurrently.js";
import { scanLog, type FoundLog, type LogLocation } from "./scan-log.js";

const LOGS_AT_ONCE = 8;
/** Enough memory for the indexes of at least 50 GB of segments. The build rereads any further segments. */
const INDEXES_MAX_BYTES = 256 * 1024 * 1024;
/**
 * A running Kafka replaces and deletes segments during the scan. Later attempts are quick scans, to narrow that race.
 */
const ATTEMPTS = { full: 3, all: 12 } as const;

export interface ScannedDirectory {
  /** The part that is sent to the coordinator. */
  readonly inventory: DirectoryInventory;
  /** See `fingerprintOf`. */
  readonly fingerprint: string;
  readonly logs: readonly FoundLog[];
  /** The `-future` directories of replicas that were being moved into this log directory. */
  readonly futures: readonly string[];
}

export async function scanDirectory(
  { disk }: Pick<World, "disk">,
  path: string,
  onProgress: OnProgress = () => undefined,
  options: ScanOptions = { depth: "full" },
): Promise<ScannedDirectory> {
  const { entries, logs: listed, fingerprint } = await listDirectory(disk, path);
  const owner = await readKafkaOwner(disk, path);
  const checkpoints = await readKafkaCheckpoints(disk, path);
  const names = entries.map(({ name }) => name);
  const stoppedCleanly = names.includes(CLEAN_SHUTDOWN);

  const step = `reading ${path}`;
  const all = [...listed.values()]
    .flatMap((files) => filesOf("", files, "log"))
    .reduce((sum, { bytes }) => sum + bytes, 0);
  let done = 0;
  const walking: Walking = {
    ...readingOf(disk),
    ...options,
    unopened: unopenedFile(disk),
    indexBytes: INDEXES_MAX_BYTES,
    onRead: (bytes) => onProgress({ step, done: Math.min(all, (done += bytes)), all }),
  };
  const found = await mapConcurrently([...listed], LOGS_AT_ONCE, async ([name, files]) => {
    const which = parsePartitionDirName(name);
    if (which === null || partitionDirName(which.topic, which.partition) !== name) return [];
    return scanWithRetries(walking, { path, ...which, stoppedCleanly, checkpoints }, files);
  });
  onProgress({ step, done: all, all });
  const logs = found.flatMap((log) => log ?? []);

  const rejections = [
    ...(listed.size > 0 && (owner?.nodeId ?? null) === null ? [withoutOwner(path)] : []),
    ...checkpoints.unreadable.map((name) => unreadableCheckpoint(`${path}/${name}`)),
    ...[SYNC_FAILED, UNSYNCED, ...(stoppedCleanly ? [] : [JOURNAL])]
      .filter((name) => names.includes(name))
      .map((name) => unrecovered(`${path}/${name}`)),
    ...(found.includes(null) ? [changedDirectory(path)] : []),
    ...logs.flatMap((log) => log.refusals),
  ];
  const strays = names.filter((name) => name.endsWith("-stray"));
  const notes = [
    ...(strays.length > 0
      ? [`${WARNING.notCarriedOver}: ${someNames(strays)} in ${path}, which the broker had marked as stray`]
      : []),
    ...logs.flatMap((log) => log.notes),
  ];
  const activeMs = entries.find(({ name }) => name === HIGH_WATERMARKS)?.modifiedMs;
  const inventory = {
    path,
    clusterId: owner?.clusterId ?? null,
    nodeId: owner?.nodeId ?? null,
    stoppedCleanly,
    ...(activeMs !== undefined && { activeMs }),
    logs: logs.map((log) => log.inventory),
    refusals: [...new Map(rejections.map((rejection) => [rejection.message, rejection])).values()],
    notes: [...new Set(notes)],
  };
  return { inventory, fingerprint, logs, futures: names.filter((name) => FUTURE.test(name)) };
}

/**
 * Retries after an error unless the segments are unchanged. Returns null if they keep changing, or an empty list if the
 * log was deleted.
 */
async function scanWithRetries(
  walking: Walking,
  location: LogLocation,
  listed: readonly DiskEntry[],
): Promise<readonly FoundLog[] | null> {
  const { disk } = walking;
  const directory = `${location.path}/${partitionDirName(location.topic, location.partition)}`;
  let entries = walking.isRunning === true ? await listLog(disk, directory) : listed;
  for (let attempt = 0; attempt < ATTEMPTS.all; attempt++) {
    const isHurried = attempt >= ATTEMPTS.full && walking.depth === "full";
    const log = await scanLog(isHurried ? { ...walking, depth: "quick" } : walking, location, entries).catch(
      nullIfMissing,
    );
    const note = `${directory} kept changing while it was read, so only the ends of its closed segments were checked`;
    if (log?.refusals.length === 0) return [isHurried ? { ...log, notes: [...log.notes, note] } : log];
    if (!(await disk.exists(directory))) return [];
    const before = entries;
    entries = await listLog(disk, directory);
    if (log !== null && isOnlyAppended(before, entries)) return [log];
  }
  return null;
}

function nullIfMissing(error: unknown): null {
  if (error instanceof DiskFault && error.code === "missing") return null;
  throw error;
}

function isOnlyAppended(before: readonly DiskEntry[], after: readonly DiskEntry[]): boolean {
  const segmentsOf = (entries: readonly DiskEntry[]) => entries.filter(({ name }) => /\.log(\.swap)?$/.test(name));
  const now = segmentsOf(after);
  return segmentsOf(before).every(({ name, bytes, modifiedMs }, i, { length }) => {
    const file = now[i];
    if (file?.name !== name) return false;
    return i === length - 1 ? file.bytes >= bytes : file.bytes === bytes && file.modifiedMs === modifiedMs;
  });
}

function withoutOwner(path: string): Rejection {
  return {
    code: "no-owner",
    message: `${path} has partitions, but no ${META_PROPERTIES} that identifies their broker: restore that file, or remove the directory from log.dirs`,
  };
}

const FUTURE = /^(.+)\.[0-9a-f]{32}-future$/;

/** Checks across all of a node's log directories for a future replica that is the partition's only local copy. */
export function rejectionsAcross(directories: readonly ScannedDirectory[]): readonly Rejection[] {
  const held = new Set(
    directories.flatMap(({ inventory }) => inventory.logs.map((log) => partitionDirName(log.topic, log.partition))),
  );
  return directories.flatMap(({ inventory, futures }) =>
    futures
      .filter((name) => !held.has(FUTURE.exec(name)?.[1] ?? ""))
      .map((name) => ({
        code: "unfinished-move",
        message: `${inventory.path}/${name} is this broker's only copy of that partition, left by an unfinished move between log directories: start the broker with all of its log.dirs, wait for the move to complete, and stop the broker`,
      })),
  );
}
