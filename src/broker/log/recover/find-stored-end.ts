/** Reads where a log ends without opening or changing it. */
import type { BufferPool } from "../../../platform/base/buffer-pool.js";
import type { Disk } from "../../../platform/world/disk.js";
import { parseSegmentName, segmentName } from "../files/file-names.js";
import { findIntactBatch, scanBatches } from "./batch-scan.js";

export interface StoredEnd {
  /** The offset after the last complete batch, even if corrupt bytes precede that batch. */
  readonly end: number;
  /** Null if the last segment has no batch. */
  readonly lastEpoch: number | null;
}

/** @param directory a partition directory @throws DiskFault */
export async function findStoredEnd(disk: Disk, buffers: BufferPool, directory: string): Promise<StoredEnd> {
  let last = { base: -1, bytes: 0 };
  for (const { name, bytes } of await disk.list(directory)) {
    const segment = parseSegmentName(name);
    if (segment?.suffix === "log" && segment.base > last.base) last = { base: segment.base, bytes };
  }
  let found: StoredEnd = { end: Math.max(last.base, 0), lastEpoch: null };
  if (last.bytes === 0) return found;
  const file = disk.open(`${directory}/${segmentName(last.base, "log")}`, { readOnly: true });
  try {
    for (let from: number | undefined = 0; from !== undefined;) {
      const range = { from, to: last.bytes, minOffset: found.end, checksums: false };
      const { position, reason } = await scanBatches(file, buffers, range, ({ lastOffset, leaderEpoch }) => {
        found = { end: lastOffset + 1, lastEpoch: Math.max(leaderEpoch, found.lastEpoch ?? leaderEpoch) };
        return true;
      });
      if (reason === "end") break;
      const rest = { from: position + 1, to: last.bytes, minOffset: found.end };
      from = (await findIntactBatch(file, buffers, rest))?.position;
    }
    return found;
  } finally {
    file.close();
  }
}
