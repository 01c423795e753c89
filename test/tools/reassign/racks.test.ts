/** Rack spread in the planners and in `kontiki status`, checked independently of the metric that they share. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { RackSpread } from "../../../src/platform/base/rack-spread.js";
import { quorumRack, rackNameNotes, sharedRacks } from "../../../src/tools/cluster/rack-spread.js";
import { targetsOf } from "../../../src/tools/reassign/move-topic.js";
import { rackWarning } from "../../../src/tools/reassign/move-warnings.js";
import {
  type CandidateBroker,
  type Move,
  type PlacedPartition,
  planBalance,
  planDrain,
} from "../../../src/tools/reassign/placement.js";

type Brokers = readonly CandidateBroker[];

/** One letter per broker names its rack; a dash is a broker without one. */
const brokersIn = (racks: string): Brokers =>
  racks.split("").map((rack, id) => ({ id, rack: rack === "-" ? null : rack, disk: null }));
const partitionsOn = (lists: readonly (readonly number[])[], topics = 3): readonly PlacedPartition[] =>
  lists.map((replicas, partition) => ({
    topic: `t${partition % topics}`,
    partition,
    replicas,
    bytes: 1 + (partition % 7),
  }));
const copies = (moves: readonly Move[]) =>
  moves.flatMap(({ before, replicas }) => replicas.filter((id) => !before.includes(id))).length;

function applied(held: readonly PlacedPartition[], moves: readonly Move[]): readonly PlacedPartition[] {
  const moved = new Map(moves.map((move) => [move.partition, move]));
  return held.map((one) => moved.get(one.partition) ?? one);
}

function spread(brokers: Brokers, replicas: readonly number[]) {
  const known = replicas.flatMap((id) => brokers[id]?.rack ?? []);
  const sizes = [...new Set(known)].map((rack) => known.filter((other) => other === rack).length);
  return {
    racks: sizes.length,
    largest: Math.max(1, ...sizes),
    pairs: sizes.reduce((sum, n) => sum + (n * (n - 1)) / 2, 0),
  };
}

function reported(held: readonly PlacedPartition[], brokers: Brokers, up = brokers): readonly number[] {
  const partitions = held.map(({ replicas }) => ({
    leaderId: 0,
    replicaNodes: replicas,
    isrNodes: replicas,
    adding: [],
  }));
  return sharedRacks(
    [{ name: "t", isInternal: false, minIsr: 2, moving: 0, partitions }],
    brokers.map((one) => ({ ...one, address: null, replicas: 0, state: up.includes(one) ? "up" : "down" })),
  ).map(({ partition }) => partition);
}

const clusters = fc
  .array(fc.constantFrom("a", "a", "a", "b", "b", "c", "d", "-"), { minLength: 5, maxLength: 10 })
  .chain((racks) =>
    fc.record({
      racks: fc.constant(racks.join("")),
      down: fc.subarray([...racks.keys()], { maxLength: 2 }),
      lists: fc.array(fc.shuffledSubarray([...racks.keys()], { minLength: 1, maxLength: 5 }), {
        maxLength: 30,
        size: "max",
      }),
    }),
  );

test("balancing repairs what status reports, worsens no partition, and moves nothing the second time", async () => {
  await fc.assert(
    fc.property(clusters, ({ racks, down, lists }) => {
      const [brokers, held] = [brokersIn(racks), partitionsOn(lists)];
      const up = brokers.filter(({ id }) => !down.includes(id));
      const isAvoidable = ({ replicas }: PlacedPartition) =>
        up
          .filter(({ id, rack }) => rack !== null && !replicas.includes(id))
          .flatMap((to) => replicas.map((from) => replicas.map((id) => (id === from ? to.id : id))))
          .some((other) => spread(brokers, other).pairs < spread(brokers, replicas).pairs);
      expect(reported(held, brokers, up)).toEqual(held.filter(isAvoidable).map(({ partition }) => partition));
      const moves = planBalance(held, up, brokers);
      const harmful = moves.filter(({ before, replicas }) => {
        const [was, is] = [spread(brokers, before), spread(brokers, replicas)];
        const usable = replicas.filter((id) => before.includes(id) || !down.includes(id));
        return (
          is.racks < was.racks ||
          is.largest > was.largest ||
          is.pairs > was.pairs ||
          new Set(usable).size !== before.length
        );
      });
      expect(harmful).toEqual([]);
      expect(applied(held, moves).filter(isAvoidable)).toEqual([]);
      expect(planBalance(applied(held, moves), up, brokers)).toEqual([]);
    }),
    { seed: 1, numRuns: 200 },
  );
});

