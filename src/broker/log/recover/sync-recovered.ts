/**
 * Syncs a recovered log. If the sync fails, the start fails. The kernel may then mark the pages clean although they are on no disk: the next start would read them from the page
 * cache, and its sync would succeed without writing them. So a marker makes the next start rewrite them before it syncs.
 */
import { parentFolder } from "../../../platform/world/atomic-file.js";
import type { Disk, DiskFile } from "../../../platform/world/disk.js";
import type { PooledFile } from "../files/file-pool.js";
import { UNSYNCED } from "../files/file-names.js";
import { writeSmallFile } from "../files/small-files.js";
import { copyRange } from "./quarantine.js";
import type { DirectoryServices } from "../directory/directory-services.js";

/**
 * The marker is left for all logs of the directory: others are being synced too, and the first failure ends the node.
 *
 * @param rewrite an earlier sync of it failed. @throws DiskFault if this one fails too
 */
export async function syncRecovered(
  services: DirectoryServices,
  folder: string,
  file: PooledFile,
  rewrite: boolean,
): Promise<void> {
  if (rewrite) {
    const own = services.disk.open(file.path); // the log's handle returns placeholders in damaged ranges
    try {
      await copyRange(services.buffers, { file: own, from: 0, to: file.size() }, own);
    } finally {
      own.close();
    }
  }
  await syncOrMark(services.disk, parentFolder(folder), file);
}

/** @throws DiskFault */
export async function syncOrMark(disk: Disk, directory: string, file: Pick<DiskFile, "sync">): Promise<void> {
  try {
    await file.sync();
  } catch (error) {
    try {
      writeSmallFile(disk, `${directory}/${UNSYNCED}`, new Uint8Array(0)); // to the page cache, which is where the doubtful pages are too
    } catch {
      // Throw the sync's own failure: for one of this file, such as too many open files, the log might be opened again, and the next sync succeed.
    }
    throw error;
  }
}
