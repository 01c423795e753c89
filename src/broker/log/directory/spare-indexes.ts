/**
 * The last resort of a start on a disk without a byte and without ballast, as an older release leaves it: indexes of closed segments are removed, which are
 * rebuilt in memory when they are needed. That is room for the few writes that come before retention, those of a controller on the same disk included.
 */
import type { World } from "../../../platform/world/world.js";
import { parseSegmentName } from "../files/file-names.js";
import { logFolders } from "./unrecovered.js";

const BLOCK_BYTES = 4096;

export async function removeSpareIndexes({ disk, logger }: World, path: string, wantedBytes: number): Promise<void> {
  let bytes = 0;
  for (const name of await logFolders(disk, path)) {
    if (bytes >= wantedBytes) break;
    const entries = await disk.list(`${path}/${name}`);
    const files = entries.map((entry) => ({ ...entry, ...parseSegmentName(entry.name) }));
    const newest = files.findLast(({ suffix }) => suffix === "log")?.base ?? 0;
    for (const file of files) {
      const isIndex = file.suffix === "index" || file.suffix === "timeindex";
      if (!isIndex || (file.base ?? newest) >= newest || bytes >= wantedBytes) continue;
      await disk.unlink(`${path}/${name}/${file.name}`);
      bytes += Math.ceil(file.bytes / BLOCK_BYTES) * BLOCK_BYTES;
    }
  }
  if (bytes > 0)
    logger.warn({ path, bytes }, "disk is full: removed indexes of old segments, which are rebuilt when read");
}
