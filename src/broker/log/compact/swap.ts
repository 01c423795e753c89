/**
 * Replaces segments by the compacted one. If a crash interrupts this, recovery finishes it (recover/finish-swaps.ts): whichever names are on the disk by then, the log has either
 * the old segments or the new one.
 *
 *   X.log.cleaned ─▶ X.log.swap ┃ old segments are removed, indexes become X.*.swap ┃ X.log.swap ─▶ X.log ┃ X.*.swap ─▶ X.*        ┃ folder is synced
 *                               └ from here on the new one counts
 *
 * The old files are kept for `file.delete.delay.ms`, for reads in progress, unless room is short. Apache Kafka uses the same names in the same order.
 */
import { INDEX_KINDS, segmentName } from "../files/file-names.js";
import { Segment } from "../segment.js";
import type { CleanedSegment } from "./cleaned-segment.js";
import type { CompactionParts } from "./types.js";

/**
 * Runs while nothing else changes the log's shape. A rename may need room: the first throws DiskFault "full", the others wait.
 *
 * @param old consecutive segments of the log
 */
export async function swapIn(
  { services, state, files, lane }: CompactionParts,
  old: readonly Segment[],
  cleaned: CleanedSegment,
): Promise<void> {
  const { disk, reclaimer } = services;
  const move = ({ file }: Segment, to: string) => lane.patiently(() => file.moveTo(to, disk));
  const { base } = cleaned;
  const unique = state.beginSwap();
  const path = (kind: string, suffix = "") => files.path(`${segmentName(base, kind)}${suffix}`);
  // A segment without timestamps ages from its file's modification time after a restart.
  if (cleaned.segment.max == null) await disk.setModified?.(path("log", ".cleaned"), lastAppendOf(old));
  await disk.rename(path("log", ".cleaned"), path("log", ".swap"));
  await disk.syncDirectory(files.folder);

  // In memory within one turn.
  const fresh = segmentOf(services.files.existing(path("log", ".swap"), cleaned.segment.bytes), old, cleaned);
  state.swap(old, fresh);
  for (const segment of old) services.indexes.forget(segment);

  // Unlike the other indexes, the transaction index is read from its file during the renames.
  const txnFile = services.files.existing(path("txnindex", ".cleaned"), fresh.aborted?.savedBytes ?? 0);
  if (fresh.aborted !== null) fresh.aborted.renamedFile = txnFile;
  state.trackFile(txnFile);
  const renameIndex = (kind: string, from: string, to: string) =>
    lane.patiently(() =>
      kind === "txnindex" ? txnFile.moveTo(path(kind, to), disk) : disk.rename(path(kind, from), path(kind, to)),
    );

  for (const kind of cleaned.indexKinds) await renameIndex(kind, ".cleaned", ".swap");
  for (const segment of [...old].reverse()) {
    await move(segment, files.path(`${segmentName(segment.base, "log")}.${unique}.deleted`));
    for (const kind of INDEX_KINDS) await disk.unlink(files.path(segmentName(segment.base, kind)));
  }
  await disk.syncDirectory(files.folder);
  await move(fresh, path("log"));
  await disk.syncDirectory(files.folder);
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
      if (!state.abandoned) await reclaimer.remove(file.path); // else the folder may belong to another log by now
    }
  };
  if (services.diskSpace.level === "ample") services.removeLater(() => remove(true), state.settings.fileDeleteDelayMs);
  else await remove(false); // the next new segment needs their room
}

const lastAppendOf = (old: readonly Segment[]): number =>
  old.reduce((latest, one) => Math.max(latest, one.lastAppendMs), -1);

function segmentOf(file: Segment["file"], old: readonly Segment[], { segment, base }: CleanedSegment): Segment {
  const next = old.at(-1)?.next ?? segment.next;
  const fresh = new Segment(base, file, { next, bytes: segment.bytes });
  fresh.setIndexes(segment, segment.max ?? null); // in memory until their files have the final names
  fresh.firstTimestampMs = segment.firstTimestampMs;
  fresh.lastAppendMs = lastAppendOf(old);
  fresh.aborted = segment.aborted;
  fresh.sealed = true;
  return fresh;
}
