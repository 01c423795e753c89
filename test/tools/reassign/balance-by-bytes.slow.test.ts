/** Plans for skewed partition sizes, checked against bounds that are computed without the planner. */
import { expect, test } from "vitest";
import { fittingMoves } from "../../../src/tools/reassign/disk-space-check.js";
import { usageReport } from "../../../src/tools/reassign/usage-report.js";
import {
  type CandidateBroker,
  type PlacedPartition,
  planBalance,
  planBalanceStages,
  planDrain,
} from "../../../src/tools/reassign/placement.js";

const GIB = 1024 ** 3;
type Held = readonly PlacedPartition[];
const range = (length: number) => Array.from({ length }, (_, i) => i);
const sum = (all: readonly number[]) => all.reduce((a, b) => a + b, 0);
const on = (held: Held, id: number) => held.filter(({ replicas }) => replicas.includes(id));
const bytesOn = (held: Held, id: number) => sum(on(held, id).map(({ bytes }) => bytes));
const partitions = (count: number, of: (i: number) => readonly [gib: number, ...replicas: number[]]): Held =>
  range(count).map((partition) => {
    const [gib, ...replicas] = of(partition);
    return { topic: `t${partition % 50}`, partition, replicas, bytes: Math.round(gib * GIB) };
  });
const seeded = (state: number) => () => (state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0) / 2 ** 32;

/** Executes a plan in the worst order: all copies of a stage end before any source frees space. */
function balanced(start: Held, totals: readonly number[], { racks = 0, foreign = [0] } = {}) {
  let [held, copied] = [start, 0];
  const used = (id: number) => bytesOn(held, id) + (foreign[id] ?? 0);
  const brokers = totals.map((totalBytes, id) => ({
    id,
    rack: racks === 0 ? null : `r${id % racks}`,
    disk: { totalBytes, usedBytes: used(id) },
  }));
  const stages = [...planBalanceStages(held, brokers)];
  for (const moves of stages) {
    for (const [id, total] of totals.entries()) {
      const coming = bytesOn(
        moves.filter(({ before }) => !before.includes(id)),
        id,
      );
      if (coming > 0) expect(used(id) + coming).toBeLessThanOrEqual(0.8 * total + 1);
      copied += coming;
    }
    const moved = new Map(moves.map((move) => [move.partition, move]));
    held = held.map((one) => moved.get(one.partition) ?? one);
  }
  const shares = totals.map(
    (total) => (sum(start.map((one) => one.bytes * one.replicas.length)) * total) / sum(totals),
  );
  return {
    held,
    copied,
    stages,
    shares,
    skew: Math.max(...shares.map((share, id) => Math.abs(bytesOn(held, id) / share - 1))),
    /** No plan makes the brokers even with fewer bytes, even if it could split partitions. */
    minimum: sum(shares.map((share, id) => Math.max(0, share - bytesOn(start, id)))),
  };
}

test("skewed clusters end within 10 % of even, copying at most 1.3 times the minimum, and stay stable", () => {
  const random = seeded(1);
  const below = (n: number) => Math.floor(random() * n);
  let checked = 0;
  for (const run of range(300)) {
    const [old, added, factor, tail] = [3 + below(4), below(4), 1 + below(3), 1 + below(8)];
    const start = partitions(10 + below(200), () => {
      const first = below(old);
      return [
        (0.01 * Math.exp(tail * random())) / (run % 3 === 0 ? random() : 1),
        ...range(factor).map((i) => (first + i) % old),
      ];
    });
    const fullest = Math.max(...range(old).map((id) => bytesOn(start, id))) / (0.2 + 0.75 * random());
    const totals = range(old + added).map(() => fullest * (run % 2 === 0 ? 1 : 1 + random()));
    const { held, copied, minimum, skew, shares } = balanced(start, totals);
    expect(balanced(held, totals).stages, `run ${run}`).toEqual([]);
    const sizes = start.map(({ bytes }) => bytes);
    // A broker has at most one replica of each partition, and needs the space for its share.
    if (Math.max(...shares) > sum(sizes) || sum(shares) > 0.75 * sum(totals)) continue;
    const noisy = held.map((one) => ({ ...one, bytes: Math.round(one.bytes * (0.98 + 0.04 * random())) }));
    if (Math.max(...sizes) > Math.min(...shares) / 4) continue;
    checked++;
    expect(skew, `run ${run}`).toBeLessThanOrEqual(0.1);
    expect(copied, `run ${run}`).toBeLessThanOrEqual(1.3 * minimum);
    if (copied > 0) expect(balanced(noisy, totals).stages, `run ${run}`).toEqual([]);
  }
  expect(checked).toBeGreaterThan(100);
});

