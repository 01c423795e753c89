import * as fc from "fast-check";
import { expect, test } from "vitest";
import { describeShare, memoryPressure } from "../../../src/broker/server/describe-memory-pressure.js";
import type { Clock } from "../../../src/platform/world/clock.js";
import { oldSpaceFlagBytes } from "../../../src/platform/host/process/memory-limits.js";
import { ClientMemoryUsage, type MemoryClient } from "../../../src/platform/world/client-memory-usage.js";
import { MemoryBudget } from "../../../src/platform/world/memory-budget.js";
import {
  isReplicated,
  replicasMax,
  SHARE_NAMES,
  type ShareName,
} from "../../../src/platform/world/memory-budget-split.js";

const MIB = 2 ** 20;
const small = () => new MemoryBudget({ processBytes: 512 * MIB, heapBytes: 256 * MIB });
const limitsOf = ({ shares }: MemoryBudget) => SHARE_NAMES.filter(isReplicated).map((name) => shares[name].limitBytes);

test("a heap limit above the container's memory does not enlarge the memory budgets", () => {
  expect(limitsOf(new MemoryBudget({ processBytes: 512 * MIB, heapBytes: 4_096 * MIB }))).toEqual(limitsOf(small()));
});

test("the last heap flag counts", () => {
  expect(oldSpaceFlagBytes("--max-old-space-size=512 --max_old_space_size=96")).toBe(96 * MIB);
  expect(oldSpaceFlagBytes("--inspect")).toBe(Infinity);
});

test("a large broker accepts only the state that the smallest one can hold, until that one has grown", () => {
  const large = new MemoryBudget({ processBytes: 4_096 * MIB, heapBytes: 2_048 * MIB });
  const [own, requests] = [limitsOf(large), large.shares.requests.limitBytes];
  large.adjust(256 * MIB, 0);
  expect([limitsOf(large), large.shares.requests.limitBytes]).toEqual([limitsOf(small()), requests]);
  expect(large.shares.groups.loweredBy).toBe("a broker with less memory");
  large.adjust(Infinity, 0);
  expect(limitsOf(large)).toEqual(own);
});

const letters = (i: number) => String(i).replace(/\d/g, (digit) => "ghijklmnop"[Number(digit)] ?? "");
const client = (clientId: string, host: string): MemoryClient => ({ principal: "User:app", clientId, host });

const STEP_BYTES = 20_000;

/** Adds new state until it is rejected. @returns the fraction of the limit that is in use then */
function leak(budget: MemoryBudget, name: ShareName, sender: (i: number) => MemoryClient, maxBytes = Infinity): number {
  const share = budget.shares[name];
  for (let i = 0; i * STEP_BYTES < maxBytes && share.admits("new", sender(i)); i++) {
    share.add(STEP_BYTES);
    share.attribute(sender(i), STEP_BYTES);
  }
  return budget.claimedBytes / budget.limitBytes;
}

const KINDS = ["producers", "groups", "transactions", "share-state", "share-sessions"] as const;
const innocent = client("payments-1", "z");
const startsAnything = ({ shares }: MemoryBudget) => KINDS.every((name) => shares[name].admits("new", innocent));

test.each(KINDS)("%s alone may use three quarters of the limit, and other clients can still start", (name) => {
  const budget = small();
  expect(leak(budget, name, (i) => client(`job-${i}`, "a"))).toBeCloseTo(0.75, 3);
  expect(budget.shares[name].fillRatio()).toBeCloseTo(1, 2);
  expect(startsAnything(budget)).toBe(true);
});

test.each([0, 4_000, 9_000, replicasMax(256 * MIB, 0)])(
  "with %i replicas, twenty leaking applications stay within the limit and leave memory for a small one",
  (count) => {
    const budget = small();
    budget.adjust(Infinity, count);
    for (let i = 0; i < 20; i++) {
      const fill = leak(budget, KINDS[i % KINDS.length] ?? "groups", () => client(letters(i), `host${i}`));
      expect(fill).toBeGreaterThanOrEqual(0.75);
      expect(fill).toBeLessThan(0.9);
    }
    expect(startsAnything(budget)).toBe(true);
  },
);

test("a broker nearly full of producer state still admits a small group, but not a client that leaks them", () => {
  const budget = small();
  budget.shares.producers.add(0.95 * budget.limitBytes);
  expect(leak(budget, "groups", () => client("leak", "a"))).toBeLessThan(1);
  expect(budget.shares.groups.admits("new", innocent)).toBe(true);
});

test("the maximum replica count leaves memory for new clients, even with memory reserved for groups", () => {
  const budget = small();
  budget.shares.groups.setWeight(3);
  budget.shares.groups.add(0.07 * budget.limitBytes);
  budget.adjust(Infinity, replicasMax(256 * MIB, budget.stateBytes));
  expect(startsAnything(budget)).toBe(true);
});

