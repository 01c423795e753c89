import type { Disk } from "../../../platform/world/disk.js";
import { UNSYNCED } from "../files/file-names.js";
import { writeSmallFile } from "../files/small-files.js";

/**
 * For the first sign that a disk fails, whatever file it is about. Syncs of segments that are in flight may fail too,
 * with nobody left to hear of it, and the kernel then calls their pages clean. The marker goes to the page cache, which
 * is where those pages are: it has the next start write them again.
 */
export function markUnsynced(disk: Disk, directory: string): void {
  try {
    writeSmallFile(disk, `${directory}/${UNSYNCED}`, new Uint8Array(0));
  } catch {
    // The caller has a failure of its own to report, and a note on another disk may stand in for the marker.
  }
}
