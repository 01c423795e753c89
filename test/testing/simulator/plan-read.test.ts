/** Reading stored plans and the output of a run. An invalid plan is reported with the location of the error. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { drawPlan } from "../../../src/testing/simulator/plan/random-plan.js";
import type { Plan } from "../../../src/testing/simulator/plan/plan-schema.js";
import { errorPosition, readPlan } from "../../../src/testing/simulator/plan/read-saved-plan.js";

const PLANS = join(__dirname, "plans");
const plan = drawPlan("7", { nodes: 3, faults: ["kill"] });
type Changing = { -readonly [K in keyof Plan]: Plan[K] };
const changed = (change: (plan: Changing) => void) => {
  const copy = structuredClone(plan) as Changing;
  change(copy);
  return JSON.stringify(copy);
};
const first = <T extends object>(all: readonly T[], change: object) =>
  all.map((one, i) => (i === 0 ? { ...one, ...change } : one)) as readonly T[];

test("every stored plan and every drawn plan is accepted", () => {
  for (const name of readdirSync(PLANS)) {
    const text = readFileSync(join(PLANS, name), "utf8");
    expect(readPlan(text), name).toEqual(JSON.parse(text));
  }
  for (let seed = 1; seed <= 200; seed++) {
    for (const coordination of ["raft", "zookeeper"] as const) {
      const drawn = drawPlan(seed, { coordination });
      expect(readPlan(JSON.stringify(drawn)), `seed ${seed}`).toEqual(drawn);
    }
  }
});

test("a run's JSON output yields its plan, and a result without a plan explains how to replay it", () => {
  expect(readPlan(`${JSON.stringify({ plan, result: { seed: "7" } })}\n`)).toEqual(plan);
  expect(() => readPlan(JSON.stringify({ seed: "7", traceHash: "40ec", violations: [] }))).toThrow(
    "replay it with --seed 7",
  );
  expect(() => readPlan('{"seed":"1","traceHash":"40ec"}\n{"seed":"2","traceHash":"4f1d"}\n')).toThrow(
    "results of many runs, one per line",
  );
  expect(readPlan(`${JSON.stringify({ seed: "7", traceHash: "40ec", plan })}\n`)).toEqual(plan);
  expect(() => readPlan(JSON.stringify({ plan: { ...plan, nodes: 12 }, result: {} }))).toThrow(
    "plan.nodes is 12: must be a whole number from 1 to 9",
  );
});

test.each([
  ["a plan must be an object { … }, not null", "null"],
  ["a plan must be an object { … }, not []", "[]"],
  ["it is empty", " "],
  ["version is missing", "{}"],
  ["version is 2: must be 1", changed((p) => void Object.assign(p, { version: 2 }))],
  ["phases.coreMs is missing", changed((p) => void Object.assign(p, { phases: { faultsMs: 1 } }))],
  ["core is [1,4]: must be a list of nodes, each from 1 to 3", changed((p) => void (p.core = [1, 4]))],
  [
    'faults[0].kind is "zookeeper-killed": is for clusters that ZooKeeper coordinates',
    changed((p) => void (p.faults = first(p.faults, { kind: "zookeeper-killed" }))),
  ],
  [
    "faults[0].nodes is [4]: must be a list of nodes, each from 1 to 3",
    changed((p) => {
      Object.assign(p, { coordination: "zookeeper", nodes: 5 });
      p.faults = first(p.faults, { kind: "zookeeper-killed", nodes: [4] });
    }),
  ],
  ["topics[0].partitions is 0", changed((p) => void (p.topics = first(p.topics, { partitions: 0 })))],
  [
    'topics[0].configs["segment.ms"] is "soon": must be a whole number',
    changed((p) => void (p.topics = first(p.topics, { configs: { "segment.ms": "soon" } }))),
  ],
  [
    'topics[0].configs.segments is "1": unknown topic setting',
    changed((p) => void (p.topics = first(p.topics, { configs: { segments: "1" } }))),
  ],
  [
    'clients[0].kind is "Producer": must be one of producer, reader, group',
    changed((p) => void (p.clients = first(p.clients, { kind: "Producer" }))),
  ],
  ['clients[0].topic is "t9": must be one of t1', changed((p) => void (p.clients = first(p.clients, { topic: "t9" })))],
  [
    "clients[0].everyMs is 0: must be a number from 1",
    changed((p) => void (p.clients = first(p.clients, { everyMs: 0 }))),
  ],
  [
    'faults[0].kind is "earthquake": must be one of kill, ',
    changed((p) => void (p.faults = first(p.faults, { kind: "earthquake" }))),
  ],
  [
    "faults[0].with.everyMs is 0: must be a number from 1 to ",
    changed((p) => void (p.faults = first(p.faults, { kind: "resets", with: { everyMs: 0 } }))),
  ],
  [
    'faults[0].with.state is "down": must be one of stalled, black-hole',
    changed((p) => void (p.faults = first(p.faults, { kind: "isolate", with: { state: "down" } }))),
  ],
  [
    "faults[0].with.slownes is 3: no fault has this parameter",
    changed((p) => void (p.faults = first(p.faults, { with: { slownes: 3 } }))),
  ],
  ["faults[0].nodes is [7]", changed((p) => void (p.faults = first(p.faults, { nodes: [7] })))],
])("rejected: %s", (told, text) => {
  expect(() => readPlan(text)).toThrow(told);
  expect(() => readPlan(text)).toThrow(/^[^\n]*$/);
});

test("invalid JSON is reported with line and column, and truncated JSON as truncated", () => {
  const whole = JSON.stringify(plan, null, 1);
  for (let end = 1; end < whole.length; end += 13)
    expect(() => readPlan(whole.slice(0, end)), `cut at ${end}`).toThrow(/^truncated at line \d+, column \d+$/);
  expect(errorPosition('{\n "a": 1,\n}')).toEqual({ line: 3, column: 1, isCut: false });
  expect(errorPosition('{"a": [1 2]}')).toEqual({ line: 1, column: 10, isCut: false });
  expect(errorPosition("{'a': 1}")).toEqual({ line: 1, column: 2, isCut: false });
  expect(errorPosition('{"a": 1} {')).toEqual({ line: 1, column: 10, isCut: false });
  expect(errorPosition('{"a" 1}')).toEqual({ line: 1, column: 6, isCut: false });
});
