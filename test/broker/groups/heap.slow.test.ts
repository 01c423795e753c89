/** Compares the estimated size of groups with the memory that unloading them frees. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { beforeAll, expect, test } from "vitest";
import { commit, join, KINDS, range, shareOf, started } from "./crowd.js";
import { Producer, TransactionsOf } from "./producer.js";
import type { StreamsSim } from "./streams/sim.js";

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

/**
 * V8 frees unused bytecode only after several collections. Bytecode of earlier test files must not count as group
 * memory.
 */
function flushBytecode(): void {
  for (let i = 0; i < 10; i++) collect();
}

function liveBytes(): number {
  collect();
  collect();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

type Create = (sim: StreamsSim, groupId: string, index: number) => Promise<unknown>;

const CASES: readonly (readonly [string, number, Create])[] = [
  ["offsets", 1_500, (sim, id) => sim.now(commit(sim, id, range(50).reverse()))],
  ["offsets with metadata", 300, (sim, id) => sim.now(commit(sim, id, range(50), "日".repeat(40)))],
  [
    "pending offsets",
    1_500,
    (sim, group, i) => new Producer(sim, new TransactionsOf(sim), BigInt(i)).committed(1, { group }),
  ],
  ...KINDS.map((kind) => [`${kind} groups`, 800, ((sim, id) => join(sim, kind, id, `${id}0`)) as Create] as const),
];

beforeAll(flushBytecode, 60_000);

test.each(CASES)("the heap estimate covers %s", async (_, count, create) => {
  const sim = await started();
  for (const i of range(count)) await create(sim, `group ${i}`, i);
  await sim.clock.advance(6_000);
  const [estimate, before] = [shareOf(sim).usedBytes, liveBytes()];
  sim.resign();
  await sim.clock.advance(60_000);
  const ratio = (before - liveBytes()) / estimate;
  expect(shareOf(sim).usedBytes).toBe(0);
  expect(ratio).toBeGreaterThan(0.4);
  expect(ratio).toBeLessThan(1.3);
});
