/** Finds the producer epoch in which each open transaction began. Producer snapshots have only the latest epoch. */
import { groupBy } from "../../../platform/base/group-by.js";
import { parentDirectory } from "../../../platform/world/atomic-file.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import type { OpenTransaction } from "../types.js";
import { KafkaIndexes } from "./kafka-indexes.js";
import type { FoundSegment } from "./batch-scanner.js";
import { readBatches, type Reading } from "./read-batches.js";

export async function withFirstEpochs(
  reading: Reading,
  segments: readonly FoundSegment[],
  open: readonly Omit<OpenTransaction, "firstEpoch">[],
): Promise<readonly OpenTransaction[]> {
  const offsets = open.map(({ firstOffset }) => firstOffset).sort((a, b) => a - b);
  const epochs = new Map<number, number>();
  for (const [segment, wanted] of groupBy(offsets, (offset) => segments.findLast(({ base }) => base <= offset)))
    for (const { baseOffset, producerEpoch } of segment === undefined ? [] : await headersAt(reading, segment, wanted))
      epochs.set(baseOffset, producerEpoch);
  return open.map((transaction) => ({ ...transaction, firstEpoch: epochs.get(transaction.firstOffset) ?? null }));
}

/** @param offsets base offsets of batches, in ascending order */
async function headersAt(
  reading: Reading,
  { file, bytes }: FoundSegment,
  offsets: readonly number[],
): Promise<readonly BatchHeader[]> {
  const wanted = new Set(offsets);
  const headers: BatchHeader[] = [];
  const visit = (header: BatchHeader) => {
    if (wanted.delete(header.baseOffset)) headers.push(header);
    return wanted.size > 0;
  };
  const indexes = KafkaIndexes.open(reading.disk, parentDirectory(file.path), file.base);
  const hint = (await indexes?.positionBefore(offsets[0] ?? 0).finally(() => indexes.close())) ?? 0;
  if (hint > 0) await readBatches(reading, { path: file.path, bytes, sparseFrom: hint }, { checksums: false, visit });
  // The index has no checksum, and can be incomplete after a crash.
  if (wanted.size > 0) await readBatches(reading, { path: file.path, bytes }, { checksums: false, visit });
  return headers;
}
