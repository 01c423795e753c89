/** Faults that corrupt files must reach the limit of the durability guarantee, but not exceed it. */
import { expect, test } from "vitest";
import { PARTS } from "../../../src/testing/simulator/default-workload-and-invariants.js";
import { drawNarrowPlan } from "../../../src/testing/simulator/plan/narrow-fault-profiles.js";
import type { FaultPlan, Plan } from "../../../src/testing/simulator/plan/plan-schema.js";
import { firstGap, storedSegments } from "../../../src/testing/simulator/probes/intact-batches.js";
import { runPlan } from "../../../src/testing/simulator/run-plan.js";
import type { Run } from "../../../src/testing/simulator/run-types.js";

const DAMAGE_MS = 8_000;

/** Kills all nodes, corrupts as many files as possible, and reads the disks before any node restarts. */
async function afterDamage(configs: Plan["settings"], parameters: FaultPlan["with"]) {
  const base = drawNarrowPlan("1", "late-heartbeat");
  const fault = { kind: "file-removed", atMs: DAMAGE_MS, forMs: 1_000, nodes: [1, 2, 3] };
  const plan: Plan = {
    ...base,
    topics: [{ name: "t1", partitions: 1, replicas: 3, configs: { "segment.ms": "500", ...configs } }],
    clients: base.clients.map((one) => (one.kind === "producer" ? { ...one, table: { keys: 9, deleted: 0 } } : one)),
    phases: { ...base.phases, faultsMs: DAMAGE_MS + 1_000 },
    faults: [{ ...fault, with: { count: 100, restart: "kill", ...parameters } }],
  };
  let found = { damaged: 0, copies: [] as readonly number[] };
  const look = (run: Run) => {
    const logs = run.cluster.nodes.map(({ machine }) =>
      storedSegments(machine.disk.tree.find("/data/t1-0"), "written", null),
    );
    const end = Math.max(...logs.flat().map(({ base }) => base));
    const copiesOf = (offset: number) => logs.filter((log) => firstGap(log, offset, offset + 1) === null).length;
    found = { damaged: run.damaged?.all.length ?? 0, copies: Array.from({ length: end }, (_, i) => copiesOf(i)) };
    run.violate("end", "the rest of the run is not needed");
  };
  await runPlan(plan, { ...PARTS, invariants: (run) => (run.sim.at(DAMAGE_MS + 1, () => look(run)), []) });
  return { damaged: found.damaged, fewestCopies: Math.min(...found.copies) };
}

test("several replicas lose the same batch, but never the last one that has it", async () => {
  expect(await afterDamage({}, { file: "closed" })).toEqual({ damaged: 2, fewestCopies: 1 });
});

test("all replicas may be corrupted in different batches", async () => {
  expect(await afterDamage({}, { file: "closed", count: 2 })).toMatchObject({ damaged: 3 });
});

test("one replica of a compacted log stays intact", async () => {
  expect(await afterDamage({ "cleanup.policy": "compact" }, { file: "closed", count: 2 })).toMatchObject({
    damaged: 2,
  });
});

test("only one replica has a corrupt tail, and none if a single replica may commit records", async () => {
  expect(await afterDamage({}, { file: "newest", count: 1 })).toMatchObject({ damaged: 1 });
  expect(await afterDamage({ "min.insync.replicas": "1" }, { file: "newest", count: 1 })).toMatchObject({ damaged: 0 });
});
