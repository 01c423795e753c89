/**
 * Frees the name of a log's folder, which becomes a `-stray` or a `-delete`. That is one rename, where the file system can do it. Elsewhere:
 *
 *   1  the folder gets a marker with its new name                  it is a log as before: the marker does not count beside a topic id
 *   2  its topic id leaves                                         no build opens it any more, and a start goes on from here
 *   3  the other files follow; those of a deleted log are removed
 *   4  the folder is removed, with the marker
 */
import { unlinkDurably } from "../../../platform/world/atomic-file.js";
import type { Disk } from "../../../platform/world/disk.js";
import { moveFiles, tryRenameFolder } from "../../../platform/world/move-folder.js";
import { isDeleted, isStray, PARTITION_METADATA } from "../files/file-names.js";
import { markFolder, readSmallFile } from "../files/small-files.js";

/** By its suffix, recovery removes it from a log that goes on after step 1. */
const LEAVING = "leaving.tmp";

/**
 * The caller syncs the directory.
 * @returns the new name: `wanted`, or that of an attempt that was interrupted. No folder has it if the files were removed at once
 * @throws DiskFault "full": it may be called again
 */
export async function setAside(disk: Disk, directory: string, name: string, wanted: string): Promise<string> {
  const from = `${directory}/${name}`;
  const begun = leavingFor(disk, from);
  if (begun === null) {
    if (await tryRenameFolder(disk, from, `${directory}/${wanted}`)) return wanted;
    await markFolder(disk, from, LEAVING, wanted);
  }
  const aside = begun ?? wanted;
  if (isDeleted(aside)) await removeFiles(disk, from);
  else await moveFiles(disk, { from, to: `${directory}/${aside}`, first: PARTITION_METADATA, except: LEAVING });
  return aside;
}

/** The new name of a folder that has come as far as step 2; null for any other. */
export function leavingFor(disk: Disk, folder: string): string | null {
  const marker = readSmallFile(disk, `${folder}/${LEAVING}`);
  if (marker === null || readSmallFile(disk, `${folder}/${PARTITION_METADATA}`) !== null) return null;
  const name = Buffer.from(marker).toString("utf8");
  return /^[\w.-]+$/.test(name) && (isDeleted(name) || isStray(name)) ? name : null;
}

/** They are not moved first, since overlayfs would copy them. */
async function removeFiles(disk: Disk, folder: string): Promise<void> {
  await unlinkDurably(disk, `${folder}/${PARTITION_METADATA}`);
  for (const { name } of await disk.list(folder, (name) => name !== LEAVING))
    await disk.removeTree(`${folder}/${name}`);
  await disk.syncDirectory(folder);
  await disk.removeTree(folder);
}
