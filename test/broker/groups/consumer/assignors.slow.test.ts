/**
 * Assignor properties: every partition has one owner that subscribes to its topic, the load is balanced, and few
 * partitions move.
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { Uuid } from "../../../../src/platform/base/branded-id-types.js";
import type { Assignor, AssignorInput } from "../../../../src/broker/groups/consumer/assignors/assignor.js";
import { range } from "../../../../src/broker/groups/consumer/assignors/range.js";
import { uniform } from "../../../../src/broker/groups/consumer/assignors/uniform.js";
import type { Partitions } from "../../../../src/broker/groups/consumer/partition-sets.js";

type Targets = ReadonlyMap<string, Partitions>;

/** Members and their subscriptions: "ab" subscribes to the topics a and b. */
interface Herd {
  readonly topics: { readonly [name: string]: number };
  readonly members: { readonly [id: string]: string };
}

function input({ topics, members }: Herd, before: Targets = new Map()): AssignorInput {
  const wants = [...new Set(Object.values(members))];
  return {
    topics: new Map(Object.entries(topics).map(([name, count]) => [name as Uuid, count])),
    classes: wants.map((wanted) => ({
      topics: [...wanted].filter((name) => name in topics) as Uuid[],
      members: Object.entries(members)
        .filter(([, one]) => one === wanted)
        .map(([id]) => ({ id, before: before.get(id) ?? new Map() })),
    })),
  };
}

function names(targets: Targets, id: string): readonly string[] {
  return [...(targets.get(id) ?? [])].flatMap(([topic, partitions]) => partitions.map((n) => `${topic}${n}`)).sort();
}

function loads(targets: Targets): readonly number[] {
  return [...targets.keys()].map((id) => names(targets, id).length).sort((a, b) => a - b);
}

/** Checks the properties that every assignor must satisfy. */
function checkTargets(herd: Herd, targets: Targets): void {
  expect([...targets.keys()].sort()).toEqual(Object.keys(herd.members).sort());
  const owned = [...targets.keys()].flatMap((id) => names(targets, id)).sort();
  const wanted = Object.entries(herd.topics)
    .filter(([topic]) => Object.values(herd.members).some((one) => one.includes(topic)))
    .flatMap(([topic, count]) => Array.from({ length: count }, (_, n) => `${topic}${n}`));
  expect(owned, "each partition has one owner").toEqual(wanted.sort());
  for (const [id, topics] of Object.entries(herd.members))
    for (const [topic, partitions] of targets.get(id) ?? []) {
      expect(topics, "who wants it").toContain(topic);
      expect(partitions, "in order").toEqual([...partitions].sort((a, b) => a - b));
    }
}

const sameWants = fc.record({ a: fc.nat(12), b: fc.nat(12) }).chain((topics) =>
  fc.uniqueArray(fc.constantFrom(..."mnopqrst"), { minLength: 1 }).map((ids): Herd => {
    return { topics, members: Object.fromEntries(ids.map((id) => [id, "ab"])) };
  }),
);
const anyWants = fc.record({
  topics: fc.record({ a: fc.nat(9), b: fc.nat(9), c: fc.nat(9), d: fc.nat(3) }),
  members: fc.dictionary(fc.constantFrom(..."mnopqrst"), fc.constantFrom("", "a", "b", "ab", "bc", "cd", "abcd", "x"), {
    minKeys: 1,
    noNullPrototype: true,
  }),
});

describe.each<[string, Assignor]>([
  ["uniform", uniform],
  ["range", range],
])("%s", (_, assignor) => {
  test("assigns each partition to one subscriber, for any previous assignment", async () => {
    await fc.assert(
      fc.property(anyWants, anyWants, (first, second) => {
        const before = assignor(input(first));
        checkTargets(first, before);
        checkTargets(second, assignor(input(second, before)));
      }),
      { numRuns: 1_000 },
    );
  });

  test("keeps the assignment if nothing changes", async () => {
    await fc.assert(
      fc.property(anyWants, (herd) => {
        const before = assignor(input(herd));
        const after = assignor(input(herd, before));
        for (const id of before.keys()) expect(after.get(id), id).toBe(before.get(id));
      }),
      { numRuns: 500 },
    );
  });
});

describe("uniform", () => {
  test("balances members to within one partition, with minimal movement", async () => {
    await fc.assert(
      fc.property(sameWants, sameWants, (first, second) => {
        const before = uniform(input(first));
        const after = uniform(input(second, before));
        const sizes = loads(after);
        expect((sizes.at(-1) ?? 0) - (sizes[0] ?? 0)).toBeLessThanOrEqual(1);

        const least = sizes[0] ?? 0;
        let larger = sizes.filter((size) => size > least).length;
        let mayStay = 0;
        let stayed = 0;
        for (const id of after.keys()) {
          const there = names(before, id).filter(
            (name) => Number(name.slice(1)) < (second.topics[name.charAt(0)] ?? 0),
          );
          mayStay += there.length > least && larger-- > 0 ? least + 1 : Math.min(there.length, least);
          stayed += there.filter((name) => names(after, id).includes(name)).length;
        }
        expect(stayed).toBe(mayStay);
      }),
      { numRuns: 1_000 },
    );
  });

  test("with different subscriptions, no partition could move to improve the balance", async () => {
    await fc.assert(
      fc.property(anyWants, anyWants, (first, second) => {
        const targets = uniform(input(second, uniform(input(first))));
        const size = (id: string) => names(targets, id).length;
        for (const id of targets.keys()) {
          const reached = new Set([id]);
          for (const at of reached)
            for (const name of names(targets, at))
              for (const [other, wanted] of Object.entries(second.members))
                if (wanted.includes(name.charAt(0))) reached.add(other);
          for (const other of reached) expect(size(id) - size(other), `${id} and ${other}`).toBeLessThan(2);
        }
      }),
      { numRuns: 1_000 },
    );
  });

  test("balances each topic, not only the total", () => {
    const herd = { topics: { a: 6, b: 6 }, members: { m: "ab", n: "ab", o: "ab" } };
    const fresh = uniform(input(herd));
    for (const id of ["m", "n", "o"]) expect(fresh.get(id)?.get("a" as Uuid)).toHaveLength(2);
    const grown = uniform(input({ ...herd, members: { ...herd.members, p: "ab" } }, fresh));
    expect(names(grown, "p")).toHaveLength(3);
    expect(grown.get("p")?.size, "it gets of both topics").toBe(2);
  });
});

describe("range", () => {
  test("co-partitions topics, so that they can be joined", () => {
    const targets = range(input({ topics: { a: 7, b: 7 }, members: { m: "ab", n: "ab", o: "ab" } }));
    for (const target of targets.values()) expect(target.get("a" as Uuid)).toEqual(target.get("b" as Uuid));
    expect(names(targets, "m")).toEqual(["a0", "a1", "a2", "b0", "b1", "b2"]);
  });

  test("members keep their order when others join and leave", () => {
    const members = { m: "ab", n: "ab", o: "ab" };
    const before = range(input({ topics: { a: 6, b: 6 }, members }));
    const after = range(input({ topics: { a: 6, b: 6 }, members: { k: "ab", ...members } }, before));
    expect(names(after, "m")).toEqual(["a0", "a1", "b0", "b1"]);
    expect(names(after, "k")).toEqual(["a5", "b5"]);
  });
});
