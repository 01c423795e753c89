/**
 * Reads the last records of a partition. Offset arithmetic cannot find them, because compaction leaves gaps, and
 * markers and aborted records also have offsets.
 */
import { isRemote, notDownloaded } from "../../client/admin/list-offsets.js";
import { Retriable } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { byPartition, partitionKey } from "../../client/cluster/topic-partition.js";
import { groupBy } from "../../platform/base/group-by.js";
import { type Consumed, type FetchRange, fetchRecords, type Select } from "./fetch-records.js";

/** Downloads are awaited in place, because the caller's retry would start again at the newest record. */
const DOWNLOAD_MS = 30_000;

/**
 * Reads backwards in windows of doubling size until enough records are found.
 *
 * @param keep extracts the data to keep from a record
 * @returns that data for the last `count` records in the range, oldest first
 * @throws UserError, or Retriable if the leader or the log changed during the read
 */
export async function lastOfPartition<T>(
  leader: KafkaClient,
  range: FetchRange,
  {
    count,
    committed,
    select,
  }: { readonly count: number; readonly committed: boolean; readonly select?: Select | undefined },
  keep: (record: Consumed) => T,
): Promise<readonly T[]> {
  let found: T[] = [];
  for (let [end, size] = [range.end, count]; found.length < count && end > range.from; size *= 2) {
    const [from, missing] = [Math.max(range.from, end - size), count - found.length];
    let window: T[] = [];
    for await (const records of readRange(leader, { ...range, from, end }, committed)) {
      for (const record of select ? await select(records) : records) window.push(keep(record));
      if (window.length > 2 * missing) window = window.slice(-missing);
    }
    found = [...window.slice(-missing), ...found];
    end = from;
  }
  return found;
}

async function* readRange(leader: KafkaClient, range: FetchRange, committed: boolean) {
  const { clock } = leader.connectOptions;
  for (let [from, movedMs] = [range.from, clock.nowMs()]; from < range.end;) {
    const [fetched] = await fetchRecords(leader, [{ ...range, from }], committed);
    if (fetched === undefined || fetched.error === "out-of-range")
      throw new Retriable(`${partitionKey(range)} no longer has offset ${from}`);
    if (fetched.error !== null) throw fetched.error;
    const before = from;
    for (const { records, next } of fetched.batches) {
      yield records;
      [from, movedMs] = [next, clock.nowMs()];
    }
    if (from > before) continue;
    if (await isRemote(leader, range, from)) {
      if (clock.nowMs() - movedMs < DOWNLOAD_MS) continue;
      throw notDownloaded(range, from);
    }
    if (fetched.logEnd >= range.end) return; // compaction has removed the rest
    throw new Retriable(`the leader of ${partitionKey(range)} does not serve offset ${from} yet`);
  }
}

/**
 * Sorts records by time, preserving the order within each partition. A record's sort key is the minimum timestamp of
 * that record and all later records in its partition.
 *
 * @param records must be in offset order within each partition
 */
export function inTimeOrder<R extends Pick<Consumed, "topic" | "partition" | "offset" | "timestamp">>(
  records: readonly R[],
): readonly R[] {
  const timed = [...groupBy(records, partitionKey).values()].flatMap((ofPartition) => {
    let ms = Infinity;
    return ofPartition.toReversed().map((record) => ({ record, ms: (ms = Math.min(ms, record.timestamp)) }));
  });
  return timed
    .sort((a, b) => a.ms - b.ms || byPartition(a.record, b.record) || a.record.offset - b.record.offset)
    .map(({ record }) => record);
}
