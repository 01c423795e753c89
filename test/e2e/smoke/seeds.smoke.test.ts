/** A few short runs of the whole cluster in the simulator. `.ci/run` plays many more, by test/harness/swarm/run.mjs. */
import { expect, test } from "vitest";
import { PARTS } from "../../../src/testing/simulator/default-workload-and-invariants.js";
import { drawPlan } from "../../../src/testing/simulator/plan/random-plan.js";
import { runPlan } from "../../../src/testing/simulator/run-plan.js";

test.each([
  ["1", "raft"],
  ["2", "raft"],
  ["3", "zookeeper"],
] as const)("seed %s on %s keeps every guarantee under faults", async (seed, coordination) => {
  const result = await runPlan(drawPlan(seed, { coordination, faultsMs: 12_000 }), PARTS);
  expect(result.violations).toEqual([]);
  expect(Object.keys(result.bites), "faults took effect").not.toEqual([]);
  expect(result.acknowledged.all + result.acknowledged.leader, "records were acknowledged").toBeGreaterThan(0);
});