test("20,000 partitions that were placed without racks are repaired with the fewest copies", () => {
  const brokers = brokersIn("aaabbbccc");
  const held = partitionsOn(
    Array.from({ length: 20_000 }, (_, i) => [i % 9, (i + 1) % 9, (i + 2) % 9]),
    50,
  );
  const fewest = held.reduce((sum, { replicas }) => sum + 3 - spread(brokers, replicas).racks, 0);
  const moves = planBalance(held, brokers);
  expect(copies(moves)).toBe(fewest);
  expect(reported(applied(held, moves), brokers)).toEqual([]);
  expect(planBalance(applied(held, moves), brokers)).toEqual([]);
});

test("a repair fills a disk up to the limit, and no further", () => {
  const brokers = (usedBytes: number) => [
    ...brokersIn("aa"),
    { id: 2, rack: "b", disk: { totalBytes: 100, usedBytes } },
  ];
  expect([78, 79, 80].map((used) => copies(planBalance(partitionsOn([[0, 1]]), brokers(used))))).toEqual([1, 1, 0]);
});

test("a drain avoids the rack of a replica whose broker is down", () => {
  const brokers = brokersIn("abab");
  expect(planDrain(partitionsOn([[0, 1]]), brokers.slice(2), new Set([1]), brokers)).toMatchObject([
    { replicas: [0, 3] },
  ]);
});

test("moving a topic adds and removes replicas by rack", () => {
  const racks = new RackSpread(brokersIn("aabbcc"));
  expect(targetsOf([[0]], [0, 1, 2, 3, 4, 5], 3, racks)).toEqual([[0, 2, 4]]);
  expect(targetsOf([[0, 1, 2]], [0, 1, 2], 2, racks)).toEqual([[0, 2]]);
});

test.each([
  ["aabc", 3, { rack: "a", voters: [0, 1] }],
  ["abbc", 4, { rack: "b", voters: [1, 2] }],
  ["aabbc", 5, null],
  ["abca", 3, null],
  ["--abc", 3, null],
  ["aaa", 3, null],
  ["abc", 1, null],
])(
  "with brokers in the racks %s and %i voters, the rack whose loss would break the quorum is %j",
  (racks, voters, expected) => {
    const brokers = brokersIn(racks);
    expect(
      quorumRack(
        brokers.map(({ id }) => ({ id, role: id < voters ? "voter" : "learner" })),
        brokers,
      ),
    ).toEqual(expected);
  },
);

test.each([
  ["---", []],
  ["abca", []],
  ["abB-", ["no rack is set on broker 3", "racks b and B differ only in case"]],
])("racks %s have these likely mistakes: %j", (racks, findings) => {
  expect(rackNameNotes(brokersIn(racks)).map((note) => note.split(",")[0])).toEqual(findings);
});

test("a move warns if it drops a rack, unless each remaining replica is in a different rack", () => {
  const brokers = brokersIn("abca").map((one) => ({ ...one, isUp: true, isCordoned: false }));
  const warningOf = (replicas: readonly number[]) =>
    rackWarning(brokers, [{ topic: "t", partition: 0, bytes: 1, before: [0, 1, 2], replicas }], "choose");
  expect(warningOf([0, 1, 3])).toContain("choose a broker in rack c");
  expect(warningOf([0, 3])).toContain("rack b and c");
  expect([warningOf([3, 1, 2]), warningOf([0, 1])]).toEqual([null, null]);
});
