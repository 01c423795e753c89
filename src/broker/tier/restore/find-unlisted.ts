/** Finds segments whose manifest is lost, or was never written. Calls may throw ObjectStoreError. */
import { groupBy } from "../../../platform/base/group-by.js";
import { findLostSegment } from "../find-loss.js";
import { generationOf } from "../object-formats.js";
import { indexedSegment } from "../rebuild-list.js";
import type { RemoteLog } from "../remote-log.js";

/** Only the segments of the highest generations are examined. */
const SEGMENTS_MAX = 4_096;
const CONCURRENT_READS = 16;

/**
 * @param generation is searched too, because an abandoned upload's manifest may be the only one that is left of it
 * @returns the end of the newest complete segment beyond `end`, or 0 if there is none
 */
export async function findUnlistedEnd(remote: RemoteLog, generation: number, end: number): Promise<number> {
  const ids: string[] = [];
  for await (const { id, kind } of remote.objects(generation))
    if (kind === "index" && ids.push(id) > SEGMENTS_MAX) ids.shift();
  for (const left of groupBy(ids.reverse(), generationOf).values()) {
    const segments = [];
    while (left.length > 0)
      segments.push(...(await Promise.all(left.splice(0, CONCURRENT_READS).map((id) => indexedSegment(remote, id)))));
    for (const segment of segments.filter(({ next }) => next > end).sort((a, b) => b.next - a.next))
      if ((await findLostSegment(remote, [segment], Infinity)) === null) return segment.next;
  }
  return 0;
}
