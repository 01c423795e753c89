import { expect, test } from "vitest";
import { MemoryBudget } from "../../../../src/platform/world/memory-budget.js";
import { memoryNotNegative } from "../../../../src/testing/simulator/invariants/memory-budget-counters.js";
import type { Probes } from "../../../../src/testing/simulator/probes/probe-observer.js";
import type { Run } from "../../../../src/testing/simulator/run-types.js";

test("the memory-not-negative invariant reports memory that is released twice", () => {
  const memoryBudget = new MemoryBudget({ processBytes: 2 ** 30, heapBytes: 2 ** 29 });
  const run = { cluster: { nodes: [{ id: 1, current: { worlds: { broker: { memoryBudget } } } }] } } as unknown as Run;
  const violations: string[] = [];
  const checker = memoryNotNegative.watch(run, {} as Probes, (text) => violations.push(text));
  for (const bytes of [10, -10, -10]) {
    memoryBudget.shares.replication.add(bytes);
    checker?.onEvent?.();
  }
  expect(violations).toEqual(["broker 1 counts -10 bytes of the memory for replication"]);
});
