/** Rebuilds a lost list of segments from their indexes. Calls may throw ObjectStoreError and UploadStopped. */
import type { TierRow } from "../../controller/metadata/tier-table.js";
import type { PartitionLog } from "../log/partition-log.js";
import { batchesIn, findOtherThanIndex, hasOtherEpochs, haveOtherRecords } from "./compare-segments.js";
import { findLostSegment } from "./find-loss.js";
import { cutSegment, generationOf, type SegmentEntry, type SegmentList, spanOf } from "./object-formats.js";
import type { RemoteLog } from "./remote-log.js";
import { unlessLost } from "./restore/search-bucket.js";
import { UploadStopped } from "./tier-problems.js";

export interface RebuiltList extends SegmentList {
  /**
   * The segments from this offset on must be copied to new keys. The first may be garbage, whose deletion cannot be
   * recalled, or is older than its predecessor. The others follow, because generations must rise with offsets.
   */
  readonly copyFrom: number;
}

/**
 * Lists the segments from the row's start to at least `end`. The bucket also has abandoned uploads. The leader's epochs
 * exclude those from before an unclean election. A cluster that was rolled back repeats epochs, so the rest must agree.
 */
export async function rebuildList(
  remote: RemoteLog,
  log: PartitionLog,
  row: TierRow,
  end: number,
): Promise<RebuiltList> {
  const own = end > row.start ? await ownSegments(remote, log, row) : [];
  const gaps = await compactionGaps(remote, row, own);
  const afterGap = (at: number) => gaps.get(at) ?? at;
  const found = own.filter(({ base }) => base < end);
  const redundant = redundantIds(found, row.start, end);
  const usable = await usableSegments(remote, found, redundant, { start: row.start, end });
  const run: SegmentEntry[] = [];
  /** The last offsets that no usable segment has. */
  let lost: { readonly base: number; readonly next: number } | null = null;
  for (const segment of usable) {
    const last = run.at(-1);
    const next = last?.next ?? row.start;
    if (last !== undefined && segment.base < next) {
      if (await haveOtherRecords(remote, last, segment)) throw conflict(remote, last, segment);
      if (segment.next <= next) continue;
      run.pop();
      if (Math.max(last.base, row.start) < segment.base) run.push(cutSegment(last, segment.base));
    } else if (segment.base > afterGap(next)) lost = { base: next, next: segment.base };
    run.push(segment);
  }
  const last = run.at(-1);
  if (afterGap(last?.next ?? row.start) < end) lost = { base: last?.next ?? row.start, next: end };
  if (lost !== null)
    throw new UploadStopped(
      `the list of segments in ${remote.path} is lost, and no complete segment with the leader's epochs has the offsets ${lost.base} to ${lost.next - 1}, unless compaction has removed them: restore the lost objects, including the manifest, or move the leadership to a replica that has these offsets. As a last resort, delete the records below offset ${lost.next}, including the intact ones`,
      lost.next,
    );
  for (const damaged of found.filter((one) => !usable.includes(one))) {
    const other = await findOtherThanIndex(remote, damaged, run);
    // Of two histories, the discarded one never has the higher generation.
    if (other !== undefined && generationOf(other.id) <= generationOf(damaged.id))
      throw conflict(remote, other, damaged);
  }
  if (last !== undefined && last.next < end) run.splice(-1, 1, { ...last, next: end });
  let endPosition = 0;
  const segments = run.map((segment) => ({ ...segment, position: (endPosition += segment.bytes) - segment.bytes }));
  const copied = run.find(({ id }, i) => redundant.has(id) || generationOf(id) < generationOf(run[i - 1]?.id ?? id));
  return { pages: [], segments, endPosition, copyFrom: copied?.base ?? Infinity };
}

function conflict(remote: RemoteLog, a: SegmentEntry, b: SegmentEntry): UploadStopped {
  return new UploadStopped(
    `the list of segments in ${remote.path} is lost, and ${remote.key(a.id, "index")} and ${remote.key(b.id, "index")} describe different records at the same offsets: restore the manifest, or move the index of the abandoned upload out of the bucket. That is the older one, unless a clone of this cluster has written the other`,
  );
}