test("whatever the mix of state, a warning precedes the first rejection", async () => {
  const fills = fc.array(fc.double({ min: 0, max: 0.2, noNaN: true }), { minLength: 5, maxLength: 5 });
  const check = (others: number[], replicas: number) => {
    const memoryBudget = small();
    const { groups } = memoryBudget.shares;
    memoryBudget.adjust(Infinity, replicas);
    KINDS.forEach(
      (name, i) => name === "groups" || memoryBudget.shares[name].add((others[i] ?? 0) * memoryBudget.limitBytes),
    );
    leak(memoryBudget, "groups", () => client("leak", "a"));
    groups.add(-0.05 * groups.usedBytes);
    const warnings = memoryPressure({ memoryBudget, clock: { nowMs: () => 0 } as Clock });
    expect(warnings.map(({ share }) => share)).toContain("groups");
  };
  await fc.assert(fc.property(fills, fc.integer({ min: 0, max: 13_000 }), check), { seed: 1, numRuns: 30 });
});

test("the client that holds the most is rejected first, even if another one is growing", () => {
  const budget = small();
  const [large, growing] = [client("large", "a"), client("growing", "b")];
  leak(budget, "groups", () => large, 0.5 * budget.limitBytes);
  leak(budget, "groups", () => growing, 0.26 * budget.limitBytes);
  expect([large, growing].map((one) => budget.shares.groups.admits("new", one))).toEqual([false, true]);
});

test("an application with the default client id can start while one of that name leaks on eight other hosts", () => {
  const budget = small();
  leak(budget, "producers", (i) => client(`producer-${i}`, `host${i % 8}`));
  expect(budget.shares.producers.admits("new", client("producer-1", "z"))).toBe(true);
});

/** Returns a new budget that has loaded the groups of another. */
function restarted({ shares }: MemoryBudget): MemoryBudget {
  const budget = small();
  budget.shares.groups.add(shares.groups.usedBytes);
  return budget;
}

test("a client that leaks through ten restarts leaves memory for other clients and for new topics", () => {
  let budget = small();
  for (let i = 0; i <= 10; i++) leak((budget = restarted(budget)), "groups", () => client("leak", "a"));
  expect(startsAnything(budget)).toBe(true);
  expect(replicasMax(256 * MIB, budget.stateBytes)).toBeGreaterThan(100);
});

test("after a restart, the first small client is not blamed for the memory that reloaded state uses", () => {
  const before = small();
  leak(before, "groups", () => client("leak", "a"));
  const memoryBudget = restarted(before);
  leak(memoryBudget, "groups", () => innocent, 0.005 * memoryBudget.limitBytes);
  expect(startsAnything(memoryBudget)).toBe(true);
  expect(describeShare(memoryBudget.shares.groups, false).detail).toMatch(/is nearly exhausted$/);
});

test("other state can prevent new replicas, but does not put the existing ones over their limit", () => {
  const budget = small();
  budget.shares.transactions.add(0.9 * budget.limitBytes);
  budget.adjust(Infinity, 100);
  expect(budget.shares.partitions.fillRatio()).toBe(1);
  expect(describeShare(budget.shares.partitions, false).detail).toMatch(/other kinds of state\) is exhausted$/);
});

test("a client is no longer blamed once its state has expired", () => {
  const budget = small();
  const { producers } = budget.shares;
  leak(budget, "producers", () => innocent);
  producers.add(-producers.usedBytes);
  leak(budget, "producers", () => client("leak", "a"));
  expect(startsAnything(budget)).toBe(true);
});

test("requests and connections borrow the memory that state leaves unused, and return it", () => {
  const budget = small();
  const limits = () =>
    (["requests", "responses", "connections"] as const).map((name) => budget.shares[name].limitBytes >> 20);
  expect(limits()).toEqual([121, 76, 192]);
  budget.shares.groups.add(budget.limitBytes);
  budget.adjust(Infinity, 0);
  expect(limits()).toEqual([32, 32, 128]);
});

test("connection memory beyond its own budget reduces the memory available for group state", () => {
  const budget = small();
  budget.shares.connections.add(192 * MIB);
  leak(budget, "groups", () => client("leak", "a"));
  expect(budget.shares.groups.usedBytes / MIB).toBeCloseTo(0.75 * 0.7 * 256 - 64, 0);
});

test.each([
  ["one client", () => client("leak-1", "a"), client("leak-1", "a")],
  ["numbered clients on many hosts", (i: number) => client(`leak-${i}`, `h${i}`), client("leak-*", "*")],
  ["random client ids on one host", (i: number) => client(`x${letters(i)}`, "a"), client("*", "a")],
  ["no client in particular", (i: number) => client(`x${letters(i)}`, `h${i}`), undefined],
])("among 2,000 other clients, the growth is traced to %s", (_, leaker, named) => {
  const usage = new ClientMemoryUsage();
  for (let i = 0; i < 2_000; i++) {
    usage.add(client(letters(i), `other${i}`), 100, Infinity);
    usage.add(leaker(i), 100, Infinity);
  }
  expect(usage.top()?.client).toEqual(named);
  expect(usage.top()?.fraction ?? 0).toBeLessThanOrEqual(0.5);
});

test("a client that stopped growing long ago is no longer named", () => {
  const usage = new ClientMemoryUsage();
  for (let i = 0; i < 1_000; i++) usage.add(i < 970 ? client("old", "a") : client("new", "b"), 100, 1_000);
  expect(usage.top()?.client.clientId).toBe("new");
});
