/** The table of the outage benchmark, and the reuse of stored results. */
import { expect, test } from "vitest";
import { CASES, SYSTEMS, type Outcome } from "./cases.mts";
import { cellOf, isComplete, metricsOf, reusableRows } from "./report.mts";

const CONDITIONS = { commit: "abc", modified: false, hardware: { cores: 2 }, versions: { Node: "26" } };
const RESUMED = { resumeMs: 1_240, lost: 0, undeleted: 0 };

const rowsOf = (name: string, system: string, outcome: Outcome) =>
  Object.entries(metricsOf(outcome)).map(([metric, value]) => ({
    ...{ scenario: "outages", case: name, system },
    ...{ metric, value },
  }));

test.each([
  [[RESUMED], "1.2 s"],
  [[{ ...RESUMED, lost: 3 }], "1.2 s, **3 lost**"],
  [[{ ...RESUMED, undeleted: 50 }], "1.2 s, **50 undeleted**"],
  [[null], "**offline**"],
  [[{ ...RESUMED, lost: 1 }, null, RESUMED], "**offline**, **1 lost**"],
  [[], "-"],
])("a cell shows the worst of the outcomes %j: %s", (outcomes, cell) => {
  const rows = outcomes.flatMap((outcome) => rowsOf("kill", "kafka", outcome));
  expect(cellOf({ conditions: CONDITIONS, rows }, "kill", "kafka")).toBe(cell);
});

test("results are complete only if both systems have an outcome of every case", () => {
  const rows = CASES.flatMap(({ name }) => SYSTEMS.flatMap((system) => rowsOf(name, system, null)));
  expect(isComplete({ conditions: CONDITIONS, rows })).toBe(true);
  const failed = rows.map((row, i) => ({ ...row, failed: i === 0 }));
  expect(isComplete({ conditions: CONDITIONS, rows: failed })).toBe(false);
});

test.each([
  [{}, ["kontiki", "kafka"]],
  [{ commit: "def" }, ["kafka"]],
  [{ modified: true }, ["kafka"]],
  [{ only: "the build def" }, ["kafka"]],
  [{ hardware: { cores: 4 } }, []],
  [{ versions: { Node: "27" } }, []],
])("results that differ in %j are reused for %j", (difference, reused) => {
  const rows = SYSTEMS.flatMap((system) => rowsOf("kill", system, RESUMED));
  const stored = { conditions: { ...CONDITIONS, ...difference }, rows };
  expect(SYSTEMS.filter((system) => reusableRows(stored, CONDITIONS, "kill", system).length > 0)).toEqual(reused);
});
