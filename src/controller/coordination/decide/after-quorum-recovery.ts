/**
 * Logs may contain leader epochs and producer ids whose allocation `kontiki quorum recover` has discarded. A leader
 * would treat such an epoch as corruption, and would drop a new producer's batches as duplicates. Both counters
 * therefore skip far ahead, once per recovery.
 */
import { epoch, nodeId } from "../../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import type { MetadataRecord } from "../../metadata/records.js";

const EPOCH_LEAP = 100_000;
export const PRODUCER_ID_LEAP = 2n ** 40n;
const BATCH_PARTITIONS = 10_000;

/** @param recoveries how often the quorum was recovered. The last batch records that the skip is complete. */
export function* batchesAfterRecovery(image: ClusterImage, recoveries: number): Generator<readonly MetadataRecord[]> {
  const next = BigInt(recoveries) * PRODUCER_ID_LEAP;
  if (image.nextProducerId >= next) return;
  const records: MetadataRecord[] = [];
  let count = 0;
  for (const topic of image.topics()) {
    const rows = Array.from({ length: topic.partitionCount }, (_, index) => {
      const p = topic.existing(index);
      const epochs = { leaderEpoch: epoch(p.leaderEpoch + EPOCH_LEAP), partitionEpoch: p.partitionEpoch + 1 };
      return { ...p, ...epochs, directories: null, unclean: false };
    });
    records.push({ kind: "partitions-changed", topicId: topic.id, rows });
    count += rows.length;
    if (count < BATCH_PARTITIONS) continue;
    count = 0;
    yield records.splice(0);
  }
  // The bucket may have the only copy of later uploads. Unknown claims suspend deletion until `kontiki tier claim`.
  if (image.tiers.claims.length > 0) records.push({ kind: "tier-changed", change: { op: "claims", claims: [] } });
  yield [...records, { kind: "producer-ids", next, broker: nodeId(0) }];
}
