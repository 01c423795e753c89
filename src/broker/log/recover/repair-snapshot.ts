/** Restores the producer snapshot of a tiered log's segment, while the batches before that segment are still local. */
import { syncFile } from "../files/small-files.js";
import { type DerivedFiles, snapshotFiles } from "../files/snapshot-and-checkpoint-files.js";
import type { LogState } from "../log-state.js";
import { segmentOf } from "../read/find-batch.js";
import { loadSnapshot, rebuildProducers } from "./rebuild-producers-and-transactions.js";

/**
 * A power loss during a roll can leave a segment without its snapshot, and recovery does not write it again.
 * @param offset any offset in the segment
 * @throws DiskFault "full"
 */
export async function repairSnapshot(state: LogState, files: DerivedFiles, offset: number): Promise<void> {
  const { services, segments, settings } = state;
  const { directory, snapshots } = files;
  const index = segmentOf(segments, offset);
  const upTo = segments[index]?.base;
  if (upTo === undefined || segments[index - 1]?.indexed !== true || state.corruptRanges.length > 0) return;
  const nowMs = services.world.clock.wallMs();
  if ((await loadSnapshot(services, directory, [upTo], nowMs)) !== null) return;
  const { producerExpirationMs } = settings;
  const at = { directory, snapshots, segments: segments.slice(0, index), producerExpirationMs, upTo, nowMs };
  const producers = await rebuildProducers(services, at);
  const written = snapshotFiles(upTo, producers);
  producers.release();
  await files.removeSnapshots((one) => one === upTo); // it may be a hard link
  files.writeSnapshot(upTo, written, segments);
  for (const { name } of written) await syncFile(services.disk, files.path(name));
  await services.disk.syncDirectory(directory);
}
