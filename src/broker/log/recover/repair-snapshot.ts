/** Restores the producer snapshot of a segment, while the batches before that segment are still local. */
import { isFull } from "../../../platform/world/disk.js";
import { segmentName } from "../files/file-names.js";
import { readDerivedFile, syncDerivedFile, writeTail } from "../files/small-files.js";
import { type DerivedFiles, snapshotFiles } from "../files/derived-files.js";
import type { LogState } from "../log-state.js";
import { hasProducersAt, producersAt } from "../producers/producers-at.js";
import { segmentOf } from "../read/find-batch.js";
import { ownPointAt, saveResumePoint } from "../resume-point.js";
import { loadSnapshot } from "./rebuild-producers-and-transactions.js";

/**
 * A power loss during a roll can leave a segment without its snapshot, and recovery does not write it again.
 * @param offset any offset in the segment
 * @throws DiskFault "full"
 */
export async function repairSnapshot(state: LogState, files: DerivedFiles, offset: number): Promise<void> {
  const { services, segments } = state;
  const { directory } = files;
  const index = segmentOf(segments, offset);
  const upTo = segments[index]?.base;
  if (upTo === undefined || segments[index - 1]?.indexed !== true) return;
  // It would lack the skipped batches, and be trusted in place of another replica's state.
  const { mayBeRepaired, unreplayedFrom } = state.corruption;
  if (mayBeRepaired && upTo > (unreplayedFrom ?? Infinity)) return;
  const nowMs = services.world.clock.wallMs();
  if ((await loadSnapshot(services, directory, [upTo], nowMs)) !== null) return;
  const written = snapshotFiles(upTo, await producersAt(state, files, upTo));
  await files.removeSnapshots((one) => one === upTo); // it may be a hard link
  files.writeSnapshot(upTo, written, state);
}

/**
 * Replaces an unusable snapshot of the deleted batches, before a truncation discards the state that includes them.
 * @throws DiskFault "full"
 */
export async function restoreFirstSnapshot(state: LogState, files: DerivedFiles): Promise<void> {
  const { services, segments, producers } = state;
  const first = segments[0]?.base ?? 0;
  if (first === 0 || (producers.size === 0 && hasProducersAt(state, first))) return;
  if ((await loadSnapshot(services, files.directory, [first], services.world.clock.wallMs())) !== null) return;
  const point = await ownPointAt(state, files, first);
  if (point !== null) await saveResumePoint(state, files, point);
}

/**
 * Makes the snapshot durable before the earlier segments are deleted. After a crash during a roll, or a failed fsync,
 * it may exist only in the page cache, even in pages that count as clean. So the same bytes are written again.
 * @throws DiskFault "full"
 */
export async function persistSnapshot(state: LogState, files: DerivedFiles, offset: number): Promise<void> {
  await repairSnapshot(state, files, offset);
  const { services, segments } = state;
  const index = segmentOf(segments, offset);
  const segment = segments[index];
  if (segment === undefined || index === 0) return;
  const isRolling = segments[index - 1]?.indexed === false; // the roll has just written the files, and is syncing them
  for (const kind of ["producers", "snapshot"] as const) {
    const path = files.path(segmentName(segment.base, kind));
    const bytes = readDerivedFile(services.disk, path);
    if (bytes === null) return;
    try {
      if (!isRolling) writeTail(services.disk, path, 0, bytes);
    } catch (error) {
      if (!isFull(error)) throw error; // a copy-on-write file system needs space even to overwrite
    }
    await syncDerivedFile(services.disk, path);
  }
  await services.disk.syncDirectory(files.directory);
}
