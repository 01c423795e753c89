import { expect, test } from "vitest";
import { oldSpaceFlagBytes } from "../../../src/platform/host/process/memory-limits.js";
import { ClientUsage, type MemoryClient } from "../../../src/platform/world/client-usage.js";
import { MemoryBudget } from "../../../src/platform/world/memory.js";
import { isReplicated, replicasMax, SHARE_NAMES } from "../../../src/platform/world/memory-shares.js";

const MIB = 2 ** 20;
const small = () => new MemoryBudget({ processBytes: 512 * MIB, heapBytes: 256 * MIB });
const limitsOf = ({ shares }: MemoryBudget) => SHARE_NAMES.filter(isReplicated).map((name) => shares[name].limitBytes);

test("a heap limit that the container cannot back does not enlarge the shares", () => {
  expect(limitsOf(new MemoryBudget({ processBytes: 512 * MIB, heapBytes: 4_096 * MIB }))).toEqual(limitsOf(small()));
});

test("the last heap flag counts", () => {
  expect(oldSpaceFlagBytes("--max-old-space-size=512 --max_old_space_size=96")).toBe(96 * MIB);
  expect(oldSpaceFlagBytes("--inspect")).toBe(Infinity);
});

test("a large broker accepts only the state that the smallest one can hold, until that one has grown", () => {
  const large = new MemoryBudget({ processBytes: 4_096 * MIB, heapBytes: 2_048 * MIB });
  const [own, requests] = [limitsOf(large), large.shares.requests.limitBytes];
  large.adjust(256 * MIB, 100);
  expect([limitsOf(large), large.shares.requests.limitBytes]).toEqual([limitsOf(small()), requests]);
  expect(large.shares.groups.loweredBy).toBe("a broker with less memory");
  large.adjust(Infinity, 100);
  expect(limitsOf(large)).toEqual(own);
});

test.each([0, 4_000, 9_000, replicasMax(256 * MIB, 0)])("%i replicas and all state fit 70 %% of the heap", (count) => {
  const budget = small();
  budget.adjust(Infinity, count);
  const stateBytes = limitsOf(budget).reduce((sum, bytes) => sum + bytes);
  expect(stateBytes).toBeGreaterThan(50 * MIB);
  expect(stateBytes + budget.shares.partitions.usedBytes).toBeLessThanOrEqual(0.7 * 256 * MIB);
});

const letters = (i: number) => String(i).replace(/\d/g, (digit) => "ghijklmnop"[Number(digit)] ?? "");
const client = (clientId: string, host: string): MemoryClient => ({ principal: "User:app", clientId, host });

test.each([
  ["one client", () => client("leak-1", "a"), client("leak-1", "a")],
  ["numbered clients on many hosts", (i: number) => client(`leak-${i}`, `h${i}`), client("leak-*", "*")],
  ["random client ids on one host", (i: number) => client(`x${letters(i)}`, "a"), client("*", "a")],
  ["no client in particular", (i: number) => client(`x${letters(i)}`, `h${i}`), undefined],
])("among 2,000 other clients, the growth is traced to %s", (_, leaker, named) => {
  const usage = new ClientUsage();
  for (let i = 0; i < 2_000; i++) {
    usage.add(client(letters(i), `other${i}`), 100, Infinity);
    usage.add(leaker(i), 100, Infinity);
  }
  expect(usage.top()?.client).toEqual(named);
  expect(usage.top()?.fraction ?? 0).toBeLessThanOrEqual(0.5);
});

test("a client whose growth lies long back is no longer named", () => {
  const usage = new ClientUsage();
  for (let i = 0; i < 1_000; i++) usage.add(i < 970 ? client("old", "a") : client("new", "b"), 100, 1_000);
  expect(usage.top()?.client.clientId).toBe("new");
});
