/** Plans with slow hardware, and the liveness checks that run on it. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { EXCUSES } from "../../../src/testing/simulator/invariant-exemptions.js";
import { PARTS } from "../../../src/testing/simulator/default-workload-and-invariants.js";
import { producedBytesPerSecond } from "../../../src/testing/simulator/plan/random-slow-links.js";
import { drawNarrowPlan, NARROW_PROFILES } from "../../../src/testing/simulator/plan/narrow-fault-profiles.js";
import { drawPlan } from "../../../src/testing/simulator/plan/random-plan.js";
import { readPlan } from "../../../src/testing/simulator/plan/read-saved-plan.js";
import { runPlan } from "../../../src/testing/simulator/run-plan.js";

test("drawn plans are valid, and their producers use less than half of the slowest link", () => {
  const plans = Array.from({ length: 110 }, (_, i) => [drawPlan(i), drawNarrowPlan(String(i))]).flat();
  for (const plan of plans) {
    expect(readPlan(JSON.stringify(plan))).toEqual(plan);
    for (const { bytesPerSecond = Infinity } of plan.hardware ?? [])
      expect(producedBytesPerSecond(plan)).toBeLessThan(bytesPerSecond / 2);
  }
  expect(plans.filter(({ hardware }) => hardware !== undefined).length).toBeGreaterThan(50);
});

test("hardware of an unknown node, or a link without bandwidth, is rejected", () => {
  const read = (slow: object) => () => readPlan(JSON.stringify({ ...drawNarrowPlan("0"), hardware: [slow] }));
  expect(read({ node: 4, fromMs: 0 })).toThrow("hardware[0].node");
  expect(read({ node: 3, fromMs: 0, bytesPerSecond: 0 })).toThrow("hardware[0].bytesPerSecond");
});

test("the link stays slow and the producer keeps writing while a replica has to catch up", async () => {
  const plan = drawNarrowPlan("1", "slow-link");
  const bytesPerSecond = Math.round(0.9 * producedBytesPerSecond(plan));
  const hardware = (plan.hardware ?? []).map((one) => ({ ...one, bytesPerSecond }));
  const { violations } = await runPlan({ ...plan, hardware, phases: { ...plan.phases, healedMs: 90_000 } }, PARTS);
  expect(violations).toMatchObject([{ rule: "healed-liveness" }]);
});

test("a cluster with full ISRs that acknowledges nothing is not live", async () => {
  const plan = drawNarrowPlan("1", "late-heartbeat");
  const topics = plan.topics.map((topic) => ({ ...topic, configs: { "max.message.bytes": "70" } }));
  const { violations, excuses } = await runPlan({ ...plan, topics, faults: [] }, PARTS);
  expect(violations).toMatchObject([{ rule: "write-liveness" }]);
  expect(excuses).toEqual({});
});

test("a simulation run counts how often it exempts a failure from an invariant, such as for a slow disk", async () => {
  const { violations, excuses } = await runPlan(drawNarrowPlan("1", "stalled-directory"), PARTS);
  expect([violations, excuses]).toEqual([[], { "slow-disk": 1 }]);
});

test("the manual lists every invariant exemption and every slow-hardware profile of the simulator", () => {
  const page = (name: string) => readFileSync(join(__dirname, "../../../docs/internals", name), "utf8");
  for (const excuse of EXCUSES) expect(page("invariants.md")).toContain(`| \`${excuse}\``);
  for (const profile of NARROW_PROFILES) expect(page("simulator.md")).toContain(`\`${profile}\``);
});
