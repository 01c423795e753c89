/**
 * Records the log start offset in a file name while the disk is too full for the checkpoint. Segments must still be
 * deleted then, and recovery would otherwise take them for missing files. The marker is a renamed index of a deleted
 * segment, because a new file needs disk space. Its content has no meaning.
 */
import { DiskFault, isExhausted, type Disk } from "../../../platform/world/disk.js";
import { segmentName, START_MARKER } from "../files/file-names.js";

export const startMarkerName = (start: number): string => segmentName(start, START_MARKER);

/**
 * Renames the previous marker, or else an index of the segment at `base`. The caller syncs the directory.
 * @returns false if none of them exists, or if even a rename needs disk space
 */
export async function moveStartMarker(
  disk: Disk,
  directory: string,
  { from, to, base }: { readonly from: number | null; readonly to: number; readonly base: number },
): Promise<boolean> {
  const indexes = [segmentName(base, "timeindex"), segmentName(base, "index")];
  for (const name of from === null ? indexes : [startMarkerName(from), ...indexes]) {
    try {
      await disk.rename(`${directory}/${name}`, `${directory}/${startMarkerName(to)}`);
      return true;
    } catch (error) {
      if (isExhausted(error)) return false;
      if (!(error instanceof DiskFault && error.code === "missing")) throw error;
    }
  }
  return false;
}
