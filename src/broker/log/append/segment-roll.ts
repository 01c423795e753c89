/** When a log rolls its active segment, and the files that a roll writes. */
import type { BatchHeader } from "../../../protocol/records/batch.js";
import { segmentLimitBytes } from "../compact/compaction-disk-space.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import type { CheckpointedLog } from "../directory/checkpoints.js";
import type { DerivedFiles } from "../files/derived-files.js";
import { syncDerivedFile } from "../files/small-files.js";
import type { LogState } from "../log-state.js";
import type { QueuedRoll } from "./write-queue.js";

interface Parts {
  readonly services: DirectoryServices;
  readonly state: LogState;
  readonly files: DerivedFiles;
  readonly log: CheckpointedLog;
}

/**
 * Whether this batch has to begin a new segment. A bad sector may hide batches beyond the log end that recovery found.
 * If it became readable again, they would take the place of the batches appended after them.
 */
export function needsRoll({ active: segment, settings, services }: LogState, header: BatchHeader): boolean {
  return (
    segment.file.hasBadSector ||
    segment.bytes + header.bytes > segmentLimitBytes(settings, services.diskSpace) ||
    header.lastOffset - segment.base > 0x7fffffff ||
    !segment.indexHasCapacity(settings.segmentIndexBytes) ||
    (segment.firstTimestampMs >= 0 && header.maxTimestamp - segment.firstTimestampMs > settings.segmentMs)
  );
}

/** Writes the files of a roll. May be retried after a "full" error. @throws DiskFault */
export function writeRoll({ services, state, files }: Parts, roll: QueuedRoll): void {
  if (roll.files.length > 0) files.writeSnapshot(roll.segment.base, roll.files, state);
  files.markIfGapless(state);
  services.indexes.write(roll.sealed);
  services.files.create(roll.segment.file);
}

/** Syncs what `writeRoll` has written, so that the recovery point may pass the sealed segment. */
export async function finishRoll({ services, state, files, log }: Parts, roll: QueuedRoll): Promise<void> {
  const { sealed, segment } = roll;
  if (!state.segments.includes(sealed) || state.closed) return;
  await services.indexes.sync(sealed);
  for (const { name } of roll.files)
    if (files.hasSnapshot(segment.base)) await syncDerivedFile(services.disk, files.path(name));
  await services.disk.syncDirectory(files.directory);
  sealed.indexed = true;
  services.checkpoints.changed(log);
}
