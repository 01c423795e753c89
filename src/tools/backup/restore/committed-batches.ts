/**
 * Reads the committed batches of a backed-up log, up to a given time. A transaction is included if the backup has its
 * commit marker and the marker is not later than that time. All markers of a transaction have the same timestamp, so
 * all partitions reach the same decision.
 */
import { eachRecord } from "../../../protocol/records/record-reader.js";
import { batchBelow } from "../../copy/convert-fetched-batches.js";
import { type Batch, batchesIn, endingOf, isDated, loadChunk } from "../data-file.js";
import type { Chunk, StoredLog } from "../manifest.js";
import type { Store } from "../store/store.js";

export interface Cut {
  readonly log: StoredLog;
  /** The time to restore to, or Infinity for the backup's consistent point. */
  readonly untilMs: number;
  /** Where the restored log ends. */
  readonly end: number;
}

/**
 * Finds the restored log's end offset: before the first record or marker later than `untilMs`, but after the last
 * included transaction.
 */
export async function cutOf(store: Store, log: StoredLog, untilMs: number): Promise<Cut> {
  let end = log.end;
  for (const chunk of log.chunks.filter(({ newestMs }) => newestMs > untilMs)) {
    const later = firstLater(await loadChunk(store, log, chunk), log.start, untilMs);
    if (later === null) continue;
    end = later;
    break;
  }
  const last = log.chunks.findLast(({ firstCommitMs }) => firstCommitMs !== null && firstCommitMs <= untilMs);
  if (last !== undefined && last.end > end) {
    const counts = (one: Batch) => one.header.maxTimestamp <= untilMs && endingOf(one) === "commit";
    end = Math.max(end, ((await loadChunk(store, log, last)).findLast(counts)?.header.lastOffset ?? -1) + 1);
  }
  return { log, untilMs, end };
}

function firstLater(batches: readonly Batch[], start: number, untilMs: number): number | null {
  for (const { header, bytes } of batches) {
    if (!isDated(header) || header.maxTimestamp <= untilMs) continue;
    for (const { offset, timestamp } of eachRecord(bytes)) if (offset >= start && timestamp > untilMs) return offset;
  }
  return null;
}

export const chunksOf = ({ log, end }: Cut): readonly Chunk[] => log.chunks.filter(({ base }) => base < end);

/** The data files with records that the cluster still lacks. */
export const chunksToRead = (cut: Cut & { readonly from: number }): readonly Chunk[] =>
  chunksOf(cut).filter(({ end }) => end > cut.from);

/**
 * Yields the committed batches one file at a time, starting at offset `from`, and prefetches the next file. `open` is
 * the file's first batch at or after `from` whose transaction has no marker.
 */
export async function* committedBatches(store: Store, cut: Cut, from: number) {
  const { log, untilMs, end } = cut;
  const wanted = chunksToRead({ ...cut, from });
  const load = (chunk: Chunk | undefined) => {
    const loading = chunk === undefined ? Promise.resolve([]) : loadChunk(store, log, chunk);
    loading.catch(() => undefined); // the error is thrown when `loading` is awaited
    return loading;
  };
  let next = load(wanted[0]);
  for (const [i, chunk] of wanted.entries()) {
    const all = await next;
    next = load(wanted[i + 1]);
    const { kept, unended } = committedIn(all, log.chunks.slice(log.chunks.indexOf(chunk) + 1), untilMs);
    const batches = kept
      .filter(({ header }) => header.lastOffset >= from && header.baseOffset < end)
      .flatMap((one) => (one.header.lastOffset < end ? one : batchesIn(batchBelow(end, one.bytes, one.header))));
    yield { chunk, batches, open: unended.find(({ header }) => header.lastOffset >= from)?.header };
  }
}

/** Iterates backwards, so that a transaction's marker is seen before its batches. */
function committedIn(batches: readonly Batch[], later: readonly Chunk[], untilMs: number) {
  /** Whether each producer's current transaction is included, or null if it is still open. */
  const counts = new Map<bigint, boolean | null>();
  const countsLater = (producerId: bigint) => {
    const id = String(producerId);
    const commitMs = later.find(({ firstMarkers }) => id in firstMarkers)?.firstMarkers[id];
    return commitMs === undefined ? null : commitMs !== null && commitMs <= untilMs;
  };
  const kept: Batch[] = [];
  const unended: Batch[] = [];
  for (const batch of batches.toReversed()) {
    const { producerId, control, transactional, recordCount, maxTimestamp } = batch.header;
    const ending = endingOf(batch);
    if (ending !== null) counts.set(producerId, ending === "commit" && maxTimestamp <= untilMs);
    if (control || recordCount === 0) continue;
    if (transactional && !counts.has(producerId)) counts.set(producerId, countsLater(producerId));
    if (!transactional || counts.get(producerId) === true) kept.push(batch);
    else if (counts.get(producerId) === null) unended.push(batch);
  }
  return { kept: kept.reverse(), unended: unended.reverse() };
}

/** Whether compaction may have removed a record below `cut.end` in favor of a newer record beyond it. */
export const mayLackKeys = (cut: Cut): boolean =>
  cut.end < cut.log.end &&
  cut.log.chunks.some(({ base, gapsSeenMs }, i) => {
    const from = cut.log.chunks[i - 1]?.end ?? Math.min(base, cut.log.start);
    return gapsSeenMs !== null && gapsSeenMs > cut.untilMs && from <= cut.end;
  });