const disks = (count: number, gib = 100) => range(count).map(() => gib * GIB);

test("three new brokers get half of the bytes of single-partition topics", () => {
  expect(
    balanced(
      partitions(48, (i) => [i < 12 ? 10 : 0.3, i % 3]),
      disks(6),
    ).skew,
  ).toBeLessThan(0.1);
});

test("three disks at 90 % and three at 1 % become even, although their replica counts were equal", () => {
  expect(
    balanced(
      partitions(60, (i) => [i % 6 < 3 ? 9 : 0.1, i % 6]),
      disks(6),
    ).skew,
  ).toBeLessThan(0.1);
});

test("large partitions are not exchanged for a small gain", () => {
  const held = partitions(4, (i) => (i < 2 ? [10, 0] : [8, 1]));
  expect(balanced(held, disks(2)).copied).toBe(0);
});

test("other files displace replicas only from a disk that is too full", () => {
  const held = partitions(60, (i) => [1, i % 3]);
  expect([50, 70].map((gib) => balanced(held, disks(3), { foreign: [gib * GIB] }).copied / GIB)).toEqual([0, 10]);
});

test("a full disk receives replicas only after earlier moves have freed space on it", () => {
  const { stages, held } = balanced(
    partitions(30, (i) => (i < 10 ? [9, 0] : [0.0001, 1])),
    disks(2),
  );
  expect([stages.length, on(held, 0).length]).toEqual([2, 15]);
});

test("leader traffic is balanced without copying, unless it is nearly even or unknown", () => {
  const plan = (traffic: (i: number) => number | null) =>
    balanced(
      partitions(12, (i) => [1, i % 2, (i + 1) % 2]).map((one, i) => ({ ...one, traffic: traffic(i) })),
      disks(2),
    );
  const { held, copied } = plan((i) => (i % 2 === 0 ? 1e6 : 0));
  expect([copied, sum(held.map((one) => (one.replicas[0] === 0 ? (one.traffic ?? 0) : 0)))]).toEqual([0, 3e6]);
  expect(plan((i) => (i % 2 === 0 ? 1.4e6 : 1e6)).stages).toEqual([]);
  expect(plan(() => null).stages).toEqual([]);
});

test("a drain needs space in one log directory, above its reserve and after ongoing copies", () => {
  const dir = (path: string, used: number, reserve = 0) => ({
    path,
    totalBytes: 100 * GIB,
    usedBytes: used * GIB,
    reserveBytes: reserve * GIB,
  });
  const drain = (logDirs: NonNullable<CandidateBroker["logDirs"]>, more: Held = []) =>
    planDrain(
      [...partitions(1, () => [30, 9]), ...more],
      [{ id: 0, rack: null, disk: dir("", 0), logDirs }],
      new Set([9]),
    );
  expect(drain([dir("a", 60), dir("b", 50)])).toMatchObject([{ targets: [{ broker: 0, path: "b" }] }]);
  expect(() => drain([dir("a", 60), dir("b", 51)])).toThrow("enough disk space");
  expect(drain([dir("a", 50, 8)])).toHaveLength(1);
  // Early deletion starts at twice the reserve.
  expect(() => drain([dir("a", 50, 10)])).toThrow("enough disk space");
  expect(() => drain([dir("a", 50)], [{ topic: "u", partition: 0, replicas: [0], adding: [0], bytes: GIB }])).toThrow(
    "enough disk space",
  );
});

