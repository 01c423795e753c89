/**
 * The assignor `range`: each topic is divided into ranges, one for each member. Topics with the same number of
 * partitions and the same subscribers are divided alike, so that one member gets partition 3 of both, and can join
 * their records.
 */
import type { Uuid } from "../../../../platform/base/branded-id-types.js";
import { samePartitions, type Partitions } from "../partition-sets.js";
import type { AssignedMember, AssignorInput } from "./assignor.js";

export function range({ classes, topics }: AssignorInput): ReadonlyMap<string, Partitions> {
  const members = classes.flatMap((one) => one.members);
  const targets = new Map<string, Map<Uuid, number[]>>(members.map(({ id }) => [id, new Map()]));
  for (const { wantedBy, topicIds } of alike({ classes, topics })) {
    const readers = inOrder(
      wantedBy.flatMap((i) => classes[i]?.members ?? []),
      topicIds,
    );
    for (const topicId of topicIds)
      cut(topics.get(topicId) ?? 0, readers, ({ id }, partitions) => targets.get(id)?.set(topicId, partitions));
  }
  return new Map(
    members.map(({ id, before }) => {
      const target = targets.get(id) ?? new Map<Uuid, number[]>();
      return [id, samePartitions(before, target) ? before : target];
    }),
  );
}

/** Groups the topics by their subscribers, and sorts each group by descending partition count. */
function alike({ classes, topics }: AssignorInput) {
  const classesOf = new Map<Uuid, number[]>([...topics.keys()].map((id) => [id, []]));
  classes.forEach((one, i) => one.topics.forEach((topicId) => classesOf.get(topicId)?.push(i)));
  const found = new Map<string, { readonly wantedBy: readonly number[]; readonly topicIds: Uuid[] }>();
  for (const [topicId, wantedBy] of classesOf) {
    if (wantedBy.length === 0) continue;
    const key = wantedBy.join();
    const others = found.get(key);
    if (others === undefined) found.set(key, { wantedBy, topicIds: [topicId] });
    else others.topicIds.push(topicId);
  }
  // A stable sort.
  for (const { topicIds } of found.values()) topicIds.sort((a, b) => (topics.get(b) ?? 0) - (topics.get(a) ?? 0));
  return found.values();
}

/**
 * Sorts the members by their previous ranges in the largest previously assigned topic. New members come last, so the
 * existing ranges shift only slightly.
 */
function inOrder(members: readonly AssignedMember[], topicIds: readonly Uuid[]): readonly AssignedMember[] {
  const before = new Set(members.flatMap((member) => [...member.before.keys()]));
  const known = topicIds.find((topicId) => before.has(topicId));
  if (known === undefined) return members;
  const firstPartition = (member: AssignedMember) => member.before.get(known)?.[0] ?? Number.MAX_SAFE_INTEGER;
  return [...members].sort((a, b) => firstPartition(a) - firstPartition(b));
}

/**
 * Divides `count` partitions into ranges. If they do not divide evenly, the first members get one extra partition. With
 * more members than partitions, the last members get none.
 */
function cut(
  count: number,
  members: readonly AssignedMember[],
  give: (to: AssignedMember, partitions: number[]) => void,
): void {
  const min = Math.floor(count / members.length);
  const larger = count % members.length;
  let first = 0;
  for (let i = 0; first < count; i++) {
    const size = min + (i < larger ? 1 : 0);
    give(
      members[i] as AssignedMember,
      Array.from({ length: size }, (_, at) => first + at),
    ); // The sizes sum to `count`, so `i` stays within `members`.
    first += size;
  }
}
