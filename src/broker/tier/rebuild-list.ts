/** Rebuilds a lost list of segments from their indexes. Calls may throw ObjectStoreError and UploadStopped. */
import type { TierRow } from "../../controller/metadata/tier-table.js";
import { findLostSegment } from "./find-loss.js";
import { cutSegment, generationOf, type SegmentEntry, type SegmentList, spanOf } from "./object-formats.js";
import type { RemoteLog } from "./remote-log.js";
import { fingerprint } from "./restore/compare-histories.js";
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
 * Lists the segments from the row's start to at least `end`. The bucket also has abandoned uploads, whose records may
 * differ after an unclean election, so overlapping segments must agree.
 */
export async function rebuildList(remote: RemoteLog, row: TierRow, end: number): Promise<RebuiltList> {
  const run: SegmentEntry[] = [];
  /** The run has no gap and no conflict from this offset on. */
  let from = row.start;
  const found = end > row.start ? await indexedSegments(remote, row, end) : [];
  const redundant = redundantIds(found, row.start, end);
  for (const segment of await usableSegments(remote, found, redundant, { start: row.start, end })) {
    if (segment.next <= from) continue;
    const last = run.at(-1);
    const next = last?.next ?? from;
    const overlaps = last !== undefined && segment.base < next;
    const agrees = !overlaps || (await haveSameRecords(remote, last, segment));
    if (agrees && segment.next <= next) continue;
    if (!agrees || segment.base > next) {
      from = agrees ? segment.base : Math.max(next, segment.next);
      run.length = 0;
    } else if (overlaps) {
      run.pop();
      if (Math.max(last.base, row.start) < segment.base) run.push(cutSegment(last, segment.base));
    }
    if (agrees) run.push(segment);
  }
  const lostEnd = Math.min(end, (run.at(-1)?.next ?? from) < end ? end : from);
  if (lostEnd > row.start)
    throw new UploadStopped(
      `the list of segments in ${remote.path} is lost, and offset ${lostEnd - 1} has no complete segment, or conflicting ones: restore the lost objects, or delete the records below offset ${lostEnd}`,
      lostEnd,
    );
  let endPosition = 0;
  const segments = run.map((segment) => ({ ...segment, position: (endPosition += segment.bytes) - segment.bytes }));
  const copied = run.find(({ id }, i) => redundant.has(id) || generationOf(id) < generationOf(run[i - 1]?.id ?? id));
  return { pages: [], segments, endPosition, copyFrom: copied?.base ?? Infinity };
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
async function indexedSegments(remote: RemoteLog, row: TierRow, end: number): Promise<readonly SegmentEntry[]> {
  const found: SegmentEntry[] = [];
  for await (const { id, kind } of remote.objects(0)) {
    if (generationOf(id) > row.generation) break;
    const segment = kind === "index" ? await indexedSegment(remote, id) : null;
    if (segment !== null && segment.next > row.start && segment.base < end) found.push(segment);
  }
  return found.sort((a, b) => a.base - b.base);
}

/** Has no offsets if its index is lost. */
export async function indexedSegment(remote: RemoteLog, id: string): Promise<SegmentEntry> {
  const blocks = (await unlessLost(remote.read(id, "index"))) ?? [];
  const appendedMs = remote.bucket.world.clock.wallMs(); // unknown, and a later time only retains more
  return { ...spanOf(blocks), id, objects: (blocks.at(-1)?.object ?? 0) + 1, position: 0, appendedMs };
}

/** Histories never rejoin, so it suffices to compare the last common batch. */
async function haveSameRecords(remote: RemoteLog, a: SegmentEntry, b: SegmentEntry): Promise<boolean> {
  const at = Math.min(a.next, b.next) - 1;
  const batchIn = async ({ id }: SegmentEntry) => {
    const entry = (await remote.read(id, "index")).find(({ next }) => next > at);
    return entry === undefined ? null : fingerprint((await remote.download({ id, entry })).batches, at);
  };
  return (await batchIn(a)) === (await batchIn(b));
}