test("a batch fits on the disks as measured, even if they are one file system", () => {
  const moves = partitions(4, (i) => [10, i % 2]).map((one, i) => ({
    ...one,
    before: [9],
    targets: [{ broker: i % 2, path: "d" }],
  }));
  const batch = (...used: number[]) =>
    fittingMoves(
      moves,
      used.map((gib, broker) => ({ broker, path: "d", totalBytes: 100 * GIB, usedBytes: gib * GIB })),
    ).length;
  expect([batch(60, 50), batch(60, 60), batch(75, 75), batch(76, 0)]).toEqual([4, 2, 1, 0]);
});

test("a move between brokers on one file system does not change its projected usage", () => {
  const one = { topic: "t", partition: 0, replicas: [0], bytes: 20, leader: 0, adding: [], removing: [] };
  const disk = { totalBytes: 100, usedBytes: 50 };
  const projected = (...hosts: string[]) => {
    const brokers = hosts.map((host, id) => {
      const logDirs = [{ ...disk, sizes: new Map(id === 0 ? [["t-0", 20]] : []) }];
      return { id, host, rack: null, isUp: true, isCordoned: false, disk, logDirs };
    });
    const { usage } = usageReport({ brokers, partitions: [one] }, [{ ...one, before: [0], replicas: [1] }]);
    return usage.map(({ after }) => after.usedBytes);
  };
  expect(projected("a", "a")).toEqual([50, 50]);
  expect(projected("a", "b")).toEqual([30, 70]);
});

test("a partition without a leader stays where it is", () => {
  const held = partitions(4, () => [1, 0]).map((one) => ({ ...one, leader: -1 }));
  expect(
    planBalance(
      held,
      range(2).map((id) => ({ id, rack: null, disk: null })),
    ),
  ).toEqual([]);
});

test("20,000 partitions are planned for 30 brokers in seconds, and keep their racks", () => {
  const random = seeded(2);
  const start = partitions(20_000, (i) => [0.002 * Math.exp(7 * random()), i % 15, (i + 1) % 15, (i + 2) % 15]);
  const before = process.cpuUsage();
  const { held, skew, copied, minimum } = balanced(
    start.map((one) => ({ ...one, traffic: one.bytes / 1_000 })),
    disks(30, 2_000),
    { racks: 3 },
  );
  expect(process.cpuUsage(before).user / 1e6, "CPU seconds").toBeLessThan(20);
  expect(skew).toBeLessThan(0.1);
  expect(copied).toBeLessThan(1.3 * minimum);
  expect(Math.max(...range(30).map((id) => on(held, id).length))).toBeLessThan(2_400);
  expect(held.every(({ replicas }) => new Set(replicas.map((id) => id % 3)).size === 3)).toBe(true);
});

test("a second run moves no leader if traffic estimates drift across the limit for quiet partitions", () => {
  const brokers = range(5).map((id) => ({ id, rack: null, disk: null }));
  for (const seed of range(100)) {
    const random = seeded(seed);
    const start = partitions(30, (i) => [0, ...range(5).map((id) => (id + (i < 5 ? i : i % 2)) % 5)]).map((one, i) => ({
      ...one,
      traffic: i < 5 ? 1e6 : random() * (i < 12 ? 1_000 : 20_000),
    }));
    const moved = new Map(planBalance(start, brokers).map((move) => [move.partition, move]));
    expect(moved.size).toBeGreaterThan(0);
    const later = start.map((one) => ({ ...(moved.get(one.partition) ?? one), traffic: one.traffic * 0.85 }));
    expect(planBalance(later, brokers), `seed ${seed}`).toEqual([]);
  }
  for (const traffic of [0, 9_000])
    expect(
      planBalance(
        partitions(10, () => [0, ...range(5)]).map((one) => ({ ...one, traffic })),
        brokers,
      ),
    ).toHaveLength(8);
});
