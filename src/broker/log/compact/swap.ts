/**
 * Replaces segments with their compacted version. After a crash at any step, recovery (recover/finish-swaps.ts) leaves
 * the log with either the old segments or the new one. The directory is synced between the steps:
 *
 * 1. Rename X.log.cleaned to X.log.swap. This is the commit point.
 * 2. Rename the new indexes to X.*.swap, and remove the old segments.
 * 3. Rename X.log.swap to X.log.
 * 4. Rename X.*.swap to X.*.
 *
 * Unless disk space is low, the old files are kept for `file.delete.delay.ms` for reads in progress. Apache Kafka uses
 * the same names in the same order.
 */
import { INDEX_KINDS, segmentName, SWAP_END } from "../files/file-names.js";
import { Segment } from "../segment.js";
import type { CleanedSegment } from "./cleaned-segment.js";
import type { CompactionParts } from "./types.js";

/**
 * Must run in the log's serial queue. A rename may need disk space: on a full disk, the first rename throws DiskFault
 * "full", and later renames wait for space.
 *
 * @param old consecutive segments of the log
 * @returns the new segment
 */
export async function swapIn(
  { services, state, files, taskQueue }: CompactionParts,
  old: readonly Segment[],
  cleaned: CleanedSegment,
): Promise<Segment> {
  const { disk, reclaimer } = services;
  const { base } = cleaned;
  const unique = state.beginSwap();
  const path = (kind: string, suffix = "") => files.path(`${segmentName(base, kind)}${suffix}`);
  // A segment without timestamps ages from its file's modification time after a restart.
  if (cleaned.segment.max == null) await disk.setModified?.(path("log", ".cleaned"), lastAppendOf(old));
  await disk.rename(path("log", ".cleaned"), path("log", ".swap"));
  await disk.syncDirectory(files.directory);

  // Update the in-memory state without an await, so that the change is atomic.
  const fresh = segmentOf(services.files.existing(path("log", ".swap"), cleaned.segment.bytes), old, cleaned);
  state.swap(old, fresh);
  for (const segment of old) services.indexes.forget(segment);

  // Unlike the other indexes, the transaction index is read from its file during the renames.
  const txnFile = services.files.existing(path("txnindex", ".cleaned"), fresh.aborted?.savedBytes ?? 0);
  if (fresh.aborted !== null) fresh.aborted.renamedFile = txnFile;
  state.trackFile(txnFile);
  const renameIndex = (kind: string, from: string, to: string) =>
    taskQueue.retryWhileFull(() =>
      kind === "txnindex" ? txnFile.moveTo(path(kind, to), disk) : disk.rename(path(kind, from), path(kind, to)),
    );

  for (const kind of cleaned.indexKinds) await renameIndex(kind, ".cleaned", ".swap");
  for (const segment of [...old].reverse()) {
    const aside = files.path(`${segmentName(segment.base, "log")}.${unique}.deleted`);
    await taskQueue.retryWhileFull(() => segment.file.moveAside(aside, disk));
    for (const kind of INDEX_KINDS) await disk.unlink(files.path(segmentName(segment.base, kind)));
  }
  await disk.syncDirectory(files.directory);
  await taskQueue.retryWhileFull(() => fresh.file.moveTo(path("log"), disk));
  await disk.syncDirectory(files.directory);
  await disk.unlink(path(SWAP_END, ".cleaned"));
  for (const kind of cleaned.indexKinds) await renameIndex(kind, ".swap", "");
  if (fresh.aborted !== null) fresh.aborted.renamedFile = null;
  txnFile.retire();
  state.untrackFile(txnFile);
  state.finishSwap(old);
  for (const index of [fresh.offsets, fresh.times]) index.markSaved(services.indexes.cache);

  const remove = async (mayPause: boolean) => {
    for (const { file } of old) {
      if (mayPause) await reclaimer.ready();
      file.retire();
      state.untrackFile(file);
      // An abandoned log's directory may already belong to another log.
      if (!state.abandoned) await reclaimer.remove(file.path);
    }
  };
  if (services.diskSpace.level === "ample") services.removeLater(() => remove(true), state.settings.fileDeleteDelayMs);
  else await remove(false); // the next compacted segment needs the disk space
  return fresh;
}

const lastAppendOf = (old: readonly Segment[]): number =>
  old.reduce((latest, one) => Math.max(latest, one.lastAppendMs), -1);

function segmentOf(file: Segment["file"], old: readonly Segment[], { segment, base }: CleanedSegment): Segment {
  const next = old.at(-1)?.next ?? segment.next;
  const fresh = new Segment(base, file, { next, bytes: segment.bytes });
  fresh.setIndexes(segment, segment.max ?? null); // kept in memory until the index files have their final names
  fresh.firstTimestampMs = segment.firstTimestampMs;
  fresh.lastAppendMs = lastAppendOf(old);
  fresh.aborted = segment.aborted;
  fresh.sealed = true;
  fresh.mayEndEarly = segment.next < next;
  fresh.isEndChecked = true;
  fresh.lacksAborted = segment.lacksAborted;
  return fresh;
}
