/**
 * Remembers the partition directories that have records but no valid topic id, even after they are renamed to `-stray`
 * and across restarts. Until the replica is eligible again, such a copy may have records that its new log lacks, and
 * the other replicas may lose theirs in the meantime. A marker file in the `-stray` directory then retires the copy.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { DiskFault, type Disk } from "../../../platform/world/disk.js";
import { unlessExhausted } from "../../../platform/world/full-disk.js";
import type { LogDirectory } from "../../log/directory/log-directory.js";
import { hasRecords, readTopicId } from "../../log/directory/partition-directory.js";
import { isStray, partitionDirName, retiredDirectoryName } from "../../log/files/file-names.js";
import { writeMarkerFile } from "../../log/files/small-files.js";
import type { PartitionLog } from "../../log/partition-log.js";
import { findStoredEnd } from "../../log/recover/find-stored-end.js";
import type { LogDirectories } from "../log-directories.js";

export interface CopyName {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
}

interface Stray {
  readonly path: string;
  readonly topicId: string | null;
  readonly markers: Set<string>;
}

/** The file has no checksum. But topic ids are random, so two of them never agree in half of their characters. */
export function isCorruptionOf(id: string, stored: string): boolean {
  return stored !== id && 2 * [...id].filter((character, i) => character === stored[i]).length >= id.length;
}

/** Names the partition, because long names are shortened. Recovery removes `.tmp` files from a restored directory. */
const markerOf = ({ topicId, partition }: CopyName): string => `superseded.${topicId}.${partition}.tmp`;
const isMarker = (name: string): boolean => name.startsWith("superseded.");

const ANY = "0".repeat(32);
const patternFor = (directory: string): string => retiredDirectoryName(directory, ANY, "stray");
const patternOf = (stray: string): string => stray.replace(/[0-9a-f]{32}-stray$/, `${ANY}-stray`);
const strayNamesOf =
  ({ topic, partition }: CopyName) =>
  (name: string): boolean =>
    isStray(name) && patternOf(name) === patternFor(partitionDirName(topic, partition));

export class UnidentifiedCopies {
  /** The paths of the copies that had not been renamed at startup, by partition directory name. */
  readonly #found = new Map<string, string>();
  /** The `-stray` directories with records at startup, by `patternOf`. */
  readonly #strays = new Map<string, Stray[]>();

  constructor(readonly directories: Pick<LogDirectories, "each" | "online">) {}

  get isEmpty(): boolean {
    return this.#found.size + this.#strays.size === 0;
  }

  note(directory: LogDirectory, name: string): void {
    this.#found.set(name, `${directory.path}/${name}`);
  }

  loadStrays(): Promise<void> {
    return this.directories.each(async (directory) => {
      for (const { kind, name } of await directory.disk.list(directory.path, isStray))
        if (kind === "directory") await this.#loadStray(directory, name);
    });
  }

  async #loadStray({ disk, path: parent }: LogDirectory, name: string): Promise<void> {
    const stray = await readStray(disk, `${parent}/${name}`);
    if (stray !== null) this.#strays.set(patternOf(name), [...(this.#strays.get(patternOf(name)) ?? []), stray]);
  }

  /** The path at startup of a copy that is not retired, or null. */
  pathOf(which: CopyName): string | null {
    return this.#found.get(partitionDirName(which.topic, which.partition)) ?? this.#straysOf(which)[0]?.path ?? null;
  }

  /**
   * Whether the replica's new log has all committed records of its copies. A leader has supplied that log, so it has
   * them if it ends no earlier, or in a later leader epoch.
   */
  async areBehind(which: CopyName, log: PartitionLog["intact"]): Promise<boolean> {
    let count = 0;
    try {
      for (const { disk, path, services } of this.directories.online)
        for (const { kind, name } of await disk.list(path, strayNamesOf(which))) {
          const stray = `${path}/${name}`;
          if (kind !== "directory" || !isCopyOf(which, await readStray(disk, stray))) continue;
          const { end, lastEpoch } = await findStoredEnd(disk, services.buffers, stray);
          if (log.end < end && log.lastEpoch <= (lastEpoch ?? Infinity)) return false;
          count++;
        }
    } catch (error) {
      if (error instanceof DiskFault) return false;
      throw error;
    }
    return count > 0; // otherwise the copy has not been renamed yet
  }

  /** If the disk is full, the copies count again after a restart, until the replica is eligible. */
  retire(which: CopyName): Promise<void> {
    this.#found.delete(partitionDirName(which.topic, which.partition));
    for (const { markers } of this.#straysOf(which)) markers.add(markerOf(which));
    return this.directories.each(async ({ disk, path }) => {
      for (const stray of await disk.list(path, strayNamesOf(which)))
        if (stray.kind === "directory")
          await unlessExhausted(() => writeMarkerFile(disk, `${path}/${stray.name}`, markerOf(which)));
    });
  }

  #straysOf(which: CopyName): readonly Stray[] {
    const strays = this.#strays.get(patternFor(partitionDirName(which.topic, which.partition))) ?? [];
    return strays.filter((stray) => isCopyOf(which, stray));
  }
}

/** Returns null for a directory without records. */
async function readStray(disk: Disk, path: string): Promise<Stray | null> {
  const entries = await disk.list(path);
  if (!hasRecords(entries)) return null;
  return { path, topicId: readTopicId(disk, path), markers: new Set(entries.map(({ name }) => name).filter(isMarker)) };
}

function isCopyOf(which: CopyName, stray: Stray | null): boolean {
  if (stray === null || stray.markers.has(markerOf(which))) return false;
  return stray.topicId === null || isCorruptionOf(which.topicId, stray.topicId);
}
