/**
 * Builds the segment that follows Kafka's last one if transaction markers are missing: see
 * plan/missing-transaction-markers.ts.
 */
import { snapshotFiles, type DerivedFile } from "../../../broker/log/files/derived-files.js";
import { EPOCH_CHECKPOINT, segmentName } from "../../../broker/log/files/file-names.js";
import type { PooledFile } from "../../../broker/log/files/file-pool.js";
import { LeaderEpochCache } from "../../../broker/log/leader-epoch-cache.js";
import { decodeSnapshot, restoreBatches } from "../../../broker/log/producers/producer-snapshot.js";
import { ProducerStateManager } from "../../../broker/log/producers/producer-state-manager.js";
import type { AbortedTransaction } from "../../../broker/log/producers/aborted-transaction-index-format.js";
import { assert } from "../../../platform/base/assert.js";
import { readBatchHeader, stampBase } from "../../../protocol/records/batch.js";
import { buildMarker } from "../../../protocol/records/control-records.js";
import type { PlannedMarker } from "../types.js";
import { UNKNOWN_MS } from "./producer-replay.js";
import { indexFiles, SegmentIndexer } from "./segment-indexer.js";
import type { FoundLog } from "./scan-log.js";

/** The log's derived files, and the files of the markers' segment. Every replica builds the same batches. */
export function withMarkerSegment(
  { files, inventory: { end } }: FoundLog,
  markers: readonly PlannedMarker[],
  unopened: PooledFile,
): readonly DerivedFile[] {
  if (markers.length === 0) return files;
  const read = (name: string) => files.find((file) => file.name === name)?.bytes ?? new Uint8Array(0);
  const epochs = LeaderEpochCache.decode(read(EPOCH_CHECKPOINT));
  const producers = decodeSnapshot(read(segmentName(end, "snapshot")), UNKNOWN_MS) ?? new ProducerStateManager();
  restoreBatches(producers, read(segmentName(end, "producers")));
  assert(epochs !== null, "the scan encodes a valid leader epoch checkpoint");

  const indexer = new SegmentIndexer(end, unopened);
  const aborted: AbortedTransaction[] = [];
  const batches = markers.map((marker, i) => {
    const batch = buildMarker(marker, marker.timestampMs);
    stampBase(batch, 0, { offset: end + i, epoch: marker.leaderEpoch });
    const header = readBatchHeader(batch);
    indexer.add(header);
    epochs.assign(marker.leaderEpoch, end + i);
    const ended = producers.apply(header, marker, UNKNOWN_MS);
    if (ended !== null) aborted.push(ended);
    return batch;
  });
  return [
    ...files.filter(({ name }) => name !== EPOCH_CHECKPOINT),
    { name: EPOCH_CHECKPOINT, bytes: epochs.encode() },
    { name: segmentName(end, "log"), bytes: Buffer.concat(batches) },
    ...indexFiles(end, indexer.finish(), aborted),
    ...snapshotFiles(end + markers.length, producers),
  ];
}
