/** The "simple" assignor, tested on random groups that change. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Uuid } from "../../../../src/platform/base/branded-id-types.js";
import type { Partitions } from "../../../../src/broker/groups/consumer/partition-sets.js";
import { assignSimple } from "../../../../src/broker/groups/share/assignor.js";
import { partitionsIn } from "../../../../src/broker/groups/share/initialized-partition-tracking.js";

type Targets = ReadonlyMap<string, Partitions>;

const topicId = (n: number) => `topic-${n}` as Uuid; // the assignor only compares topic ids
const topicsOf = (counts: readonly number[]): Partitions =>
  new Map(counts.map((partitionCount, n) => [topicId(n), partitionsIn({ partitionCount })]));
const listOf = (partitions: Partitions | undefined) =>
  [...(partitions ?? [])].flatMap(([id, some]) => some.map((partition) => `${id}/${partition}`));
const idsOf = (count: number) => Array.from({ length: count }, (_, n) => `m${n}`);

function assign(ids: readonly string[], topics: Partitions, before: Targets = new Map()): Targets {
  return assignSimple(
    ids.map((id) => ({ id, topics: [...topics.keys()], before: before.get(id) ?? new Map() })),
    topics,
  );
}

function expectBalanced(lists: readonly (readonly string[])[], partitions: readonly string[]): void {
  const sharing = Math.ceil(lists.length / partitions.length);
  expect(lists.flat().sort()).toEqual(partitions.flatMap((one) => new Array<string>(sharing).fill(one)).sort());
  const sizes = lists.map((list) => list.length);
  expect(Math.min(...sizes)).toBeGreaterThan(0);
  expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(1);
}

const counts = fc.array(fc.integer({ min: 1, max: 7 }), { minLength: 1, maxLength: 3 });
const RUNS = { seed: 32, numRuns: 150 };

test("with equal subscriptions, partitions per member and members per partition are balanced from any prior assignment", async () => {
  const step = fc.record({ ids: fc.subarray(idsOf(24), { minLength: 1 }), counts });
  const property = fc.property(fc.array(step, { minLength: 1, maxLength: 4 }), (steps) => {
    let targets: Targets = new Map();
    for (const { ids, counts: some } of steps) {
      const topics = topicsOf(some);
      targets = assign(ids, topics, targets);
      expectBalanced([...targets.values()].map(listOf), listOf(topics));
      expect(assign(ids.toReversed(), topics, targets)).toEqual(targets);
    }
  });
  await fc.assert(property, RUNS);
});

test("when a member joins or leaves, and no partition is shared, only that member's partitions move", async () => {
  const property = fc.property(counts, fc.integer({ min: 1, max: 20 }), fc.nat(), (some, size, pick) => {
    const topics = topicsOf(some);
    const ids = idsOf(Math.min(size, listOf(topics).length - 1) + 1);
    const others = ids.filter((_, n) => n !== pick % ids.length);
    const [all, fewer] = [assign(ids, topics), assign(others, topics)];
    const [left, joined] = [assign(others, topics, all), assign(ids, topics, fewer)];
    for (const id of others) {
      expect(listOf(left.get(id))).toEqual(expect.arrayContaining(listOf(all.get(id))));
      expect(listOf(fewer.get(id))).toEqual(expect.arrayContaining(listOf(joined.get(id))));
    }
  });
  await fc.assert(property, RUNS);
});

test("while members keep joining, each of the others keeps one of its partitions at least", () => {
  for (const some of [[1], [2], [3, 2], [7]]) {
    let targets: Targets = new Map();
    for (let size = 1; size <= 20; size++) {
      const next = assign(idsOf(size), topicsOf(some), targets);
      for (const [id, before] of targets)
        expect(listOf(next.get(id)).filter((one) => listOf(before).includes(one))).not.toEqual([]);
      targets = next;
    }
  }
});

test("with different subscriptions, each topic is spread over its subscribers only", async () => {
  const subscriptions = fc.array(fc.subarray([0, 1, 2]), { minLength: 1, maxLength: 10 });
  const property = fc.property(counts, subscriptions, (some, wanted) => {
    const topics = topicsOf(some);
    const members = [[], ...wanted].map((mine, n) => ({ id: `m${n}`, topics: mine.map(topicId), before: new Map() }));
    const targets = assignSimple(members, topics);
    for (const [id, partitions] of topics) {
      const ofTopic = (member: { readonly id: string }) =>
        listOf(targets.get(member.id)).filter((one) => one.startsWith(id));
      const subscribers = members.filter((member) => member.topics.includes(id));
      if (subscribers.length > 0) expectBalanced(subscribers.map(ofTopic), listOf(new Map([[id, partitions]])));
      expect(members.filter((member) => !subscribers.includes(member)).flatMap(ofTopic)).toEqual([]);
    }
    const again = members.map((member) => ({ ...member, before: targets.get(member.id) ?? new Map() }));
    expect(assignSimple(again, topics)).toEqual(targets);
  });
  await fc.assert(property, RUNS);
});
