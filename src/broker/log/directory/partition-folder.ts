/** A partition's folder: the topic id that its log belongs to, and names that differ only in letter case. */
import type { Uuid } from "../../../platform/base/ids.js";
import { isFull, type Disk, type DiskEntry } from "../../../platform/world/disk.js";
import { decodePartitionMetadata, encodePartitionMetadata, isStray, PARTITION_METADATA } from "../files/file-names.js";
import { readSmallFile, syncFile, writeSmallFile, writeTail } from "../files/small-files.js";
import { FolderTaken } from "../types.js";

// A partition's folder says in `partition.metadata` to which topic id its log belongs.

/** Returns null if the folder has no readable topic id. */
export function readTopicId(disk: Disk, folder: string): string | null {
  const bytes = readSmallFile(disk, `${folder}/${PARTITION_METADATA}`);
  return bytes === null ? null : decodePartitionMetadata(bytes);
}

/** @param entries of a partition's folder */
export function hasRecords(entries: readonly DiskEntry[]): boolean {
  return entries.some((entry) => entry.name.includes(".log") && entry.bytes > 0);
}

/** The folder's own name and its list of files are not durable yet. */
export async function createPartitionFolder(disk: Disk, folder: string, topicId: Uuid): Promise<void> {
  await disk.makeDirectory(folder);
  try {
    writeSmallFile(disk, `${folder}/${PARTITION_METADATA}`, encodePartitionMetadata(topicId));
  } catch (error) {
    // Without a topic id the folder would stay for ever, if the replica is moved away meanwhile.
    if (isFull(error)) await disk.removeTree(folder);
    throw error;
  }
  await syncFile(disk, `${folder}/${PARTITION_METADATA}`);
}

/**
 * Makes the topic id durable in a folder whose creation the end of a process may have interrupted: it may be in the
 * page cache alone. It is written again, in case its sync had failed.
 */
export async function confirmTopicId(disk: Disk, folder: string, topicId: Uuid): Promise<void> {
  writeTail(disk, `${folder}/${PARTITION_METADATA}`, 0, encodePartitionMetadata(topicId));
  await syncFile(disk, `${folder}/${PARTITION_METADATA}`);
}

/** The folders of a log directory that were set aside, with their sizes. */
export async function listStrays(disk: Disk, path: string): Promise<{ name: string; bytes: number }[]> {
  const strays: { name: string; bytes: number }[] = [];
  for (const { name } of await disk.list(path, isStray)) {
    const files = await disk.list(`${path}/${name}`);
    strays.push({ name, bytes: files.reduce((sum, file) => sum + (file.kind === "file" ? file.bytes : 0), 0) });
  }
  return strays;
}

/**
 * On a disk that ignores letter case, the topics `Orders` and `orders` share a folder: the second log must not take
 * the first one's folder for a stray of its own.
 */
export class FolderNames {
  /** Folders of logs that are being opened. */
  readonly #opening = new Set<string>();

  constructor(readonly disk: Pick<Disk, "ignoresCase">) {}

  /**
   * Opens a log in its folder.
   * @param held the folders of other logs
   * @throws FolderTaken while one of them is the same
   */
  async use<T>(name: string, held: Iterable<string>, open: () => Promise<T>): Promise<T> {
    const other = this.disk.ignoresCase === true ? this.#sameAs(name, held) : undefined;
    if (other !== undefined)
      throw new FolderTaken(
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
