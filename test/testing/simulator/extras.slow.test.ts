/** Features that only some seeds enable: racks, share groups and skewed clocks. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { valueOf } from "../../../src/testing/simulator/oracle/client-operation-history.js";
import { PARTS } from "../../../src/testing/simulator/default-workload-and-invariants.js";
import { drawPlan } from "../../../src/testing/simulator/plan/random-plan.js";
import { readPlan } from "../../../src/testing/simulator/plan/read-saved-plan.js";
import { runPlan } from "../../../src/testing/simulator/run-plan.js";
import { payload } from "../../../src/testing/simulator/workload/payload.js";
import { acknowledgementBatches, acquiredIn } from "../../../src/testing/simulator/workload/share-session.js";

test("optional features only add to a generated simulation plan, and most seeds get none of them", () => {
  let kept = 0;
  for (let seed = 1; seed <= 50; seed++) {
    const plain = drawPlan(seed, { extras: [] });
    const both = drawPlan(seed, { extras: ["racks", "share-groups"] });
    const { topics, clients } = plain;
    expect(readPlan(JSON.stringify(both))).toEqual(both);
    expect(both.faults).toEqual(plain.faults);
    expect(both.settings).toMatchObject(plain.settings);
    expect(both.topics.slice(0, topics.length)).toEqual(topics);
    expect(both.clients.slice(0, clients.length).map(({ name }) => name)).toEqual(clients.map(({ name }) => name));
    expect(drawPlan(seed, { faults: ["kill"] })).toEqual(drawPlan(seed, { faults: ["kill"], extras: [] }));
    if (JSON.stringify(drawPlan(seed, { tiered: false, damaged: false })) === JSON.stringify(plain)) kept++;
  }
  expect(kept).toBeGreaterThan(25);
  expect(kept).toBeLessThan(50);
});

test("about a third of the Raft plans are tiered, and the others are unchanged", () => {
  const plans = Array.from({ length: 150 }, (_, i) => drawPlan(i));
  const untiered = plans.filter(({ bucket }) => bucket === undefined);
  expect(untiered.length).toBeGreaterThan(85);
  expect(untiered.length).toBeLessThan(115);
  for (const plan of untiered) expect(plan).toEqual(drawPlan(plan.seed, { tiered: false }));
  expect(drawPlan(1, { coordination: "zookeeper", tiered: true }).bucket).toBeUndefined();
  expect(drawPlan(1, { faults: ["bucket-down"] }).bucket).toBeDefined();
});

test("skewed clocks differ by almost 15 % throughout the fault phase", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const plan = drawPlan(seed, { extras: ["skewed-clocks"] });
    const drifts = plan.faults.filter(({ kind }) => kind === "clock-drift");
    const rates = drifts.map((fault) => Number(fault.with.rate));
    expect(readPlan(JSON.stringify(plan))).toEqual(plan);
    expect(drifts.map(({ atMs, forMs }) => [atMs, forMs])).toEqual(Array(plan.nodes).fill([0, plan.phases.faultsMs]));
    expect(Math.max(...rates) / Math.min(...rates)).toBeCloseTo(1.147, 3);
  }
});

test.each([
  ["racks", ["records read from a follower", "consumer fell back from a follower"]],
  [
    "share-groups",
    [
      "last delivery of a record",
      "record delivered again by another leader",
      "dead letter written",
      "share state pruned",
    ],
  ],
])(
  "the simulation plan for mutation tests of %s passes on unmutated code and meets its coverage goals",
  async (name, points) => {
    const plan = readPlan(readFileSync(join(__dirname, `../../harness/mutants/plans/${name}.json`), "utf8"));
    const { violations, sometimes } = await runPlan(plan, PARTS);
    expect(violations).toEqual([]);
    expect(Object.keys(sometimes)).toEqual(expect.arrayContaining(points));
  },
  120_000,
);

test("a member receives a batch's acquired offsets, and treats offsets without a record as gaps", () => {
  const values = [0, 1, 2].map((counter) => ({ key: null, value: payload(valueOf(1, counter), 20), timestamp: 1 }));
  const records = buildBatch(values, { baseOffset: 10, leaderEpoch: 0 });
  const range = { firstOffset: 12n, lastOffset: 13n, deliveryCount: 2 };
  expect(acquiredIn({ records, acquiredRecords: [range] })).toEqual({
    records: [
      { offset: 12, value: valueOf(1, 2), count: 2 },
      { offset: 13, value: null, count: 2 },
    ],
    damage: null,
  });
  expect(acquiredIn({ records, acquiredRecords: [range, range] }).damage).toContain("offset 12");
});

test("acknowledgements omit abandoned records, and use a single type where possible", () => {
  const batches = acknowledgementBatches([
    { offset: 1, acknowledgeType: "accept" },
    { offset: 2, acknowledgeType: "accept" },
    { offset: 4, acknowledgeType: "release" },
    { offset: 5, acknowledgeType: "reject" },
  ]);
  expect(batches).toEqual([
    { firstOffset: 1n, lastOffset: 2n, acknowledgeTypes: [1] },
    { firstOffset: 4n, lastOffset: 5n, acknowledgeTypes: [2, 3] },
  ]);
});
