/**
 * Remembers the partition directories that have records but no valid topic id, even after they are renamed to `-stray`
 * and across restarts. Until the replica is eligible again, such a copy may have records that its new log lacks, and
 * the other replicas may lose theirs in the meantime. A marker file in the `-stray` directory then retires the copy.
 */
import { unlessExhausted } from "../../../platform/world/full-disk.js";
import type { LogDirectory } from "../../log/directory/log-directory.js";
import { hasRecords, readTopicId } from "../../log/directory/partition-directory.js";
import { isStray, partitionDirName, retiredDirectoryName } from "../../log/files/file-names.js";
import { writeMarkerFile } from "../../log/files/small-files.js";
import type { LogDirectories } from "../log-directories.js";

interface Partition {
  readonly topic: string;
  readonly topicId: string;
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
const markerOf = ({ topicId, partition }: Partition): string => `superseded.${topicId}.${partition}.tmp`;
const isMarker = (name: string): boolean => name.startsWith("superseded.");

const ANY = "0".repeat(32);
const patternFor = (directory: string): string => retiredDirectoryName(directory, ANY, "stray");
const patternOf = (stray: string): string => stray.replace(/[0-9a-f]{32}-stray$/, `${ANY}-stray`);

export class UnidentifiedCopies {
  /** The paths of the copies that had not been renamed at startup, by partition directory name. */
  readonly #found = new Map<string, string>();
  /** The `-stray` directories with records at startup, by `patternOf`. */
  readonly #strays = new Map<string, Stray[]>();

  constructor(readonly directories: Pick<LogDirectories, "each">) {}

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
    const path = `${parent}/${name}`;
    const entries = await disk.list(path);
    if (!hasRecords(entries)) return;
    const markers = new Set(entries.map((entry) => entry.name).filter(isMarker));
    const others = this.#strays.get(patternOf(name)) ?? [];
    this.#strays.set(patternOf(name), [...others, { path, topicId: readTopicId(disk, path), markers }]);
  }

  /** The path at startup of a copy that is not retired, or null. */
  pathOf(which: Partition): string | null {
    return this.#found.get(partitionDirName(which.topic, which.partition)) ?? this.#straysOf(which)[0]?.path ?? null;
  }

  /** If the disk is full, the copies count again after a restart, until the replica is eligible. */
  retire(which: Partition): Promise<void> {
    const name = partitionDirName(which.topic, which.partition);
    this.#found.delete(name);
    for (const { markers } of this.#straysOf(which)) markers.add(markerOf(which));
    const matches = (one: string) => isStray(one) && patternOf(one) === patternFor(name);
    return this.directories.each(async ({ disk, path }) => {
      for (const stray of await disk.list(path, matches))
        if (stray.kind === "directory")
          await unlessExhausted(() => writeMarkerFile(disk, `${path}/${stray.name}`, markerOf(which)));
    });
  }

  #straysOf(which: Partition): readonly Stray[] {
    const strays = this.#strays.get(patternFor(partitionDirName(which.topic, which.partition))) ?? [];
    return strays.filter(
      ({ topicId, markers }) =>
        (topicId === null || isCorruptionOf(which.topicId, topicId)) && !markers.has(markerOf(which)),
    );
  }
}
