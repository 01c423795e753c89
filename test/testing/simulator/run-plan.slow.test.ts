/**
 * Full runs of a drawn plan. A seed gives the same run regardless of earlier runs or text tracing, and kills alone
 * violate nothing.
 */
import { describe, expect, test } from "vitest";
import { drawPlan } from "../../../src/testing/simulator/plan/random-plan.js";
import { PARTS } from "../../../src/testing/simulator/default-workload-and-invariants.js";
import type { FaultPlan } from "../../../src/testing/simulator/plan/plan-schema.js";
import { runPlan } from "../../../src/testing/simulator/run-plan.js";
import type { RunResult } from "../../../src/testing/simulator/run-types.js";

const LONG_MS = 120_000;
const plan = (seed: string, faults: readonly string[] = ["kill"]) =>
  drawPlan(seed, { nodes: 3, faults, faultsMs: 8_000 });
const facts = ({ traceHash, diskHash, events, violations, bites }: RunResult) => ({
  traceHash,
  diskHash,
  events,
  violations,
  bites,
});

describe("a run", () => {
  test(
    "of one plan is the same alone, after another run, and with text tracing",
    async () => {
      const alone = await runPlan(plan("d1"), PARTS);
      const other = await runPlan(plan("d2", ["isolate", "kill"]), PARTS);
      const after = await runPlan(plan("d1"), PARTS);
      const told = await runPlan(plan("d1"), PARTS, { text: true });
      expect(facts(after)).toEqual(facts(alone));
      expect(facts(told)).toEqual(facts(alone));
      expect(other.traceHash).not.toBe(alone.traceHash);
    },
    LONG_MS,
  );

  test(
    "with kills applies its faults, acknowledges records and violates nothing",
    async () => {
      const result = await runPlan(plan("k1"), PARTS);
      expect(result.violations).toEqual([]);
      expect(result.bites["kill"] ?? 0).toBeGreaterThan(0);
      expect(result.acknowledged.all + result.acknowledged.leader).toBeGreaterThan(0);
    },
    LONG_MS,
  );
});

test(
  "a healed majority, one node formerly isolated and one restarted, accepts writes without the third",
  async () => {
    const result = await runPlan(
      {
        ...plan("outside"),
        settings: { "offsets.topic.num.partitions": "1" },
        phases: { faultsMs: 12_000, coreMs: 45_000, healedMs: 40_000 },
        core: [1, 2],
        topics: [{ name: "t", partitions: 1, replicas: 3, configs: {} }],
        // A client that asks the isolated node for metadata waits for seconds, but the second fault needs a write.
        clients: ["p", "q", "r", "s"].map((name) => ({
          kind: "producer",
          name,
          topic: "t",
          acks: -1,
          idempotent: true,
          codec: "none",
          recordsPerBatch: 5,
          recordBytes: 50,
          everyMs: 50,
          inFlight: 1,
          requestTimeoutMs: 3_000,
        })),
        faults: [
          { kind: "isolate", atMs: 3_000, forMs: 60_000, nodes: [1], with: { state: "black-hole", clients: true } },
          // node 2 is back by the time only the core is running
          { kind: "one-sync-fails", atMs: 11_700, forMs: 300, nodes: [2], with: {} },
        ],
      },
      PARTS,
    );
    expect(result.violations).toEqual([]);
    expect(result.bites).toEqual({ isolate: 1, "one-sync-fails": 1 });
  },
  LONG_MS,
);

test.each([
  { state: "stalled", way: "out" },
  { state: "black-hole", way: "in" },
])("a node that starts isolated from the controller ($way) becomes ready once that controller is gone", async (cut) => {
  const result = await runPlan(
    {
      ...plan("outside"),
      settings: { "offsets.topic.num.partitions": "1" },
      phases: { faultsMs: 6_000, coreMs: 45_000, healedMs: 40_000 },
      core: [2, 3],
      topics: [{ name: "t", partitions: 1, replicas: 3, configs: {} }],
      clients: [],
      faults: [
        { kind: "names-silent", atMs: 3_000, forMs: 100, nodes: [2], with: {} },
        { kind: "kill", atMs: 4_000, forMs: 1_900, nodes: [2], with: {} },
        { kind: "one-way", atMs: 5_000, forMs: 60_000, nodes: [1], with: { ...cut, to: "one" } },
      ],
    },
    PARTS,
  );
  expect(result.violations).toEqual([]);
  expect(result.bites["one-way"]).toBe(1);
});

test(
  "disks that lie about their syncs lose acknowledged records, which client checks alone detect",
  async () => {
    const nodes = [1, 2, 3];
    const lies: FaultPlan = { kind: "lying-disk", atMs: 5_000, forMs: 14_000, nodes, with: {} };
    const darkness: FaultPlan = { kind: "power-loss", atMs: 15_000, forMs: 1_000, nodes, with: { apartMs: 0 } };
    const play = async (faults: readonly FaultPlan[]) =>
      (
        await runPlan(
          { ...drawPlan("lie-2", { nodes: 3, faults: "none", faultsMs: 20_000 }), faults },
          { ...PARTS, invariants: () => [] },
        )
      ).violations;
    expect(await play([darkness])).toEqual([]);
    const [loss] = await play([lies, darkness]);
    // whichever rule detects the loss first
    expect(["lost-write", "visible-then-gone", "end-goes-back", "sequence-forgotten"]).toContain(loss?.rule);
  },
  LONG_MS,
);

test("generating a simulation plan twice from one seed gives equal plans, which round-trip through JSON", () => {
  const drawn = plan("p1", ["kill", "power-loss"]);
  expect(plan("p1", ["kill", "power-loss"])).toEqual(drawn);
  expect(JSON.parse(JSON.stringify(drawn))).toEqual(drawn);
});
