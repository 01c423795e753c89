/**
 * Restores in-memory state from files: the producers at an offset and the aborted transactions.
 */
import { segmentName } from "../files/file-names.js";
import { readProducers } from "../producers/producer-snapshot.js";
import { ProducerStateManager } from "../producers/producer-state-manager.js";
import { scanStart } from "../read/find-batch.js";
import { scanSegment, type Visit } from "./batch-scan.js";
import type { ScanPoint } from "./find-first-corrupt-batch.js";
import type { Segment } from "../segment.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import { readDerivedFile } from "../files/small-files.js";
import { readMarker } from "../producers/aborted-transaction-index-format.js";
import type { RecoveryDirectory } from "./recovery-directory.js";
import { AbortedIndex } from "../read/aborted-index.js";

/**
 * Loads the newest intact snapshot among `offsets`, or returns null. Snapshots written by Kafka are skipped in favor of
 * scanning the log: without a `.producers` file they have only each producer's last batch, so retries of the previous
 * four would be rejected.
 */
export async function loadSnapshot(
  { disk, world }: DirectoryServices,
  directory: string,
  offsets: readonly number[],
  nowMs: number,
): Promise<{ readonly offset: number; readonly producers: ProducerStateManager } | null> {
  const slice = world.slices.task("loading producers");
  for (const at of [...offsets].sort((a, b) => b - a)) {
    const bytes = readDerivedFile(disk, `${directory}/${segmentName(at, "snapshot")}`);
    const batches = readDerivedFile(disk, `${directory}/${segmentName(at, "producers")}`);
    if (bytes === null || batches === null) continue;
    const steps = readProducers(bytes, batches, nowMs);
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) if (slice.isOver()) await slice.next();
    if (step.value !== null) return { offset: at, producers: step.value };
  }
  return null;
}

export interface ProducersAt {
  readonly directory: string;
  readonly snapshots: readonly number[];
  readonly segments: readonly Segment[];
  readonly producerExpirationMs: number;
  readonly upTo: number;
  readonly nowMs: number;
  /** Replaces the default scan, which verifies nothing. `from` is the first offset that the snapshot lacks. */
  readonly scan?: (segment: Segment, begin: ScanPoint, visit: Visit, from: number) => Promise<void>;
  /** Supplies the state before the first segment if no snapshot is usable. The default is an empty state. */
  readonly withoutSnapshot?: () => Promise<ProducerStateManager> | null;
}

/** The producers at the offset `upTo`, from the newest snapshot below it and the batches since. */
export async function rebuildProducers(services: DirectoryServices, at: ProducersAt): Promise<ProducerStateManager> {
  const first = at.segments[0]?.base ?? 0;
  const usable = at.snapshots.filter((snapshot) => snapshot >= first && snapshot <= at.upTo);
  const { offset, producers } = (await loadSnapshot(services, at.directory, usable, at.nowMs)) ?? {
    offset: first,
    producers: (await at.withoutSnapshot?.()) ?? new ProducerStateManager(),
  };
  await producers.track(services.world);
  try {
    await replayProducers(services, at, offset, producers);
  } catch (error) {
    producers.release();
    throw error;
  }
  return producers;
}

/**
 * Replaces the result of a recovery scan if it may lack live producers, which a later snapshot can still have.
 * @param known.lacksBase the scan did not begin with the state of the deleted batches
 * @param known.isAhead the scan began with a snapshot of batches that the log has lost, whose retries would count as
 *   duplicates
 */
export async function completeProducers(
  services: DirectoryServices,
  at: ProducersAt,
  scanned: ProducerStateManager,
  { lacksBase, isAhead }: { readonly lacksBase: boolean; readonly isAhead: boolean },
): Promise<ProducerStateManager> {
  const isComplete = !isAhead && scanned.guessing !== "happened" && !(lacksBase && at.snapshots.length > 0);
  scanned.guessing = "forbidden";
  if (isComplete) return scanned;
  scanned.release();
  return rebuildProducers(services, at);
}

async function replayProducers(
  services: DirectoryServices,
  at: ProducersAt,
  offset: number,
  producers: ProducerStateManager,
) {
  for (const segment of at.segments) {
    if (segment.next <= offset || segment.written === 0) continue;
    const start = await services.searches.later(scanStart({ services }, segment, offset));
    if (at.nowMs - segment.lastAppendMs >= at.producerExpirationMs)
      producers.adoptExpiry(Math.max(producers.expiredBelow, Math.min(segment.next, at.upTo)));
    const visit: Visit = (header, _position, bytes, begin) => {
      if (header.baseOffset >= at.upTo) return false;
      if (header.lastOffset < offset || header.producerId < 0n) return true;
      producers.apply(header, header.control ? readMarker(bytes, begin, header.bytes) : null, at.nowMs, at);
      return true;
    };
    await (at.scan?.(segment, start, visit, offset) ?? scanSegment(segment, services.buffers, visit, start.position));
  }
}

// ---- recovery of the aborted transaction index (`.txnindex`)

/**
 * Returns the offset up to which transaction indexes can be trusted after a power failure. Indexes of segments below
 * the recovery point were synced before that point was recorded. The segment that contains the point may have torn
 * entries, so its batches must be scanned.
 */
export function trustedIndex(
  { files }: RecoveryDirectory,
  segments: readonly Segment[],
  recoveryPoint: number,
): number {
  const base = segments.findLast((segment) => segment.base <= recoveryPoint)?.base;
  return base === undefined || (files.get(segmentName(base, "txnindex")) ?? 0) === 0 ? recoveryPoint : base;
}

/**
 * Loads the segments' transaction indexes.
 * @returns the base offset of the oldest segment with a corrupt index, from which the log must be scanned, or Infinity
 */
export async function loadAborted(
  { indexes, searches, world }: DirectoryServices,
  directory: RecoveryDirectory,
  segments: readonly Segment[],
): Promise<number> {
  const slice = world.slices.task("log recovery");
  let corruptFrom = Infinity;
  for (const segment of segments) {
    if (slice.isOver()) await slice.next();
    const name = segmentName(segment.base, "txnindex");
    const bytes = directory.files.get(name);
    const checksum = directory.read(segmentName(segment.base, "txnsum"));
    if (bytes === undefined && checksum === null) continue;
    const index = (segment.aborted = await searches.later(
      AbortedIndex.load(indexes.cache, directory.file(name), bytes ?? 0),
    ));
    index.isDirty = index.savedBytes !== (bytes ?? 0) || (checksum !== null && !index.checksum.equals(checksum));
    if (index.isDirty) corruptFrom = Math.min(corruptFrom, segment.base);
  }
  return corruptFrom;
}
