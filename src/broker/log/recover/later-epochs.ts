/**
 * Verifies the first batch of a leader epoch that the checkpoint does not cover. The checksum excludes the epoch, and a
 * raised one would hide all later epochs, so that no replica's batches could repair the log after it.
 */
import type { BufferPool } from "../../../platform/base/buffer-pool.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import type { DiskFile } from "../../../platform/world/disk.js";
import { findIntactBatch, hasFittingEpoch } from "./batch-scan.js";

const COMPARED_BATCHES = 4;

/** The bytes [from, to) of a segment file. */
export interface FileRange {
  readonly file: DiskFile;
  readonly from: number;
  readonly to: number;
}

/**
 * Whether the next intact batch, or two of those after it, continue the earlier epochs but not this batch's. Corrupt
 * bytes and whole segments may lie in between.
 * @param later the rest of the log after this batch
 */
export async function isEpochRaised(
  buffers: BufferPool,
  { leaderEpoch, baseOffset }: BatchHeader,
  previousEpoch: number,
  later: readonly FileRange[],
): Promise<boolean> {
  let [compared, lower] = [0, 0];
  for (const { file, from: first, to } of later)
    for (let from = first; from < to;) {
      const found = await findIntactBatch(file, buffers, { from, to, minOffset: baseOffset });
      if (found === null) break;
      const epoch = found.header.leaderEpoch;
      if (epoch === leaderEpoch) return false;
      from = found.position + found.header.bytes;
      if (!(await hasFittingEpoch(file, found, to))) continue;
      if (epoch >= Math.max(0, previousEpoch) && epoch < leaderEpoch && (compared === 0 || ++lower === 2)) return true;
      if (++compared === COMPARED_BATCHES) return false;
    }
  return false;
}
