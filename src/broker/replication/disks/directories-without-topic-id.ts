/**
 * Tracks partition directories that have no valid topic id, because a disk failed during their creation or corrupted
 * the id. Such a log is never opened, because it may be the remains of a deleted topic with the same name. If it may be
 * a partition's last complete replica, it stays in place until the operator restores the id or accepts the loss.
 */
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import type { Logger } from "../../../platform/world/logger.js";
import { hasRecords } from "../../log/directory/partition-directory.js";
import { partitionDirName } from "../../log/files/file-names.js";
import type { LogDirectory } from "../../log/directory/log-directory.js";
import type { PartitionLog } from "../../log/partition-log.js";
import type { LogDirectories } from "../log-directories.js";
import { isCorruptionOf, UnidentifiedCopies } from "./unidentified-copies.js";

export function hasCorruptId({ topic, topicId: stored, end }: PartitionLog, image: MetadataImage): boolean {
  return end > 0 && isCorruptionOf(image.topic(topic)?.id ?? stored, stored);
}

export class DirectoriesWithoutTopicId {
  readonly copies: UnidentifiedCopies;
  /** The log directories that contain such a leftover, by partition directory name. */
  readonly #found = new Map<string, { readonly directory: LogDirectory; readonly hasRecords: boolean }[]>();

  constructor(
    readonly directories: Pick<LogDirectories, "each" | "online" | "slots" | "undecided">,
    readonly logger: Logger,
  ) {
    this.copies = new UnidentifiedCopies(directories);
  }

  /** Records a partition directory that was found without a readable topic id at startup. */
  async inspect(directory: LogDirectory, topic: string, partition: number): Promise<void> {
    const name = partitionDirName(topic, partition);
    this.note(directory, name, hasRecords(await directory.disk.list(`${directory.path}/${name}`)));
  }

  note(directory: LogDirectory, name: string, hasRecords: boolean): void {
    this.#found.set(name, [...(this.#found.get(name) ?? []), { directory, hasRecords }]);
    if (hasRecords) this.copies.note(directory, name);
  }

  /** The path of the partition's directory with records and without a valid topic id, or null. */
  pathWithRecords(name: string): string | null {
    const one = this.#found.get(name)?.find(({ hasRecords }) => hasRecords);
    return one === undefined ? null : `${one.directory.path}/${name}`;
  }

  /** After a crash, the directories whose topic id the operator may restore still need recovery. The others do not. */
  skipRecovery(awaited: ReadonlySet<string>): Promise<void> {
    const skipped = [...this.#found].filter(([name]) => !awaited.has(name));
    return this.directories.each(async (directory) => {
      for (const [name, holders] of skipped)
        if (holders.some((one) => one.directory === directory)) await directory.unrecovered.settled(name);
    });
  }

  /**
   * Removes the partition's leftover directories, or renames them if they contain records. Called before the replica is
   * opened, because only then is it certain that they belong to this broker. A single log directory does this itself
   * when it opens the partition, whereas with JBOD the partition may be placed in another one. The unopened copies of
   * an interrupted move are leftovers too.
   */
  async clear(topic: string, partition: number): Promise<void> {
    const name = partitionDirName(topic, partition);
    const { undecided } = this.directories;
    if (undecided.has(name)) await this.directories.each((directory) => undecided.setAside(directory, name));
    const holders = this.#found.get(name);
    this.#found.delete(name);
    if (holders === undefined || this.directories.slots.length === 1) return;
    await this.directories.each(async (directory) => {
      if (!holders.some((one) => one.directory === directory)) return;
      const partitionDir = `${directory.path}/${name}`;
      if (!(await directory.disk.exists(partitionDir))) return;
      if (!hasRecords(await directory.disk.list(partitionDir))) return directory.removeInPlace(name);
      this.logger.warn({ folder: partitionDir }, "partition directory has no topic id: renamed with the suffix -stray");
      await directory.moveToStray(topic, partition);
    });
  }
}
