/**
 * Completes an interrupted compaction swap. compact/swap.ts describes the sequence of renames, which matches Apache
 * Kafka's.
 *
 *   X.log.swap exists    remove the old segments, then give the new segment and its indexes their final names
 *   only X.index.swap    the segment already has its final name, so rename only the indexes
 *   only *.cleaned       nothing was replaced, so recovery deletes these files
 */
import type { DiskEntry } from "../../../platform/world/disk.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import { INDEX_KINDS, parseSegmentName, SEGMENT_KINDS, segmentName, SUSPECT, SWAP_END } from "../files/file-names.js";
import { writeMarkerFile } from "../files/small-files.js";
import { scanBatches } from "./batch-scan.js";
import { isPlaceholder, PLACEHOLDER_BYTES } from "./corrupt-range.js";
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
  for (const { base, bytes } of filesOf(entries, "log.swap")) {
    const end = await endOf(services, path(segmentName(base, "log.swap")), { base, bytes });
    if (end === null || !(await replacesWholeSegments(services, directory, { base, end }))) {
      // The swap file is corrupt, so fall back to the old segments that remain.
      await markGaps(services, directory, base);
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

/**
 * Checksums cover neither a file's length nor its base offsets, yet a swap file's end offset decides which segments are
 * removed. Compaction therefore records that offset. Version 0.4.0 and older did not, but an intact swap file is not
 * empty, does not end within a segment, and never replaces the active segment.
 */
async function replacesWholeSegments(
  services: DirectoryServices,
  directory: string,
  { base, end }: { readonly base: number; readonly end: number },
): Promise<boolean> {
  const recorded = await services.disk.readFile(`${directory}/${segmentName(base, SWAP_END)}.cleaned`);
  if (recorded !== null) return Buffer.from(recorded).toString() === String(end);
  const segments = filesOf(await services.disk.list(directory), "log");
  const following = segments.find((one) => one.base >= end);
  if (end === base || following === undefined) return false;
  const last = segments.findLast((one) => one.base >= base && one.base < end);
  if (following.base === end || last === undefined) return true;
  // Compaction may have left a gap before the following segment.
  return ((await endOf(services, `${directory}/${segmentName(last.base, "log")}`, last)) ?? Infinity) <= end;
}

/**
 * Creates an empty segment in each gap between segments, starting at offset `from`. Recovery would attribute a gap to
 * compaction, but treats an empty segment as a corrupt range, which a follower refetches. A corrupt swap file has no
 * reliable end offset, so any later gap may be a segment that the swap removed.
 */
async function markGaps(services: DirectoryServices, directory: string, from: number): Promise<void> {
  const { disk } = services;
  await writeMarkerFile(disk, directory, SUSPECT); // the full scan reports old segments that are corrupt themselves
  let end: number | null = from;
  for (const file of filesOf(await disk.list(directory), "log")) {
    if (file.base < from) continue;
    if (end !== null && end < file.base) await writeMarkerFile(disk, directory, segmentName(end, "log"));
    end = await endOf(services, `${directory}/${segmentName(file.base, "log")}`, file);
  }
}

/** The files with the given suffix, ordered by base offset. */
function filesOf(entries: readonly DiskEntry[], suffix: string) {
  return entries
    .flatMap(({ name, bytes }) => {
      const parsed = parseSegmentName(name);
      return parsed?.suffix === suffix ? [{ base: parsed.base, bytes }] : [];
    })
    .sort((a, b) => a.base - b.base);
}

/** A repair writes such a header, with a wrong checksum, for offsets that no replica has supplied. */
const isUnrepaired = (header: BatchHeader): boolean => isPlaceholder(header) && header.bytes === PLACEHOLDER_BYTES;

/** The end offset of a file, or null if it is corrupt. A swap file cannot be torn: it was synced before its rename. */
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
    // A repair may have copied a batch whose leader epoch is in doubt. Epochs do not affect the end offset.
    { from: 0, to: bytes, minOffset: base, checksums: true, isExempt: isUnrepaired, isEpochRight: () => true },
    (header) => {
      end = header.lastOffset + 1;
      return true;
    },
  );
  file.retire();
  return reason === "end" ? end : null;
}
