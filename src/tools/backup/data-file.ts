/** Summarizes the batches of a backup's data file (chunk) for the manifest, and reads the file back. */
import { isIntact, readBatchHeader, splitBatches, type BatchHeader } from "../../protocol/records/batch.js";
import { readControlRecord } from "../../protocol/records/control-records.js";
import { readRecords } from "../../protocol/records/record-reader.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";
import { type Chunk, chunkKey, CorruptBackupError, sha256 } from "./manifest.js";
import type { Store } from "./store/store.js";

export interface Batch {
  readonly header: BatchHeader;
  readonly bytes: Uint8Array;
}

/** Returns the complete batches, ignoring a partial batch at the end. */
export function batchesIn(bytes: Uint8Array): readonly Batch[] {
  return splitBatches(bytes).spans.map(({ position, bytes: size }) => ({
    header: readBatchHeader(bytes, position),
    bytes: bytes.subarray(position, position + size),
  }));
}

export const isSound = ({ bytes }: Batch): boolean => isIntact(bytes, 0, bytes.length);

/** Returns the type of a transaction marker, or null for any other batch. */
export function endingOf({ header, bytes }: Batch): "commit" | "abort" | null {
  if (!header.control || header.producerId < 0n) return null;
  const [record] = readRecords(bytes);
  const type = record === undefined ? null : readControlRecord(record).type;
  return type === "commit" || type === "abort" ? type : null;
}

/** Whether the batch's timestamp is when it became visible. Transactional records appear only with their marker. */
export const isDated = ({ control, transactional, recordCount }: BatchHeader): boolean =>
  recordCount > 0 && (control || !transactional);

/** @param batches the batches in `bytes`; must not be empty */
export function describeChunk(bytes: Uint8Array, batches: readonly Batch[], gapsSeenMs: number | null): Chunk {
  const firstMarkers = new Map<string, number | null>();
  let [records, largestBatchBytes, oldestMs, newestMs, firstCommitMs] = [0, 0, Infinity, -1, Infinity];
  for (const batch of batches) {
    const { control, recordCount, maxTimestamp, producerId } = batch.header;
    const ending = endingOf(batch);
    if (ending !== null && !firstMarkers.has(String(producerId)))
      firstMarkers.set(String(producerId), ending === "commit" ? maxTimestamp : null);
    if (ending === "commit") firstCommitMs = Math.min(firstCommitMs, maxTimestamp);
    if (isDated(batch.header)) newestMs = Math.max(newestMs, maxTimestamp);
    if (!control && recordCount > 0 && maxTimestamp >= 0) oldestMs = Math.min(oldestMs, maxTimestamp);
    if (!control) records += recordCount;
    largestBatchBytes = Math.max(largestBatchBytes, batch.bytes.length);
  }
  const last = (batches.at(-1) as Batch).header; // `batches` is not empty
  return {
    base: readBatchHeader(bytes).baseOffset,
    end: last.lastOffset + 1,
    bytes: bytes.length,
    sha256: sha256(bytes),
    records,
    largestBatchBytes,
    last: { base: last.baseOffset, epoch: last.leaderEpoch, crc: last.crc },
    oldestMs: oldestMs === Infinity ? null : oldestMs,
    newestMs,
    firstCommitMs: firstCommitMs === Infinity ? null : firstCommitMs,
    firstMarkers: Object.fromEntries(firstMarkers),
    gapsSeenMs,
  };
}

/** Verifies the checksum of the file and of each batch, and the order of the offsets. @throws CorruptBackupError */
export async function loadChunk(store: Store, of: TopicPartition, chunk: Chunk): Promise<readonly Batch[]> {
  const key = chunkKey(of, chunk);
  const corruptionError = (what: string) =>
    new CorruptBackupError(`${key} (offsets ${chunk.base} to ${chunk.end - 1}) ${what}`);
  const bytes = await store.get(key);
  if (bytes === null) throw corruptionError("is missing");
  if (bytes.length !== chunk.bytes) throw corruptionError(`has ${bytes.length} bytes, not ${chunk.bytes}`);
  if (sha256(bytes) !== chunk.sha256) throw corruptionError("has a wrong checksum");
  const batches = batchesIn(bytes);
  let next = chunk.base;
  for (const batch of batches) {
    if (!isSound(batch) || batch.header.baseOffset < next)
      throw corruptionError(`has a corrupt batch after offset ${next - 1}`);
    next = batch.header.lastOffset + 1;
  }
  if (next !== chunk.end) throw corruptionError(`ends at offset ${next - 1}`);
  return batches;
}
