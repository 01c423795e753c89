/**
 * Renames a partition directory to `-stray` or `-delete`, which frees its name. If the file system cannot rename the
 * directory, these steps are used instead:
 *
 * 1. Write a marker file with the new name. The marker is ignored as long as the topic id exists.
 * 2. Move or delete the topic id. No build opens the log after this, and a restart resumes from here.
 * 3. Move the other files, or delete them if the log is being deleted.
 * 4. Remove the directory, including the marker.
 */
import { unlinkDurably } from "../../../platform/world/atomic-file.js";
import type { Disk } from "../../../platform/world/disk.js";
import { moveFiles, tryRenameDirectory } from "../../../platform/world/move-directory.js";
import { isDeleted, isStray, PARTITION_METADATA } from "../files/file-names.js";
import { writeMarkerFile, readSmallFile } from "../files/small-files.js";

/** The marker's `.tmp` suffix makes recovery remove it if the log is reopened after step 1. */
const LEAVING = "leaving.tmp";

/**
 * The caller must sync the log directory.
 * @returns the new name: `wanted`, or the name from an interrupted attempt. No such directory exists if the files were
 *   deleted directly.
 * @throws DiskFault "full", after which the call can be retried
 */
export async function retirePartitionDirectory(
  disk: Disk,
  directory: string,
  name: string,
  wanted: string,
): Promise<string> {
  const from = `${directory}/${name}`;
  const begun = leavingFor(disk, from);
  if (begun === null) {
    if (await tryRenameDirectory(disk, from, `${directory}/${wanted}`)) return wanted;
    await writeMarkerFile(disk, from, LEAVING, wanted);
  }
  const aside = begun ?? wanted;
  if (isDeleted(aside)) await removeFiles(disk, from);
  else await moveFiles(disk, { from, to: `${directory}/${aside}`, first: PARTITION_METADATA, except: LEAVING });
  return aside;
}

/** Returns the target name of a rename that was interrupted after the topic id was removed, otherwise null. */
export function leavingFor(disk: Disk, directory: string): string | null {
  const marker = readSmallFile(disk, `${directory}/${LEAVING}`);
  if (marker === null || readSmallFile(disk, `${directory}/${PARTITION_METADATA}`) !== null) return null;
  const name = Buffer.from(marker).toString("utf8");
  return /^[\w.-]+$/.test(name) && (isDeleted(name) || isStray(name)) ? name : null;
}

/** Deletes the files in place, because moving them first would make overlayfs copy them. */
async function removeFiles(disk: Disk, directory: string): Promise<void> {
  await unlinkDurably(disk, `${directory}/${PARTITION_METADATA}`);
  for (const { name } of await disk.list(directory, (name) => name !== LEAVING))
    await disk.removeTree(`${directory}/${name}`);
  await disk.syncDirectory(directory);
  await disk.removeTree(directory);
}
