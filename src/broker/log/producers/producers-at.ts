/**
 * The producer state of an open log at an earlier offset, which replaces the batches below that offset for a replica
 * that will not have them. It needs no disk space, and does not fail because of a corrupt or missing file.
 */
import { DiskFault } from "../../../platform/world/disk.js";
import type { DerivedFiles } from "../files/derived-files.js";
import type { LogState } from "../log-state.js";
import { scanStart, segmentOf } from "../read/find-batch.js";
import { scanSegment, type Visit } from "../recover/batch-scan.js";
import { scanIntact } from "../recover/find-first-corrupt-batch.js";
import { loadSnapshot } from "../recover/rebuild-producers-and-transactions.js";
import { LogError } from "../types.js";
import { readMarker } from "./aborted-transaction-index-format.js";
import { ProducerStateManager } from "./producer-state-manager.js";

/** Whether recovery has seen every batch below `at`. If it skipped the log's first offset, a snapshot may be lost. */
export function hasProducersAt({ corruption: { unreplayedFrom }, segments }: LogState, at: number): boolean {
  return unreplayedFrom === null || (at <= unreplayedFrom && unreplayedFrom > (segments[0]?.base ?? 0));
}

/**
 * The state after all batches that end below `at`, which may lie within a batch. The result is not counted in the
 * broker's memory, and needs no `release`.
 * @throws LogError "closed"
 */
export async function producersAt(log: LogState, files: DerivedFiles, at: number): Promise<ProducerStateManager> {
  return (await replay(log, files, at).catch(nullIfUnreadable)) ?? rewindProducers(log, at);
}

/**
 * The state at `at` from the files alone, for a log whose state in memory is incomplete. Such a log writes no
 * snapshots, so those that it has are complete.
 * @returns null if the files lack it
 */
export async function savedProducersAt(
  log: LogState,
  files: DerivedFiles,
  at: number,
): Promise<ProducerStateManager | null> {
  const { services } = log;
  for (const later of files.snapshots.filter((one) => one >= at && one <= log.end)) {
    const found = await loadSnapshot(services, files.directory, [later], services.world.clock.wallMs());
    if (found !== null) return later === at ? found.producers : rewind(log, found.producers, at, true);
  }
  return at < (log.segments[0]?.base ?? 0) ? null : replay(log, files, at).catch(nullIfUnreadable);
}

function nullIfUnreadable(error: unknown): null {
  if (error instanceof DiskFault || error instanceof LogError) return null;
  throw error;
}

/**
 * Derives the state at `at` from the current one, without reading the disk. It lacks a producer that has since written
 * five batches or raised its epoch, but the batches from `at` on restore that producer.
 * @throws LogError "closed"
 */
export async function rewindProducers(log: LogState, at: number): Promise<ProducerStateManager> {
  log.checkOpen();
  // A transaction may have ended in a batch that recovery skipped. If it has not, its next batch opens it again.
  return await rewind(log, log.producers, at, at <= (log.corruption.unreplayedFrom ?? Infinity));
}

/** Like `rewindProducers`, for any later state. @param keepsOpen whether its open transactions are reliable */
export async function rewind(
  log: LogState,
  later: ProducerStateManager,
  at: number,
  keepsOpen: boolean,
): Promise<ProducerStateManager> {
  const rewound = new ProducerStateManager();
  rewound.expiredBelow = Math.min(at, later.expiredBelow);
  await log.services.world.slices.forEach("loading producers", later.entries(), ([id, now]) => {
    const batches = now.batches.filter(({ lastOffset }) => lastOffset < at);
    const openSince = keepsOpen && now.openSince !== null && now.openSince < at ? now.openSince : null;
    const hasOnlyMarker = now.batches.length === 0;
    if (batches.length > 0 || openSince !== null || hasOnlyMarker) rewound.restore(id, { ...now, batches, openSince });
  });
  return rewound;
}

/**
 * Prepares a state of this log for another broker. Times of last use are removed, because the other clock may be ahead
 * of this one. Expiry then starts again, so the producers that have since expired are left out.
 */
export async function forAnotherClock(log: LogState, state: ProducerStateManager): Promise<ProducerStateManager> {
  const copy = new ProducerStateManager();
  const mayBeLive = (id: bigint) => log.producers.has(id) || log.corruption.unreplayedFrom !== null;
  copy.expiredBelow = state.expiredBelow;
  for (const ended of state.transactions.ended) copy.transactions.restoreEnded(ended);
  await log.services.world.slices.forEach("loading producers", state.entries(), ([id, producer]) => {
    if (producer.openSince !== null || mayBeLive(id)) copy.restore(id, { ...producer, usedMs: 0 });
  });
  log.checkOpen();
  return copy;
}

/** @returns null if there is no snapshot to begin with, a batch is corrupt, or the segments have changed meanwhile */
async function replay(log: LogState, files: DerivedFiles, at: number): Promise<ProducerStateManager | null> {
  const { services, layout } = log;
  const segments = [...log.segments];
  const first = segments[0]?.base ?? 0;
  const nowMs = services.world.clock.wallMs();
  const usable = files.snapshots.filter((one) => one >= first && one <= at);
  const snapshot = await loadSnapshot(services, files.directory, usable, nowMs);
  if (snapshot === null && first > 0) return null;
  const { offset: from, producers } = snapshot ?? { offset: 0, producers: new ProducerStateManager() };
  if (from < at && at > log.writtenEnd) return null;
  const visit: Visit = (header, _position, bytes, begin) => {
    if (header.lastOffset >= at) return false;
    // Skipping the producers that have expired since bounds the result. The end of a transaction needs its beginning.
    const isNeeded = header.transactional || [log.producers, producers].some((all) => all.has(header.producerId));
    if (header.lastOffset >= from && isNeeded)
      producers.apply(header, header.control ? readMarker(bytes, begin, header.bytes) : null, nowMs);
    return true;
  };
  for (const segment of from < at ? segments.slice(segmentOf(segments, from), segmentOf(segments, at - 1) + 1) : []) {
    const begin = await services.searches.later(scanStart(log, segment, from));
    const stop = await scanIntact(log, segment, begin, ({ lastOffset }) => lastOffset < at);
    if (stop.isCorrupt && stop.base < at) return null;
    await scanSegment(segment, services.buffers, visit, begin.position);
  }
  log.checkOpen();
  producers.transactions.unstableFrom(at); // discards the completed transactions
  return from === at || log.layout === layout ? producers : null;
}
