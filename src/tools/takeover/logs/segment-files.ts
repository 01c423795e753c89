/**
 * Determines a log's segment files, as Kafka's next startup would. Compaction writes `X.log.cleaned`, renames it to
 * `X.log.swap`, renames the old segments to `.deleted`, and finally renames the new segment to `X.log`.
 */
import { parseSegmentName } from "../../../broker/log/files/file-names.js";
import type { DiskEntry } from "../../../platform/world/disk.js";
import { readBatches, type Reading } from "./read-batches.js";

export interface SegmentFile {
  readonly base: number;
  readonly path: string;
  readonly bytes: number;
  readonly modifiedMs: number;
}

export function filesOf(directory: string, entries: readonly DiskEntry[], suffix: string): readonly SegmentFile[] {
  return entries.flatMap(({ name, bytes, modifiedMs }) => {
    const parsed = parseSegmentName(name);
    return parsed?.suffix === suffix ? [{ base: parsed.base, path: `${directory}/${name}`, bytes, modifiedMs }] : [];
  });
}

/** Returns the segments oldest first. A corrupt swap file is included, and is detected when the log is read. */
export async function segmentFiles(
  reading: Reading,
  directory: string,
  entries: readonly DiskEntry[],
): Promise<readonly (SegmentFile & { readonly isSwap?: true })[]> {
  let segments: readonly (SegmentFile & { readonly isSwap?: true })[] = filesOf(directory, entries, "log");
  const active = segments.reduce((max, { base }) => Math.max(max, base), -1);
  // A segment split creates its swap files from last to first. They are valid only once all of them exist.
  const unfinished = filesOf(directory, entries, "log.cleaned")[0]?.base ?? Infinity;
  for (const swap of filesOf(directory, entries, "log.swap").filter(({ base }) => base < unfinished)) {
    let last = swap.base;
    await readBatches(reading, swap, {
      checksums: true,
      visit({ lastOffset }) {
        last = lastOffset;
        return true;
      },
    });
    // No checksum covers a base offset. Compaction never replaces the active segment, so such a swap file is corrupt:
    // keep the later segments, and reading the log reports the overlap.
    if (active > swap.base && last >= active) last = swap.base;
    segments = [...segments.filter(({ base }) => base < swap.base || base > last), { ...swap, isSwap: true }];
  }
  return segments.toSorted((a, b) => a.base - b.base);
}
