/** Where replicas go when brokers are drained or added. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  MAX_DISK_USAGE,
  type PlacedPartition,
  type Move,
  planBalance,
  planDrain,
  type CandidateBroker,
} from "../../../src/tools/reassign/placement.js";

const GIB = 1024 ** 3;
const room = (id: number, rack: string | null = null, used = 0, total = 100): CandidateBroker => ({
  id,
  rack,
  disk: { usedBytes: used * GIB, totalBytes: total * GIB },
});

/** Partitions on brokers 0 to 5 in up to three racks, with up to three replicas. */
const clusters = fc
  .record({
    racks: fc.integer({ min: 0, max: 3 }),
    partitions: fc.array(
      fc.record({
        topic: fc.constantFrom("a", "b", "c"),
        replicas: fc.shuffledSubarray([0, 1, 2, 3, 4, 5], { minLength: 1, maxLength: 3 }),
        gib: fc.nat(2),
      }),
      { minLength: 1, maxLength: 60 },
    ),
  })
  .map(({ racks, partitions }) => ({
    rooms: [0, 1, 2, 3, 4, 5].map((id) => room(id, racks === 0 ? null : `rack ${id % racks}`, 0, 1_000)),
    held: partitions.map(({ topic, replicas, gib }, partition): PlacedPartition => ({
      topic,
      partition,
      replicas,
      bytes: gib * GIB,
    })),
  }));

const after = (held: readonly PlacedPartition[], moves: readonly Move[]): readonly PlacedPartition[] =>
  held.map((one) => moves.find((move) => move.partition === one.partition) ?? one);
const counts = (held: readonly PlacedPartition[], rooms: readonly CandidateBroker[]) =>
  rooms.map(({ id }) => held.filter(({ replicas }) => replicas.includes(id)).length);
const racks = (rooms: readonly CandidateBroker[], replicas: readonly number[]) =>
  new Set(replicas.map((id) => rooms.find((one) => one.id === id)?.rack)).size;

test("a drain moves all replicas off the leaving brokers and no others, and keeps replication factors and racks", async () => {
  await fc.assert(
    fc.property(clusters, ({ rooms, held }) => {
      const leaving = new Set([3, 4, 5]);
      const left = rooms.filter(({ id }) => !leaving.has(id));
      const moves = planDrain(held, left, leaving);
      for (const { before, replicas } of moves) {
        expect(before.some((id) => leaving.has(id))).toBe(true);
        expect(new Set(replicas).size).toBe(before.length);
        expect(replicas.every((id) => !leaving.has(id))).toBe(true);
        for (const id of before) if (!leaving.has(id)) expect(replicas).toContain(id);
        if (!leaving.has(before[0] ?? -1)) expect(replicas[0]).toBe(before[0]);
        const possible = Math.min(new Set(left.map(({ rack }) => rack)).size, replicas.length);
        const stayed = before.filter((id) => !leaving.has(id));
        expect(racks(rooms, replicas)).toBeGreaterThanOrEqual(
          Math.min(possible, racks(rooms, stayed) + replicas.length - stayed.length),
        );
      }
      expect(after(held, moves).every(({ replicas }) => replicas.every((id) => !leaving.has(id)))).toBe(true);
    }),
  );
});

test("draining six balanced brokers to three keeps replicas and leaders balanced", () => {
  const held = Array.from({ length: 60 }, (_, partition): PlacedPartition => ({
    topic: `t${partition % 5}`,
    partition,
    bytes: GIB,
    replicas: [partition % 6, (partition + 1) % 6],
  }));
  const rooms = [0, 1, 2].map((id) => room(id));
  const then = after(held, planDrain(held, rooms, new Set([3, 4, 5])));
  expect(counts(then, rooms)).toEqual([40, 40, 40]);
  expect(rooms.map(({ id }) => then.filter(({ replicas }) => replicas[0] === id).length)).toEqual([20, 20, 20]);
});

