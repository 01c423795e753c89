/** Prepares a manifest from another history of the metadata for use by this cluster. */
import { hasRecords, type TierRow } from "../../../controller/metadata/tier-table.js";
import { decodeSnapshot, encodeBatches, encodeSnapshot } from "../../log/producers/producer-snapshot.js";
import { ProducerStateManager } from "../../log/producers/producer-state-manager.js";
import { encodeResumePoint, withoutProducers } from "../../log/resume-point.js";
import { type Manifest, newId } from "../object-formats.js";
import type { RemoteLog } from "../remote-log.js";
import { unlessLost } from "./search-bucket.js";

/**
 * This cluster may have given the stored producer ids to other producers, or reserved them for its brokers. Their
 * batches would be dropped as duplicates, or fenced. So only the open transactions are kept, which the leader ends,
 * without any sequence and with the lowest epochs.
 */
export async function restoredState(remote: RemoteLog, row: TierRow) {
  const stored =
    (await unlessLost(remote.resumePoint(row))) ??
    withoutProducers(row.end, row.lastEpoch < 0 ? [] : [{ epoch: row.lastEpoch, start: row.end - 1 }]);
  const producers = decodeSnapshot(stored.snapshot, remote.bucket.world.clock.wallMs());
  const open = new ProducerStateManager();
  for (const id of producers?.transactions.producerIds ?? []) {
    const producer = producers?.get(id);
    if (producer !== undefined) open.restore(id, { ...producer, epoch: 0, coordinatorEpoch: 0, batches: [] });
  }
  return { point: { ...stored, snapshot: encodeSnapshot(open), producers: encodeBatches(open) }, openCount: open.size };
}

/**
 * Writes a copy with the restored state, in a generation above both its own and `current`.
 * @param remote resolves the manifest's ids, and the copy takes its inherited prefixes. @throws ObjectStoreError
 */
export async function writeRestored(
  remote: RemoteLog,
  manifest: Manifest,
  { current, clusterId }: { readonly current: number; readonly clusterId: string },
): Promise<TierRow> {
  const { bucket, inherited } = remote;
  const generation = Math.max(manifest.row.generation, current) + 1;
  const id = newId(generation, bucket.world.random);
  const row = { ...manifest.row, generation, manifest: id, ...(inherited.length > 0 && { inherited }) };
  const state = hasRecords(row) ? newId(generation, bucket.world.random) : null;
  if (state !== null) {
    const { point } = await restoredState(remote, manifest.row);
    await bucket.put(...remote.encode(state, "state", encodeResumePoint(point)));
  }
  await bucket.put(...remote.encode(id, "manifest", { ...manifest, row, state, clusterId }));
  return (await remote.read(id, "manifest")).row;
}
