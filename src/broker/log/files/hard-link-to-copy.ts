/**
 * A hard-linked segment, such as one taken over from Kafka, must never be modified, because the change would also
 * affect the other link. It is first replaced by a private copy.
 */
import { parentDirectory } from "../../../platform/world/atomic-file.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import { copyRange } from "../recover/quarantine.js";
import type { PooledFile } from "./file-pool.js";

/**
 * Durably replaces a hard-linked file with a copy. The path has the same contents after a crash at any point.
 * @throws DiskFault "full", after which the call can be retried
 */
export async function replaceByCopy({ disk, buffers, files }: DirectoryServices, file: PooledFile): Promise<void> {
  if (!file.isLinked) return;
  const { path } = file;
  const temporary = `${path}.tmp`;
  try {
    // The log's own handle would return placeholders. Unreadable bytes stay corrupt in the copy.
    const linked = files.existing(path, file.size());
    try {
      const copy = disk.open(temporary, { create: true });
      try {
        await copyRange(buffers, { file: linked, from: 0, to: linked.size() }, copy);
        await copy.sync();
      } finally {
        copy.close();
      }
    } finally {
      linked.close();
    }
    file.relocate(files, temporary); // reads continue on the copy, because Windows cannot replace an open file
    await file.moveTo(path, disk);
  } catch (error) {
    file.relocate(files, path);
    file.isLinked = true;
    await disk.unlink(temporary); // frees the disk space until the retry
    throw error;
  }
  await disk.syncDirectory(parentDirectory(path));
}