test("too few brokers and overfull disks are rejected, with the numbers", () => {
  const held: readonly PlacedPartition[] = [
    { topic: "orders", partition: 0, replicas: [0, 1, 2], bytes: 30 * GIB },
    { topic: "small", partition: 0, replicas: [2], bytes: 0 },
  ];
  expect(() => planDrain(held, [room(0), room(1)], new Set([2]))).toThrow(
    'orders has 3 replicas of each partition, and only 2 brokers would remain (0, 1): keep more brokers, or reduce the replicas first ("kontiki topics move orders --to 0,1 --replicas 2")',
  );
  expect(() => planDrain(held.slice(1), [], new Set([2]))).toThrow(/no broker would remain: keep more brokers$/);
  // broker 1 is temporarily down
  expect(planDrain(held, [room(0), room(3)], new Set([2]))).toMatchObject([{ replicas: [0, 1, 3] }, { partition: 0 }]);
  const others = [room(0), room(1), room(3, null, 51)];
  expect(() => planDrain(held, others, new Set([2]))).toThrow(
    "30 GiB would have to move, and a disk would be more than 80 % full; no broker has enough disk space for orders-0 (30 GiB):",
  );
  expect(() => planDrain(held, others, new Set([2]))).toThrow(
    "broker 3: 51 GiB of 100 GiB used, 29 GiB left up to 80 %",
  );
  expect(planDrain(held, [room(0), room(1), room(3, null, 50)], new Set([2]))).toHaveLength(2); // exactly at the limit
  // the disk size of broker 3 is unknown
  expect(planDrain(held, [room(0), room(1), { id: 3, rack: null, disk: null }], new Set([2]))).toHaveLength(2);
});

test("disks of different sizes are filled according to their capacity", () => {
  const held = Array.from({ length: 10 }, (_, partition): PlacedPartition => ({
    topic: "t",
    partition,
    replicas: [9],
    bytes: 10 * GIB,
  }));
  const rooms = [room(0, null, 0, 25), room(1, null, 0, 1_000)];
  const then = after(held, planDrain(held, rooms, new Set([9])));
  for (const { id, disk } of rooms)
    expect(then.filter(({ replicas }) => replicas.includes(id)).length * 10 * GIB).toBeLessThanOrEqual(
      (disk?.totalBytes ?? 0) * MAX_DISK_USAGE,
    );
});

test("new brokers get their share, of empty partitions with the fewest possible moves", async () => {
  await fc.assert(
    fc.property(clusters, ({ rooms, held: sized }) => {
      const held = sized.map((one) => ({ ...one, bytes: 0 }));
      const plain = rooms.map((one) => ({ ...one, rack: null }));
      const moves = planBalance(held, plain);
      const [before, then] = [counts(held, plain), counts(after(held, moves), plain)];
      const came = moves.reduce((sum, move) => sum + move.replicas.filter((id) => !move.before.includes(id)).length, 0);
      expect(came).toBe(then.reduce((sum, count, i) => sum + Math.max(0, count - (before[i] ?? 0)), 0)); // no replica moves twice
      for (const { before: old, replicas } of moves) expect(new Set(replicas).size).toBe(old.length);
      expect(
        planBalance(after(held, moves), plain).filter((move) => move.replicas.some((id) => !move.before.includes(id))),
      ).toEqual([]); // a second balance moves no replica
    }),
  );
  const held = Array.from({ length: 60 }, (_, partition): PlacedPartition => ({
    topic: `t${partition % 5}`,
    partition,
    bytes: GIB,
    replicas: [partition % 3, (partition + 1) % 3],
  }));
  const rooms = [0, 1, 2, 3, 4, 5].map((id) => room(id, `rack ${id % 3}`));
  const moves = planBalance(held, rooms);
  const then = after(held, moves);
  expect(counts(then, rooms)).toEqual([20, 20, 20, 20, 20, 20]);
  const led = rooms.map(({ id }) => then.filter(({ replicas }) => replicas[0] === id).length);
  expect(Math.max(...led) - Math.min(...led)).toBeLessThanOrEqual(2);
  expect(then.every(({ replicas }) => racks(rooms, replicas) === 2)).toBe(true);
});

test("balancing does not fill a disk beyond the limit", () => {
  const held = Array.from({ length: 10 }, (_, partition): PlacedPartition => ({
    topic: "t",
    partition,
    replicas: [0],
    bytes: 10 * GIB,
  }));
  expect(counts(after(held, planBalance(held, [room(0), room(1, null, 60)])), [room(1)])).toEqual([2]);
});

test("a plan for thousands of partitions is computed fast enough for interactive use", () => {
  const held = Array.from({ length: 6_000 }, (_, i) => ({
    topic: `topic-${i % 50}`,
    partition: Math.floor(i / 50),
    replicas: [i % 3, (i + 1) % 3, (i + 2) % 3],
    bytes: i,
  }));
  const rooms = [0, 1, 2, 3, 4, 5].map((id) => ({ id, rack: `r${id % 3}`, disk: null }));
  const before = process.cpuUsage();
  const moves = planBalance(held, rooms);
  expect(process.cpuUsage(before).user / 1_000, "milliseconds of a processor").toBeLessThan(20_000);
  const after = new Map(moves.map((one) => [`${one.topic} ${one.partition}`, one.replicas]));
  const counts = rooms.map(
    ({ id }) => held.filter((one) => (after.get(`${one.topic} ${one.partition}`) ?? one.replicas).includes(id)).length,
  );
  expect(Math.max(...counts) - Math.min(...counts)).toBeLessThan(2);
});