/**
 * An index omits the offsets that compaction has removed before and after its batches, so they look like a lost
 * segment. They are not if the segments have all bytes of the row.
 * @returns the end of each gap by its start, or nothing without that proof
 */
async function compactionGaps(remote: RemoteLog, row: TierRow, segments: readonly SegmentEntry[]) {
  const gaps = new Map<number, number>();
  let [coveredEnd, bytes] = [0, 0];
  const addGap = (next: number) => {
    const base = Math.max(coveredEnd, row.start);
    if (base < next) gaps.set(base, next);
  };
  for (const segment of segments) {
    addGap(segment.base);
    for (const block of await remote.read(segment.id, "index")) {
      const added = { base: Math.max(block.base, coveredEnd), next: Math.min(block.next, row.end) };
      if (added.base >= added.next) continue;
      if (added.base === block.base && added.next === block.next) bytes += block.bytes;
      else for (const [header] of (await batchesIn(remote, [segment], added)) ?? []) bytes += header.bytes;
      coveredEnd = added.next;
    }
  }
  addGap(row.end);
  if (bytes !== row.bytes) gaps.clear();
  return gaps;
}

/** The segments whose offsets in [start, end) are all in other segments too. The lost list may have omitted them. */
function redundantIds(segments: readonly SegmentEntry[], start: number, end: number): ReadonlySet<string> {
  const ids = new Set<string>();
  let earlierEnd = start;
  for (const [i, { id, base, next }] of segments.entries()) {
    const neededEnd = Math.min(next, end);
    let coveredEnd = Math.max(base, earlierEnd);
    for (let j = i + 1; coveredEnd < neededEnd; j++) {
      const other = segments[j];
      if (other === undefined || other.base > coveredEnd) break;
      coveredEnd = Math.max(coveredEnd, other.next);
    }
    if (coveredEnd >= neededEnd) ids.add(id);
    earlierEnd = Math.max(earlierEnd, next);
  }
  return ids;
}

/** The complete segments. One with a corrupt block is omitted only if the remaining ones have its offsets. */
async function usableSegments(
  remote: RemoteLog,
  found: readonly SegmentEntry[],
  redundant: ReadonlySet<string>,
  { start, end }: Pick<TierRow, "start" | "end">,
): Promise<readonly SegmentEntry[]> {
  let usable: SegmentEntry[] = [];
  for (const segment of found) if ((await findLostSegment(remote, [segment], Infinity)) === null) usable.push(segment);
  for (const segment of usable.filter(({ id }) => redundant.has(id))) {
    const isIntact = (await unlessLost(readBlocks(remote, segment))) !== null;
    if (!isIntact && redundantIds(usable, start, end).has(segment.id)) usable = usable.filter((one) => one !== segment);
  }
  return usable;
}

/** Verifies the checksums. */
async function readBlocks(remote: RemoteLog, { id }: SegmentEntry): Promise<void> {
  for (const entry of await remote.read(id, "index")) await remote.download({ id, entry });
}

/** In offset order, and then oldest first. */
async function ownSegments(remote: RemoteLog, log: PartitionLog, row: TierRow): Promise<readonly SegmentEntry[]> {
  const found: SegmentEntry[] = [];
  for await (const { id, kind } of remote.objects(0)) {
    if (generationOf(id) > row.generation) break;
    const segment = kind === "index" ? await indexedSegment(remote, id) : null;
    if (segment === null || segment.next <= row.start || segment.base >= row.end) continue;
    if (!(await hasOtherEpochs(remote, log, segment, row.end))) found.push(segment);
  }
  return found.sort((a, b) => a.base - b.base);
}

/** Has no offsets if its index is lost. */
export async function indexedSegment(remote: RemoteLog, id: string): Promise<SegmentEntry> {
  const blocks = (await unlessLost(remote.read(id, "index"))) ?? [];
  const appendedMs = remote.bucket.world.clock.wallMs(); // unknown, and a later time only retains more
  return { ...spanOf(blocks), id, objects: (blocks.at(-1)?.object ?? 0) + 1, position: 0, appendedMs };
}
