/** How the faults of a plan begin, end and are counted, on machines whose nodes never start. */
import { expect, test } from "vitest";
import { CorruptionTracker } from "../../../src/testing/simulator/faults/corruption-tracker.js";
import { FaultSchedule } from "../../../src/testing/simulator/faults/fault-schedule.js";
import { ActiveFaults } from "../../../src/testing/simulator/faults/active-faults.js";
import { lineage } from "../../../src/testing/simulator/invariants/partition-log.js";
import type { FaultPlan } from "../../../src/testing/simulator/plan/plan-schema.js";
import { Stage } from "./invariants/staging.js";

function dealt(...faults: readonly FaultPlan[]) {
  const { run } = new Stage(lineage);
  const activeFaults = new ActiveFaults(run.sim, run.cluster);
  const dealing = new FaultSchedule(
    { ...run, plan: { ...run.plan, faults } },
    activeFaults,
    new CorruptionTracker(run.sim, run.cluster),
  );
  dealing.begin(0);
  return { sim: run.sim, activeFaults, dealing };
}

const isolated = (node: number, atMs: number, forMs: number): FaultPlan => ({
  kind: "isolate",
  atMs,
  forMs,
  nodes: [node],
  with: { state: "black-hole" },
});

test("a fault that outlasts the fault phase stays active until it is ended", async () => {
  const { sim, dealing } = dealt(isolated(1, 100, 200), isolated(2, 100, 1_000), isolated(3, 900, 10));
  const cut = () => ["n1", "n2"].map((name) => sim.network.link(name, "n3").faults.state);
  sim.at(200, () => expect(cut()).toEqual(["black-hole", "black-hole"]));
  sim.at(500, () => dealing.close());
  await sim.run(5_000);
  expect(cut()).toEqual(["up", "black-hole"]);
  dealing.end(() => true);
  expect(cut()).toEqual(["up", "up"]);
});

test("a fault counts only if it took effect at one of its own nodes", async () => {
  const frozen = (node: number): FaultPlan => ({ kind: "freeze", atMs: 100, forMs: 200, nodes: [node], with: {} });
  const { sim, dealing } = dealt(isolated(1, 100, 200), frozen(1));
  sim.at(200, () => sim.tookEffect("bytes-held", "n2", "n3"));
  await sim.run(1_000);
  expect([...dealing.effects]).toEqual([]);
  const other = dealt(isolated(1, 100, 200), frozen(2));
  other.sim.machine("n2").start();
  other.sim.at(200, () => other.sim.tookEffect("bytes-held", "n3", "n1"));
  await other.sim.run(1_000);
  expect([...other.dealing.effects]).toEqual([
    ["isolate", 1],
    ["freeze", 1],
  ]);
  expect(other.dealing.overlapped).toBe(true);
});

test("a one-time sync failure occurs only once, regardless of other disk faults", () => {
  const { sim, activeFaults } = dealt();
  const { disk } = sim.machine("n1");
  activeFaults.disk(1, { syncs: "fail-once" });
  const slow = activeFaults.disk(1, { slowness: 5 });
  expect(disk.syncOutcome()).toBe("fail");
  slow();
  expect(disk.syncOutcome()).toBe("ok");
  activeFaults.disk(1, { stalled: true });
  expect(disk.syncOutcome()).toBe("ok");
});

test("a fault that would later kill the controller ends when the first group of nodes is healed", async () => {
  const quiet = isolated(1, 100, 5_000);
  const { sim, dealing } = dealt(quiet, { ...isolated(2, 100, 5_000), with: { ...quiet.with, leaderFalls: true } });
  const cut = () => ["n1", "n2"].map((name) => sim.network.link(name, "n3").faults.state);
  await sim.run(200);
  expect(cut()).toEqual(["black-hole", "black-hole"]);
  dealing.endAt((id) => id === 3);
  expect(cut()).toEqual(["black-hole", "up"]);
});
