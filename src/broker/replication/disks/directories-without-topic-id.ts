/**
 * Cleans up partition directories that have no topic id, because a disk failed during their creation or corrupted the
 * id. A log directory normally handles such a directory when it opens that partition. With JBOD, however, the partition
 * may be placed in another log directory, and the leftover would never be removed.
 */
import type { Logger } from "../../../platform/world/logger.js";
import { hasRecords } from "../../log/directory/partition-directory.js";
import { partitionDirName } from "../../log/files/file-names.js";
import type { LogDirectory } from "../../log/directory/log-directory.js";
import type { LogDirectories } from "../log-directories.js";

export class DirectoriesWithoutTopicId {
  /** The log directories that contain such a leftover, by partition directory name. */
  readonly #found = new Map<string, LogDirectory[]>();

  constructor(
    readonly directories: Pick<LogDirectories, "each" | "slots">,
    readonly logger: Logger,
  ) {}

  /** Records a partition directory that was found without a topic id at startup. */
  note(directory: LogDirectory, topic: string, partition: number): void {
    if (this.directories.slots.length === 1) return;
    const name = partitionDirName(topic, partition);
    this.#found.set(name, [...(this.#found.get(name) ?? []), directory]);
  }

  /**
   * Removes the partition's leftover directories, or renames them if they contain records. Called before the replica is
   * opened, because only then is it certain that they belong to this broker.
   */
  async clear(topic: string, partition: number): Promise<void> {
    const name = partitionDirName(topic, partition);
    const holders = this.#found.get(name);
    if (holders === undefined) return;
    this.#found.delete(name);
    await this.directories.each(async (directory) => {
      if (!holders.includes(directory)) return;
      const partitionDir = `${directory.path}/${name}`;
      if (!(await directory.disk.exists(partitionDir))) return;
      if (!hasRecords(await directory.disk.list(partitionDir))) return directory.removeInPlace(name);
      this.logger.warn({ folder: partitionDir }, "partition directory has no topic id: renamed with the suffix -stray");
      await directory.moveToStray(topic, partition);
    });
  }
}
