import { expect } from "vitest";
import { PARTS } from "../../../src/testing/simulator/default-workload-and-invariants.js";
import { drawPlan } from "../../../src/testing/simulator/plan/random-plan.js";
import { runPlan } from "../../../src/testing/simulator/run-plan.js";

export async function expectGuaranteesUnderFaults(seed: string, coordination: "raft" | "zookeeper"): Promise<void> {
  const result = await runPlan(drawPlan(seed, { coordination, faultsMs: 12_000 }), PARTS);
  expect(result.violations).toEqual([]);
  expect(Object.keys(result.bites), "faults took effect").not.toEqual([]);
  expect(result.acknowledged.all + result.acknowledged.leader, "records were acknowledged").toBeGreaterThan(0);
}
