import type { Disk } from "../../../platform/world/disk.js";
import { SYNC_FAILED, UNSYNCED } from "../files/file-names.js";
import { writeSmallFile } from "../files/small-files.js";
import { encodeCheckpoint, type OffsetCheckpoint } from "./checkpoint-file.js";

/**
 * Writes the `UNSYNCED` marker at the first disk error on any file. Segment syncs in flight may also fail unobserved,
 * and the kernel then marks their pages clean. The marker makes the next startup rewrite those pages. It needs no sync,
 * because the pages also exist only in the page cache.
 */
export function markUnsynced(disk: Disk, directory: string): void {
  try {
    writeSmallFile(disk, `${directory}/${UNSYNCED}`, new Uint8Array(0));
  } catch {
    // The caller is already reporting a failure, and a note on another disk can replace the marker.
  }
}

/** Records each log's durable end offset at a failed fdatasync, for the next startup. */
export function markSyncFailed(disk: Disk, directory: string, durableEnds: OffsetCheckpoint): void {
  try {
    const marker = disk.open(`${directory}/${SYNC_FAILED}`, { create: true });
    marker.writeAt(0, [encodeCheckpoint(durableEnds)]);
    marker.close();
  } catch {
    // The disk is failing, and the marker is optional.
  }
}
