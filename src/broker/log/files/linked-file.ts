/**
 * A segment that has a second name, as after a takeover from Kafka, is never changed: the change would show there too.
 * It gets a copy of its own first.
 */
import { parentFolder } from "../../../platform/world/atomic-file.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import { copyRange } from "../recover/quarantine.js";
import type { PooledFile } from "./file-pool.js";

/** Durable when it resolves; a crash leaves the same bytes under the name. @throws DiskFault "full": it may be called again */
export async function replaceByCopy({ disk, buffers, files }: DirectoryServices, file: PooledFile): Promise<void> {
  if (!file.isLinked) return;
  const { path } = file;
  const temporary = `${path}.tmp`;
  try {
    const linked = disk.open(path, { readOnly: true }); // the log's handle returns placeholders in damaged ranges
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
    file.relocate(files, temporary); // reads go on, and Windows replaces no open file
    await file.moveTo(path, disk);
  } catch (error) {
    file.relocate(files, path);
    file.isLinked = true;
    await disk.unlink(temporary); // others need its room meanwhile
    throw error;
  }
  await disk.syncDirectory(parentFolder(path));
}
