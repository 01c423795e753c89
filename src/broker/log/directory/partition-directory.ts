/** Helpers for partition directories: their topic id, and name collisions on case-insensitive file systems. */
import { parentDirectory } from "../../../platform/world/atomic-file.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { isFull, type Disk, type DiskEntry } from "../../../platform/world/disk.js";
import { decodePartitionMetadata, encodePartitionMetadata, isStray, PARTITION_METADATA } from "../files/file-names.js";
import { parseSegmentName } from "../files/file-names.js";
import { readUnlessBadSector, syncFile, writeSmallFile, writeTail } from "../files/small-files.js";
import { DirectoryTaken } from "../types.js";
import { META_PROPERTIES } from "./meta-properties.js";

// Each partition directory stores its topic id in `partition.metadata`.

/** Returns null if the directory has no readable topic id. @throws DiskFault if the whole disk is failing */
export function readTopicId(disk: Disk, directory: string): string | null {
  const witness = `${parentDirectory(directory)}/${META_PROPERTIES}`;
  const bytes = readUnlessBadSector(disk, `${directory}/${PARTITION_METADATA}`, witness);
  return bytes === null ? null : decodePartitionMetadata(bytes);
}

/**
 * Whether a log has records, or has had some: after retention, the name of an empty segment is the log end offset.
 * @param entries the files of a partition directory
 */
export function hasRecords(entries: readonly DiskEntry[]): boolean {
  return entries.some(
    (entry) => entry.name.includes(".log") && (entry.bytes > 0 || (parseSegmentName(entry.name)?.base ?? 0) > 0),
  );
}

/** Creates the directory and its topic id file. The caller must sync both the directory and its parent. */
export async function createPartitionDirectory(disk: Disk, directory: string, topicId: Uuid): Promise<void> {
  await disk.makeDirectory(directory);
  try {
    writeSmallFile(disk, `${directory}/${PARTITION_METADATA}`, encodePartitionMetadata(topicId));
  } catch (error) {
    // A directory without a topic id would never be removed if the replica is reassigned before the retry.
    if (isFull(error)) await disk.removeTree(directory);
    throw error;
  }
  await syncFile(disk, `${directory}/${PARTITION_METADATA}`);
}

/**
 * Makes the topic id durable after a crash may have interrupted the directory's creation and left the id only in the
 * page cache. The id is rewritten in case its sync had failed.
 */
export async function confirmTopicId(disk: Disk, directory: string, topicId: Uuid): Promise<void> {
  writeTail(disk, `${directory}/${PARTITION_METADATA}`, 0, encodePartitionMetadata(topicId));
  await syncFile(disk, `${directory}/${PARTITION_METADATA}`);
}

/** Lists the `-stray` directories of a log directory, with their sizes. */
export async function listStrays(disk: Disk, path: string): Promise<{ name: string; bytes: number }[]> {
  const strays: { name: string; bytes: number }[] = [];
  for (const { name } of await disk.list(path, isStray)) {
    const files = await disk.list(`${path}/${name}`);
    strays.push({ name, bytes: files.reduce((sum, file) => sum + (file.kind === "file" ? file.bytes : 0), 0) });
  }
  return strays;
}

/**
 * Detects name collisions. On a case-insensitive file system, the topics `Orders` and `orders` map to the same
 * directory, and the second log must not rename the first log's directory as a stray.
 */
export class DirectoryNames {
  /** The directory names of logs that are being opened. */
  readonly #opening = new Set<string>();

  constructor(readonly disk: Pick<Disk, "ignoresCase">) {}

  /**
   * Reserves a directory name while `open` runs.
   * @param held the directory names of open logs
   * @throws DirectoryTaken if the name collides with another log's
   */
  async use<T>(name: string, held: Iterable<string>, open: () => Promise<T>): Promise<T> {
    const other = this.disk.ignoresCase === true ? this.#sameAs(name, held) : undefined;
    if (other !== undefined)
      throw new DirectoryTaken(
        `the file system is case-insensitive, so ${other} and ${name} map to the same directory: delete one of the two topics`,
      );
    this.#opening.add(name);
    try {
      return await open();
    } finally {
      this.#opening.delete(name);
    }
  }

  #sameAs(name: string, held: Iterable<string>): string | undefined {
    const folded = name.toLowerCase();
    return [...held, ...this.#opening].find((other) => other !== name && other.toLowerCase() === folded);
  }
}
