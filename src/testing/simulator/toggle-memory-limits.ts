/**
 * Applies a plan's tiny memory limits for replicated state. These limits would reject clients permanently, so they are
 * toggled on and off, and only in the fault phase. Limits on buffers and caches persist during the liveness checks: see
 * `machineOptions`.
 */
import { isReplicated, SHARE_NAMES } from "../../platform/world/memory-budget-split.js";
import type { Run } from "./run-types.js";

const TURN_MS = 4_000;

export function limitState({ sim, cluster, plan }: Run): void {
  if (plan.memory === undefined) return;
  const apply = (tiny: { readonly [name: string]: number }) => {
    for (const node of cluster.nodes) {
      const budget = node.current?.broker?.services.world.memoryBudget;
      if (budget === undefined) continue;
      for (const name of SHARE_NAMES.filter(isReplicated)) budget.shares[name].limitBytes = tiny[name] ?? null;
    }
  };
  const { shares } = plan.memory;
  for (let atMs = TURN_MS / 4; atMs + TURN_MS <= plan.phases.faultsMs; atMs += 2 * TURN_MS) {
    sim.at(atMs, () => apply(shares));
    sim.at(atMs + TURN_MS, () => apply({}));
  }
}
