/**
 * Folders that have a partition's name and no topic id: a disk has failed while they were created, or has damaged the id. A directory deals with one when it gets that log.
 * Where there are several, the log may be in another, and the folder would stay for ever.
 */
import type { Logger } from "../../../platform/world/logger.js";
import { hasRecords } from "../../log/directory/partition-folder.js";
import { folderName } from "../../log/files/file-names.js";
import type { LogDirectory } from "../../log/directory/log-directory.js";
import type { LogDirectories } from "../log-directories.js";

export class FoldersWithoutId {
  /** By name. */
  readonly #found = new Map<string, LogDirectory[]>();

  constructor(
    readonly directories: Pick<LogDirectories, "each" | "slots">,
    readonly logger: Logger,
  ) {}

  /** Called at the start. */
  note(directory: LogDirectory, topic: string, partition: number): void {
    if (this.directories.slots.length === 1) return;
    const name = folderName(topic, partition);
    this.#found.set(name, [...(this.#found.get(name) ?? []), directory]);
  }

  /** Called before a replica is opened: only then is it certain that such a folder is ours. */
  async clear(topic: string, partition: number): Promise<void> {
    const name = folderName(topic, partition);
    const holders = this.#found.get(name);
    if (holders === undefined) return;
    this.#found.delete(name);
    await this.directories.each(async (directory) => {
      if (!holders.includes(directory)) return;
      const folder = `${directory.path}/${name}`;
      if (!(await directory.disk.exists(folder))) return;
      if (!hasRecords(await directory.disk.list(folder))) return directory.removeInPlace(name);
      this.logger.warn({ folder }, "partition directory has no topic id: renamed with the suffix -stray");
      await directory.moveToStray(topic, partition);
    });
  }
}
