/**
 * Which files are a log's segments, as Kafka's next start would settle it. A compaction writes `X.log.cleaned`, renames
 * it to `X.log.swap`, renames the old segments to `.deleted`, and gives the new one its name.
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

export function filesOf(folder: string, entries: readonly DiskEntry[], suffix: string): readonly SegmentFile[] {
  return entries.flatMap(({ name, bytes, modifiedMs }) => {
    const parsed = parseSegmentName(name);
    return parsed?.suffix === suffix ? [{ base: parsed.base, path: `${folder}/${name}`, bytes, modifiedMs }] : [];
  });
}

/** Oldest first. A damaged swap file is among them, where the reading of the log finds it. */
export async function segmentFiles(
  reading: Reading,
  folder: string,
  entries: readonly DiskEntry[],
): Promise<readonly (SegmentFile & { readonly isSwap?: true })[]> {
  let segments: readonly (SegmentFile & { readonly isSwap?: true })[] = filesOf(folder, entries, "log");
  // A segment that is split gets its swap files from the last to the first: they count only when all are there.
  const unfinished = filesOf(folder, entries, "log.cleaned")[0]?.base ?? Infinity;
  for (const swap of filesOf(folder, entries, "log.swap").filter(({ base }) => base < unfinished)) {
    let last = swap.base;
    await readBatches(reading, swap, {
      checksums: true,
      visit({ lastOffset }) {
        last = lastOffset;
        return true;
      },
    });
    segments = [...segments.filter(({ base }) => base < swap.base || base > last), { ...swap, isSwap: true }];
  }
  return segments.toSorted((a, b) => a.base - b.base);
}
