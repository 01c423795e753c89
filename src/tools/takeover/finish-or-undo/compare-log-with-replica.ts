/**
 * Compares one of Kafka's logs with the node's replica of it, by offsets and leader epochs. The node may be running.
 */
import { COMPACTED, EPOCH_CHECKPOINT } from "../../../broker/log/files/file-names.js";
import { LeaderEpochCache } from "../../../broker/log/leader-epoch-cache.js";
import { DiskFault } from "../../../platform/world/disk.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import { listLog } from "../logs/kafka-directory.js";
import { readBatches, type Reading } from "../logs/read-batches.js";
import { filesOf } from "../logs/segment-files.js";
import { readText } from "../state-file.js";
import type { LogInventory } from "../types.js";

/** Retention or compaction may remove a segment between the listing and the read. */
const ATTEMPTS = 3;

export interface Comparison {
  /** The replica's first offset. Retention or DeleteRecords has removed the earlier records. */
  readonly start: number;
  /** The number of Kafka's offsets from `start` onward that the replica lacks, or has reused for other records. */
  readonly missing: number;
}

/** @param kafka only its offsets from `start` to `end` are compared */
export async function compareLog(reading: Reading, kafka: LogInventory, directory: string): Promise<Comparison> {
  for (let attempt = 1; ; attempt++) {
    try {
      const comparison = await compareOnce(reading, kafka, directory);
      if (comparison.missing === 0 || attempt === ATTEMPTS) return comparison;
    } catch (error) {
      if (!(error instanceof DiskFault && error.code === "missing") || attempt === ATTEMPTS) throw error;
    }
  }
}

async function compareOnce(reading: Reading, kafka: LogInventory, directory: string): Promise<Comparison> {
  const { disk } = reading;
  const files = filesOf(directory, await listLog(disk, directory), "log");
  const start = Math.max(kafka.start, files[0]?.base ?? 0);
  const compactedTo = Number(await readText(disk, `${directory}/${COMPACTED}`)) || 0;
  const epochs = LeaderEpochCache.decode((await disk.readFile(`${directory}/${EPOCH_CHECKPOINT}`)) ?? Buffer.of());
  let reusedFrom = epochs?.entries.find(({ epoch }) => epoch > kafka.highestEpoch)?.start ?? Infinity;

  let [position, missing] = [start, 0];
  const advance = (base: number, next: number) => {
    missing += offsetsOf(kafka, Math.max(position, compactedTo), Math.min(base, reusedFrom));
    position = Math.max(position, next);
  };
  const visit = ({ baseOffset, lastOffset, leaderEpoch }: BatchHeader) => {
    if (leaderEpoch > kafka.highestEpoch) reusedFrom = Math.min(reusedFrom, baseOffset);
    advance(baseOffset, lastOffset + 1);
    return position < Math.min(kafka.end, reusedFrom);
  };
  const originals = new Map(kafka.segments.map((segment) => [segment.base, segment]));
  for (const file of files) {
    advance(file.base, file.base);
    if (position >= Math.min(kafka.end, reusedFrom)) break;
    const original = originals.get(file.base);
    // A link or copy from the takeover keeps its size and time, and need not be read.
    if (original?.next !== undefined && original.bytes === file.bytes && original.modifiedMs === file.modifiedMs)
      advance(file.base, original.next);
    else await readBatches(reading, file, { checksums: false, visit });
  }
  return { start, missing: missing + offsetsOf(kafka, Math.max(start, Math.min(position, reusedFrom)), kafka.end) };
}

/**
 * A broker that was excluded from the takeover may have been a leader in Kafka since, with a leader epoch that the new
 * cluster also used. Only the batches reveal that, and the last batch differs if any does.
 */
export async function hasOtherBatch(reading: Reading, kafkas: string, ours: string, offset: number): Promise<boolean> {
  if (offset < Number(await readText(reading.disk, `${ours}/${COMPACTED}`))) return false;
  const checksums = new Set<number>();
  const visit = ({ lastOffset, crc }: BatchHeader) => {
    if (lastOffset >= offset) checksums.add(crc);
    return lastOffset < offset;
  };
  for (const directory of [kafkas, ours]) {
    const file = filesOf(directory, await listLog(reading.disk, directory), "log").findLast(
      ({ base }) => base <= offset,
    );
    if (file !== undefined) await readBatches(reading, file, { checksums: false, visit });
  }
  return checksums.size > 1;
}

function offsetsOf({ segments, end }: LogInventory, from: number, to: number): number {
  if (from >= to) return 0;
  return segments.reduce(
    (sum, { base, next = end }) => sum + Math.max(0, Math.min(next, end, to) - Math.max(base, from)),
    0,
  );
}
