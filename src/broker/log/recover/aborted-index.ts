/** Recovery of the index of aborted transactions (`.txnindex`). */
import { segmentName } from "../files/file-names.js";
import { writeAborted } from "../files/derived-files.js";
import { abortedChecksum, decodeAborted, type AbortedTransaction } from "../producers/transactions.js";
import type { Segment } from "../segment.js";
import type { LogFolder } from "./log-folder.js";

/**
 * The offset up to which the files can be trusted after a power failure. Files of segments below the recovery point were synced before it was recorded. In the segment that
 * holds it, the newest entries may be torn, so its batches have to be read.
 */
export function trustedIndex({ files }: LogFolder, segments: readonly Segment[], recoveryPoint: number): number {
  const base = segments.findLast((segment) => segment.base <= recoveryPoint)?.base;
  return base === undefined || (files.get(segmentName(base, "txnindex")) ?? 0) === 0 ? recoveryPoint : base;
}

/** First offset of the oldest segment whose file has a wrong checksum; Infinity without one. From there on the batches have to be read. */
export function damagedIndex(folder: LogFolder, segments: readonly Segment[]): number {
  for (const { base } of segments) {
    const checksum = folder.read(segmentName(base, "txnsum"));
    const entries = folder.read(segmentName(base, "txnindex")) ?? new Uint8Array(0);
    if (checksum !== null && !abortedChecksum(entries).equals(checksum)) return base;
  }
  return Infinity;
}

/** Aborted transactions that ended below `below`; the scan finds the others. */
export function loadAborted(folder: LogFolder, segments: readonly Segment[], below: number): AbortedTransaction[] {
  return segments.flatMap(({ base }) => {
    const bytes = base >= below ? null : folder.read(segmentName(base, "txnindex"));
    return bytes === null ? [] : decodeAborted(bytes).filter(({ lastOffset }) => lastOffset < below);
  });
}

/** Durable when it resolves: below a checkpoint, recovery does not read the batches again. */
export async function saveRecovered(
  { disk, path, files }: LogFolder,
  { base, next }: Segment,
  aborted: readonly AbortedTransaction[],
): Promise<void> {
  const own = aborted.filter(({ lastOffset }) => lastOffset >= base && lastOffset < next);
  if (own.length > 0 || files.has(segmentName(base, "txnindex"))) await writeAborted(disk, path, base, own);
}
