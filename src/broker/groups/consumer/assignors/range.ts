/**
 * The assignor `range`: each topic is divided into ranges, one for each member. Topics with the same number of partitions and the same subscribers are divided alike, so that
 * one member gets partition 3 of both, and can join their records.
 */
import type { Uuid } from "../../../../platform/base/ids.js";
import { samePartitions, type Partitions } from "../partitions.js";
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

/** Topics with the same subscribers, the largest first. */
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
  for (const { topicIds } of found.values()) topicIds.sort((a, b) => (topics.get(b) ?? 0) - (topics.get(a) ?? 0)); // a stable sort
  return found.values();
}

/** Members keep the order of their ranges in the largest topic that was assigned before, so that a new member, at the end, takes a little of each range. */
function inOrder(members: readonly AssignedMember[], topicIds: readonly Uuid[]): readonly AssignedMember[] {
  const before = new Set(members.flatMap((member) => [...member.before.keys()]));
  const known = topicIds.find((topicId) => before.has(topicId));
  if (known === undefined) return members;
  const place = (member: AssignedMember) => member.before.get(known)?.[0] ?? Number.MAX_SAFE_INTEGER;
  return [...members].sort((a, b) => place(a) - place(b));
}

/** The first ones get one more where the topic does not divide evenly; with more members than partitions the last ones get none. */
function cut(
  count: number,
  members: readonly AssignedMember[],
  give: (to: AssignedMember, partitions: number[]) => void,
): void {
  const least = Math.floor(count / members.length);
  const larger = count % members.length;
  let first = 0;
  for (let i = 0; first < count; i++) {
    const size = least + (i < larger ? 1 : 0);
    give(
      members[i] as AssignedMember,
      Array.from({ length: size }, (_, at) => first + at),
    ); // sizes add up before the members end
    first += size;
  }
}
