/**
 * The memory budget is only a set of counters, so a missing or repeated release has no other symptom. See also
 * leak-check.ts.
 */
import type { MemoryBudget, MemoryShare } from "../../../platform/world/memory-budget.js";
import type { Invariant } from "./invariant.js";

export const memoryNotNegative: Invariant = {
  name: "memory-not-negative",
  source: "the memory budget",
  says: "No share of a broker's memory budget is ever negative.",
  watch({ cluster }, _, violate) {
    const shares = new WeakMap<MemoryBudget, readonly MemoryShare[]>();
    return {
      onEvent() {
        for (const { id, current } of cluster.nodes) {
          const budget = current?.worlds.broker.memoryBudget;
          if (budget === undefined) continue;
          let all = shares.get(budget);
          if (all === undefined) shares.set(budget, (all = Object.values(budget.shares)));
          for (const { name, usedBytes } of all)
            if (!(usedBytes >= 0)) violate(`broker ${id} counts ${usedBytes} bytes of the memory for ${name}`);
        }
      },
    };
  },
};
