/**
 * Finds abandoned uploads whose records are not the partition's. Only committed records are uploaded, but an unclean
 * election replaces those, and so does a rollback of the cluster. Calls may throw ObjectStoreError.
 */
import { type Epoch, offset } from "../../platform/base/branded-id-types.js";
import { crc32c } from "../../platform/base/crc32c.js";
import type { BatchHeader } from "../../protocol/records/batch.js";
import type { PartitionLog } from "../log/partition-log.js";
import type { BlockEntry, SegmentEntry, Span } from "./object-formats.js";
import type { RemoteLog } from "./remote-log.js";
import { fingerprint } from "./restore/compare-histories.js";
import { unlessLost } from "./restore/search-bucket.js";
import { headersOf } from "./select-batches.js";

type Range = Pick<Span, "base" | "next">;

/** Applies a follower's check for divergence to the last readable batch below `end`. */
export async function hasOtherEpochs(remote: RemoteLog, log: PartitionLog, { id }: SegmentEntry, end: number) {
  for (const entry of (await remote.read(id, "index")).filter(({ base }) => base < end).reverse()) {
    const batches = await intactBatches(remote, id, entry);
    const [last] = [...headersOf(batches ?? new Uint8Array(0))].findLast(([one]) => one.baseOffset < end) ?? [];
    if (last === undefined) continue;
    // The epochs below the local log are unknown after their checkpoint was lost.
    if (last.leaderEpoch < 0 || log.epochAt(offset(last.lastOffset)) < 0) return false;
    const known = log.endOfEpoch(last.leaderEpoch as Epoch);
    return known.epoch !== last.leaderEpoch || known.end <= last.baseOffset;
  }
  return false;
}

/** Histories never rejoin, so it suffices to compare the last batch that is readable in both. */
export async function haveOtherRecords(remote: RemoteLog, a: SegmentEntry, b: SegmentEntry): Promise<boolean> {
  const batchIn = async ({ id }: SegmentEntry, at: number) => {
    const entry = (await remote.read(id, "index")).find(({ next }) => next > at) as BlockEntry;
    const batches = await intactBatches(remote, id, entry);
    return batches === null ? { corruptFrom: entry.base } : { print: fingerprint(batches, at) };
  };
  for (let at = Math.min(a.next, b.next) - 1; at >= Math.max(a.base, b.base);) {
    const [inA, inB] = [await batchIn(a, at), await batchIn(b, at)];
    if (inA.print !== undefined && inB.print !== undefined) return inA.print !== inB.print;
    at = Math.min(at, inA.corruptFrom ?? at, inB.corruptFrom ?? at) - 1;
  }
  return false;
}

/**
 * Compares the index of a segment whose data is lost or corrupt with the segments that replace it.
 * @returns a segment that has other records
 */
export async function findOtherThanIndex(remote: RemoteLog, { id }: SegmentEntry, run: readonly SegmentEntry[]) {
  for (const entry of (await remote.read(id, "index")).toReversed()) {
    if (entry.base < (run[0]?.base ?? Infinity) || entry.next > (run.at(-1)?.next ?? 0)) continue;
    const others = run.filter(({ base, next }) => base < entry.next && next > entry.base);
    const batches = await batchesIn(remote, others, entry);
    if (batches !== null) return matchesEntry(batches, entry) ? undefined : others.at(-1);
  }
  return undefined;
}

/** The checksum also covers a block's aborted transactions, which depend on how the block was read. */
function matchesEntry(batches: readonly (readonly [BatchHeader, Uint8Array])[], entry: BlockEntry): boolean {
  let [bytes, crc, maxTimestampMs] = [0, 0, -1];
  for (const [header, content] of batches) {
    bytes += content.length;
    crc = crc32c(content, crc);
    if (header.recordCount > 0) maxTimestampMs = Math.max(maxTimestampMs, header.maxTimestamp);
  }
  return (
    bytes === entry.bytes && (entry.abortedBytes > 0 ? maxTimestampMs === entry.maxTimestampMs : crc === entry.crc)
  );
}

/** The batches that begin in a range of about one block. Null if one of them cannot be read. */
export async function batchesIn(remote: RemoteLog, segments: readonly SegmentEntry[], range: Range) {
  const found: (readonly [BatchHeader, Uint8Array])[] = [];
  for (const segment of segments) {
    const end = Math.min(range.next, segment.next);
    for (const entry of await remote.read(segment.id, "index")) {
      if (entry.next <= range.base || entry.base >= end) continue;
      const batches = await intactBatches(remote, segment.id, entry);
      if (batches === null) return null;
      for (const [header, at] of headersOf(batches))
        if (header.baseOffset >= range.base && header.baseOffset < end)
          found.push([header, batches.subarray(at, at + header.bytes)]);
    }
  }
  return found;
}

/** Reads twice, so that one faulty response does not prevent a comparison. */
async function intactBatches(remote: RemoteLog, id: string, entry: BlockEntry): Promise<Uint8Array | null> {
  const read = () => unlessLost(remote.download({ id, entry }));
  return ((await read()) ?? (await read()))?.batches ?? null;
}
