/**
 * Completes an interrupted compaction swap. compact/swap.ts describes the sequence of renames, which matches Apache
 * Kafka's.
 *
 *   X.log.swap exists    remove the old segments, then give the new segment and its indexes their final names
 *   only X.index.swap    the segment already has its final name, so rename only the indexes
 *   only *.cleaned       nothing was replaced, so recovery deletes these files
 */
import type { DiskEntry } from "../../../platform/world/disk.js";
import { INDEX_KINDS, parseSegmentName, SEGMENT_KINDS, segmentName } from "../files/file-names.js";
import { scanBatches } from "./batch-scan.js";
import type { DirectoryServices } from "../directory/directory-services.js";

export async function finishSwaps(
  services: DirectoryServices,
  directory: string,
  entries: readonly DiskEntry[],
): Promise<boolean> {
  if (!entries.some(({ name }) => name.endsWith(".swap"))) return false;
  const { disk } = services;
  const names = new Set(entries.map(({ name }) => name));
  const path = (name: string) => `${directory}/${name}`;
  const bases = entries.flatMap(({ name, bytes }) => {
    const parsed = parseSegmentName(name);
    return parsed?.suffix === "log.swap" ? [{ base: parsed.base, bytes }] : [];
  });
  for (const { base, bytes } of bases) {
    const end = await endOf(services, path(segmentName(base, "log.swap")), { base, bytes });
    if (end === null) {
      // The swap file is corrupt, so fall back to the old segments.
      await disk.rename(path(segmentName(base, "log.swap")), path(segmentName(base, "log.damaged")));
      for (const kind of INDEX_KINDS) await disk.unlink(path(segmentName(base, `${kind}.swap`)));
      continue;
    }
    for (const kind of INDEX_KINDS) {
      const cleaned = segmentName(base, `${kind}.cleaned`);
      if (names.has(cleaned)) await disk.rename(path(cleaned), path(segmentName(base, `${kind}.swap`)));
    }
    for (const name of [...names].sort().reverse()) {
      const old = parseSegmentName(name);
      if (old !== null && SEGMENT_KINDS.includes(old.suffix) && old.base >= base && old.base < end)
        await disk.unlink(path(name));
    }
    await disk.syncDirectory(directory); // an old segment that reappeared after a crash would overlap the new one
    await disk.rename(path(segmentName(base, "log.swap")), path(segmentName(base, "log")));
  }
  await disk.syncDirectory(directory);
  for (const { name } of await disk.list(directory))
    if (/^\d{20}\.\w+\.swap$/.test(name)) await disk.rename(path(name), path(name.slice(0, -".swap".length)));
  return true;
}

/** The end offset of a swap file, or null if it is corrupt. It cannot be torn, as it was synced before its rename. */
async function endOf(
  { files, buffers }: DirectoryServices,
  path: string,
  { base, bytes }: { readonly base: number; readonly bytes: number },
): Promise<number | null> {
  let end = base;
  const file = files.existing(path, bytes);
  const { reason } = await scanBatches(
    file,
    buffers,
    { from: 0, to: bytes, minOffset: base, checksums: true },
    (header) => {
      end = header.lastOffset + 1;
      return true;
    },
  );
  file.retire();
  return reason === "end" ? end : null;
}
