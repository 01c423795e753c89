/** Reads the owner, checkpoints and file listing of one of Kafka's log directories, without reading any batches. */
import { createHash } from "node:crypto";
import {
  CLEANED,
  decodeCheckpoint,
  HIGH_WATERMARKS,
  LOG_STARTS,
  RECOVERY_POINTS,
  type OffsetCheckpoint,
} from "../../../broker/log/directory/checkpoint-file.js";
import { META_PROPERTIES, metaValues } from "../../../broker/log/directory/meta-properties.js";
import { CLEAN_SHUTDOWN, parsePartitionDirName } from "../../../broker/log/files/file-names.js";
import { nodeId, type NodeId } from "../../../platform/base/branded-id-types.js";
import type { Disk, DiskEntry } from "../../../platform/world/disk.js";
import { mapConcurrently } from "./map-concurrently.js";

export const METADATA_DIRECTORY = "__cluster_metadata-0";
const KAFKAS_CLEANED = "cleaner-offset-checkpoint";
const LISTS_AT_ONCE = 16;

export interface KafkaOwner {
  readonly clusterId: string | null;
  readonly nodeId: NodeId | null;
}

/** Reads `meta.properties` version 0 or 1. Returns null if the file does not exist. */
export async function readKafkaOwner(disk: Disk, path: string): Promise<KafkaOwner | null> {
  const bytes = await disk.readFile(`${path}/${META_PROPERTIES}`);
  if (bytes === null) return null;
  const values = metaValues(Buffer.from(bytes).toString("utf8"));
  const id = values.get("node.id") ?? values.get("broker.id") ?? "";
  const isId = /^\d+$/.test(id) && Number(id) <= 0x7fffffff;
  return { clusterId: values.get("cluster.id") ?? null, nodeId: isId ? nodeId(Number(id)) : null };
}

/** On Windows, Kafka writes CR LF line endings. */
export function withPlainLines(bytes: Uint8Array): Buffer {
  return Buffer.from(Buffer.from(bytes).toString("utf8").replaceAll("\r\n", "\n"));
}

export interface KafkaCheckpoints {
  readonly recoveryPoints: OffsetCheckpoint;
  readonly starts: OffsetCheckpoint;
  readonly highWatermarks: OffsetCheckpoint;
  readonly cleaned: OffsetCheckpoint;
  /** The names of unreadable checkpoints that determine where a log starts or may be truncated. */
  readonly unreadable: readonly string[];
}

export async function readKafkaCheckpoints(disk: Disk, path: string): Promise<KafkaCheckpoints> {
  const read = async (name: string) => {
    const bytes = await disk.readFile(`${path}/${name}`);
    return decodeCheckpoint(bytes === null || bytes.length === 0 ? null : withPlainLines(bytes));
  };
  const recoveryPoints = await read(RECOVERY_POINTS);
  const starts = await read(LOG_STARTS);
  return {
    recoveryPoints: recoveryPoints ?? new Map(),
    starts: starts ?? new Map(),
    highWatermarks: (await read(HIGH_WATERMARKS)) ?? new Map(),
    cleaned: new Map([...((await read(KAFKAS_CLEANED)) ?? []), ...((await read(CLEANED)) ?? [])]),
    unreadable: [...(recoveryPoints === null ? [RECOVERY_POINTS] : []), ...(starts === null ? [LOG_STARTS] : [])],
  };
}

export interface DirectoryListing {
  readonly entries: readonly DiskEntry[];
  /** The files in each partition's directory, excluding indexes. */
  readonly logs: ReadonlyMap<string, readonly DiskEntry[]>;
  /** Changes if Kafka has run or any segment has changed. Creating hard links does not change it. */
  readonly fingerprint: string;
}

const WATCHED: ReadonlySet<string> = new Set([
  META_PROPERTIES,
  CLEAN_SHUTDOWN,
  RECOVERY_POINTS,
  LOG_STARTS,
  HIGH_WATERMARKS,
]);

export async function listDirectory(disk: Disk, path: string): Promise<DirectoryListing> {
  const entries = await disk.list(path);
  const names = entries
    .filter(({ kind, name }) => kind === "directory" && parsePartitionDirName(name) !== null)
    .map(({ name }) => name);
  const logs = new Map(
    await mapConcurrently(
      names,
      LISTS_AT_ONCE,
      async (name) => [name, await listLog(disk, `${path}/${name}`)] as const,
    ),
  );
  const hash = createHash("sha256");
  const add = ({ name, bytes, modifiedMs }: DiskEntry) => hash.update(`${name} ${bytes} ${modifiedMs}\n`);
  entries.filter(({ name }) => WATCHED.has(name)).forEach(add);
  for (const [name, files] of logs) {
    hash.update(`${name}/\n`);
    files.forEach(add);
  }
  logs.delete(METADATA_DIRECTORY);
  return { entries, logs, fingerprint: hash.digest("hex") };
}

export async function listLog(disk: Disk, directory: string): Promise<readonly DiskEntry[]> {
  const entries = await disk.list(directory, (name) => !/index|\.deleted$/.test(name));
  return entries.filter(({ kind }) => kind === "file");
}

/** See `FolderListing.fingerprint`. It reads no file. */
export async function fingerprintOf(disk: Disk, path: string): Promise<string> {
  return (await listDirectory(disk, path)).fingerprint;
}
