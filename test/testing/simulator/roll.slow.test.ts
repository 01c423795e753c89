/**
 * A Kubernetes-style rolling restart under producers that demand the strongest guarantees. Clients must see only errors
 * from which they recover automatically.
 */
import { expect, test } from "vitest";
import { PARTS } from "../../../src/testing/simulator/default-workload-and-invariants.js";
import type { Plan } from "../../../src/testing/simulator/plan/plan-schema.js";
import { runPlan } from "../../../src/testing/simulator/run-plan.js";
import type { Run } from "../../../src/testing/simulator/run-types.js";

const producer = {
  kind: "producer",
  topic: "t",
  acks: -1,
  idempotent: true,
  codec: "none",
  recordsPerBatch: 5,
  recordBytes: 100,
  everyMs: 300,
  inFlight: 5,
  requestTimeoutMs: 5_000,
} as const;

const roll: Plan = {
  version: 1,
  seed: "roll",
  nodes: 3,
  phases: { faultsMs: 60_000, coreMs: 5_000, healedMs: 20_000 },
  core: [1, 2, 3],
  settings: { "kontiki.stop.wait.ms": "15000" },
  topics: [{ name: "t", partitions: 3, replicas: 3, configs: {} }],
  clients: [
    { ...producer, name: "one" },
    { ...producer, name: "two" },
  ],
  faults: [{ kind: "rolling-restart", atMs: 8_000, forMs: 50_000, nodes: [3, 2, 1], with: { downMs: 500 } }],
};

test("three nodes are restarted in turn, each only when the others can serve without it", async () => {
  const seen: Run[] = [];
  const workload = (run: Run) => {
    seen.push(run);
    return PARTS.workload(run);
  };
  const { violations, requests, acknowledged } = await runPlan(roll, { ...PARTS, workload });
  expect(violations).toEqual([]);
  expect(seen[0]?.sim.effects.get("stopped")).toBe(3);
  expect(requests.failed).toBe(0);
  expect(acknowledged.all).toBeGreaterThan(1_000);
});

/**
 * As in Kubernetes: node 3 is asked to stop while node 1 is dead, and when node 1 returns, it is unreachable by name
 * for a few seconds.
 */
const overDead: Plan = {
  ...roll,
  seed: "roll-over-dead",
  phases: { faultsMs: 40_000, coreMs: 5_000, healedMs: 20_000 },
  settings: { "kontiki.stop.wait.ms": "25000" },
  // the producers' own pauses last at most ten times this interval
  clients: ["one", "two"].map((name) => ({ ...producer, name, everyMs: 150 })),
  faults: [
    { kind: "controlled-stop", atMs: 6_000, forMs: 10_000, nodes: [1], with: {} },
    { kind: "rolling-restart", atMs: 11_000, forMs: 25_000, nodes: [3], with: { downMs: 500 } },
    {
      kind: "refused-dials",
      atMs: 15_900,
      forMs: 6_000,
      nodes: [1],
      with: { from: "all", clients: true, reset: false },
    },
  ],
};

test("a node that is not reachable yet does not allow another node to stop", async () => {
  const longest = new Map<number, number>();
  let stopped = 0;
  const workload = (run: Run) => {
    const moved = new Map<number, { readonly to: number; readonly atMs: number }>();
    const look = () => {
      for (const { current } of run.cluster.nodes) {
        for (const one of current?.process.ended === false
          ? (current.broker?.inspectReplicas().partitions ?? [])
          : []) {
          const before = moved.get(one.partition) ?? { to: 0, atMs: run.sim.nowMs };
          if (one.highWatermark <= before.to) continue;
          longest.set(one.partition, Math.max(longest.get(one.partition) ?? 0, run.sim.nowMs - before.atMs));
          moved.set(one.partition, { to: one.highWatermark, atMs: run.sim.nowMs });
        }
      }
      stopped = run.sim.effects.get("stopped") ?? 0;
      if (run.sim.nowMs < overDead.phases.faultsMs) run.sim.at(run.sim.nowMs + 50, look);
    };
    run.sim.at(10_000, look);
    return PARTS.workload(run);
  };
  const { violations, requests } = await runPlan(overDead, { ...PARTS, workload });
  expect(violations).toEqual([]);
  expect(requests.failed).toBe(0);
  expect([stopped, longest.size]).toEqual([2, 3]); // no node was killed, and all partitions were checked
  expect(Math.max(...longest.values())).toBeLessThan(2_000);
});
