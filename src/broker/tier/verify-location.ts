/** Detects a mistyped or changed `remote.log.storage.url` before new partitions are uploaded to it. */
import { hasRecords, type TierTable } from "../../controller/metadata/tier-table.js";
import { ObjectStoreError } from "../../platform/world/object-store.js";
import type { Bucket } from "./bucket.js";

const SAMPLED_TOPICS = 16;

/** Passes if any sampled partition with uploaded records has more than manifests here. @throws ObjectStoreError */
export async function verifyLocation(bucket: Bucket, { topics }: TierTable): Promise<void> {
  const absent: string[] = [];
  for (const { prefix, rows } of topics.values()) {
    const [partition] = [...rows.entries()].find(([, row]) => hasRecords(row)) ?? [];
    if (partition === undefined) continue;
    // A manifest is no evidence: this broker may have written it here while the partition was empty.
    for await (const { key } of bucket.list(`${prefix}/${partition}/`)) if (!key.endsWith(".manifest")) return;
    if (absent.push(prefix) === SAMPLED_TOPICS) break;
  }
  if (absent.length === 0) return;
  throw new ObjectStoreError(
    "denied",
    "the bucket has none of this cluster's uploaded records: correct remote.log.storage.url and the endpoint, or copy the objects from the previous location",
  );
}
