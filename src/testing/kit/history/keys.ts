/** The keys of compacted topics whose last value is known. Of the others, the rule `last-value` must expect nothing. */
import { getOrInsert } from "../../simulator/maps.js";
import type { Write } from "../../simulator/oracle/history.js";
import type { Partition } from "../../simulator/oracle/operation.js";
import { acknowledgement, isRefused, type Sent } from "./sent.js";
import type { Source } from "./source.js";
import { type Courses, fateOf } from "./transactions.js";

export function keysOf(source: Source, sent: readonly Sent[], courses: Courses): (sent: Sent) => Write["keys"] {
  const doubtful = new Map<Partition, Set<string | null>>();
  for (const one of sent) {
    if (!source.topics.isCompacted(one.partition.topicId)) continue;
    const keys = getOrInsert(doubtful, one.partition, () => new Set([null]));
    const doubt = doubtAbout(one, source, courses);
    for (const { key, isTombstone } of one.batch.records)
      if (doubt === "all" || (doubt === "tombstones" && isTombstone)) keys.add(key);
  }

  let unique = 0;
  return ({ partition, batch }) => {
    const unknown = doubtful.get(partition);
    if (unknown === undefined) return undefined;
    // A tombstone of a key that no other record has may be there or not.
    const keys = Array.from({ length: batch.count }, () => ({ key: `#${unique++}`, tombstone: true }));
    for (const { delta, key, isTombstone } of batch.records)
      if (!unknown.has(key)) keys[delta] = { key: `key ${JSON.stringify(key)}`, tombstone: isTombstone };
    return keys;
  };
}

/** `all`: it may be gone, or aborted, although it was acknowledged or read. `tombstones`: it may have deleted keys and left no trace. */
function doubtAbout(sent: Sent, { after }: Source, courses: Courses): "all" | "tombstones" | "none" {
  if (isRefused(sent)) return "none";
  const ack = acknowledgement(sent);
  const { start = 0, end = 0 } = after.get(sent.partition) ?? {};
  if (ack !== undefined && ack.acks !== -1 && !(sent.places.includes(ack.offset) && ack.offset < end)) return "all";
  if ([...sent.places, ack?.offset ?? start].some((offset) => offset < start)) return "all";
  if (!sent.batch.header.transactional) return ack === undefined ? "tombstones" : "none";
  const course = courses.ofBatch.get(sent);
  if (course === undefined || !courses.certain.has(sent)) return "all";
  return ack !== undefined && fateOf(course)?.outcome === "ok" ? "none" : "tombstones";
}
