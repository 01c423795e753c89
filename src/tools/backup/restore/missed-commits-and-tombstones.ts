/**
 * Detects changes that a restored log has missed below its end offset. A log is append-only, so either kind prevents an
 * incremental restore.
 *
 * - A commit: a transaction was open during the older backup, so its records were omitted, and it has since committed.
 * - A tombstone: compaction removed the tombstone and its key's values before a backup read it, and the restored log
 *   still has a value for that key.
 */
import { eachRecord } from "../../../protocol/records/record-reader.js";
import { countStaleKeys } from "../../copy/stale-keys.js";
import type { TargetLog } from "../../copy/target-log.js";
import { type Batch, endingOf } from "../data-file.js";
import { type Chunk, settingOf, type StoredLog, type StoredTopic } from "../manifest.js";
import type { Store } from "../store/store.js";
import { committedBatches } from "./committed-batches.js";
import { hasRecordsIn, recordBatches } from "./read-target-log.js";

/** The allowance for clock skew. */
const MARGIN_MS = 60_000;

/** The boundary at which a backed-up log continues a previously restored log. */
export interface Seam {
  readonly log: StoredLog;
  readonly target: TargetLog;
  /** The restored log begins at `start`, and ends at `at`. */
  readonly start: number;
  readonly at: number;
  load(chunk: Chunk): Promise<readonly Batch[]>;
}

/**
 * Reads backwards from `seam.at`, only until it has found the last batch of each producer that commits after that
 * offset.
 * @returns the offset of a committed record that the restored log lacks
 */
export async function missedCommit(seam: Seam): Promise<number | null> {
  const { log, target, at } = seam;
  const from = Math.max(log.start, seam.start);
  const producers = await nextToCommit(seam);
  const before = log.chunks.filter(({ base, end }) => base < at && end > from);
  for (const [i, chunk] of before.toReversed().entries()) {
    if (i === 1) await dropBeginners(seam, producers);
    if (producers.size === 0) break;
    for (const { header } of (await seam.load(chunk)).toReversed()) {
      const { baseOffset, lastOffset, transactional, producerId, control, recordCount } = header;
      if (baseOffset >= at || lastOffset < from || !transactional || recordCount === 0) continue;
      // An interrupted or --standby restore may have stopped within a transaction that it knew was committed.
      if (!producers.delete(producerId) || control) continue;
      if (!(await hasRecordsIn(target, Math.max(from, baseOffset), lastOffset + 1))) return baseOffset;
    }
  }
  return null;
}

/** The producers whose first marker at or after offset `at` is a commit. */
async function nextToCommit({ log, at, load }: Seam): Promise<Set<bigint>> {
  const commits = new Map<bigint, boolean>();
  const note = (id: bigint, isCommit: boolean) => commits.set(id, commits.get(id) ?? isCommit);
  for (const chunk of log.chunks.filter(({ end }) => end > at)) {
    const markers = Object.entries(chunk.firstMarkers);
    if (chunk.base >= at) for (const [id, commitMs] of markers) note(BigInt(id), commitMs !== null);
    else if (markers.length > 0)
      for (const batch of await load(chunk)) {
        const ending = batch.header.baseOffset < at ? null : endingOf(batch);
        if (ending !== null) note(batch.header.producerId, ending === "commit");
      }
  }
  return new Set([...commits].flatMap(([id, isCommit]) => (isCommit ? id : [])));
}

/**
 * Removes producers whose next batch has sequence 0, because they have no earlier open transaction. Otherwise, each new
 * producer would cause a search of all older files.
 */
async function dropBeginners({ log, at, load }: Seam, producers: Set<bigint>): Promise<void> {
  const unseen = new Set(producers);
  for (const chunk of log.chunks.filter(({ end }) => end > at)) {
    if (unseen.size === 0) return;
    for (const { header } of await load(chunk))
      if (header.baseOffset >= at && unseen.delete(header.producerId) && !header.control && header.baseSequence === 0)
        producers.delete(header.producerId);
  }
}

/**
 * Whether the backup has gaps after offset `at`, and read the earlier offsets so late that a tombstone may have been
 * written and expired in between.
 */
export function mayMissTombstone(topic: StoredTopic, log: StoredLog, at: number, pointMs: number): boolean {
  const gaps = log.chunks.flatMap(({ end, gapsSeenMs }, i) =>
    gapsSeenMs === null ? [] : [{ from: log.chunks[i - 1]?.end ?? log.start, end, gapsSeenMs }],
  );
  const storedEnd = log.chunks.at(-1)?.end ?? log.start;
  if (storedEnd < log.end) gaps.push({ from: storedEnd, end: log.end, gapsSeenMs: pointMs });
  if (at >= log.end || !gaps.some(({ end }) => end > at)) return false;
  const writtenMs = log.chunks.findLast(({ end, newestMs }) => end <= at && newestMs <= pointMs)?.newestMs ?? -1;
  const goneMs = writtenMs + Number(settingOf(topic, "delete.retention.ms")) - MARGIN_MS;
  return gaps.some(({ from, gapsSeenMs }) => from < at && gapsSeenMs >= goneMs);
}

/** Counts the keys with a value in the restored log for which the backup has neither that record nor a later one. */
export function staleKeys(store: Store, seam: Seam): Promise<number> {
  return countStaleKeys({ source: () => storedRecords(store, seam.log), target: () => restoredRecords(seam) });
}

async function* restoredRecords({ log, target, start, at }: Seam) {
  for await (const { bytes } of recordBatches(target, Math.max(start, log.start), at))
    for (const record of eachRecord(bytes)) if (record.offset >= log.start) yield record;
}

async function* storedRecords(store: Store, log: StoredLog) {
  for await (const { batches } of committedBatches(store, { log, untilMs: Infinity, end: log.end }, log.start))
    for (const { bytes } of batches) yield* eachRecord(bytes);
}
