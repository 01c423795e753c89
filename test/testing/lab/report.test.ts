import { describe, expect, test } from "vitest";
import { apart } from "../../../src/testing/lab/compare/report/plot-helpers.js";
import { markup } from "../../../src/testing/lab/compare/report/markup.js";
import { reportPage } from "../../../src/testing/lab/compare/report/html-page.js";
import { segments } from "../../../src/testing/lab/compare/report/failover-phases-plot.js";
import { linear, logarithmic } from "../../../src/console/drawings/scale.js";
import { readResults } from "../../../src/testing/lab/compare/report/read-results.js";
import { ARMS, type Results } from "../../../src/testing/lab/compare/benchmark-result-types.js";
import { summarize } from "../../../src/testing/lab/compare/summarize-measurements.js";
import { summaryTable } from "../../../src/testing/lab/compare/terminal-report.js";
import { sampleResults } from "./sample-results.js";

const EMPTY: Results = { ...sampleResults(1), measurements: [], faults: [], timelines: [] };

/** Possible comparison results: complete, short, with only some arms, and empty. */
const COMPARISONS: readonly (readonly [string, Results])[] = [
  ...[1, 2, 3].map((seed) => [`all arms, seed ${seed}`, sampleResults(seed)] as const),
  ["one round", sampleResults(4, { rounds: 1 })],
  ["twelve rounds", sampleResults(5, { rounds: 12 })],
  ...ARMS.map((arm) => [`${arm} alone`, sampleResults(6, { arms: [arm] })] as const),
  ["two arms", sampleResults(7, { arms: ["raft", "zookeeper-design"] })],
  ["ZooKeeper alone against itself", sampleResults(8, { arms: ["zookeeper", "zookeeper-design"] })],
  ["nothing at all", EMPTY],
];

describe.each(COMPARISONS)("the page of %s", (_, results) => {
  const page = reportPage(results);

  test("is self-contained, with no external URL, script, font or image", () => {
    expect(page.match(/https?:|\/\/[a-z]|<script|<link|<img|<iframe|@import|@font-face|\bsrc=|\bhref=/gi)).toBeNull();
    expect((page.match(/url\([^)]*\)/g) ?? []).filter((one) => !one.startsWith("url(#"))).toEqual([]);
  });

  test("has no missing values, and every element is closed", () => {
    expect(page.match(/NaN|undefined|Infinity|\[object|\bnull\b/)).toBeNull();
    expect(unclosed(page)).toEqual([]);
  });
});

test.each(COMPARISONS)("the table of %s is plain text that fits a terminal", (_, results) => {
  const table = summaryTable(results);
  expect(table).not.toMatch(/NaN|undefined|Infinity|\u001b/);
  expect(table.split("\n").filter((line) => line.length > 120)).toEqual([]);
});

test("the text table of a complete comparison matches its stored snapshot", async () => {
  await expect(`${summaryTable(sampleResults(1))}\n`).toMatchFileSnapshot("sample-table.txt");
});

test("untrusted names cannot inject markup or terminal control codes", () => {
  const evil = `"><script>alert('x')</script>\u001b[2J`;
  const sample = sampleResults(1);
  const named: Results = {
    ...sample,
    conditions: {
      ...sample.conditions,
      startedAt: evil,
      notes: [evil],
      versions: { [evil]: evil },
      machine: { cores: 2, memoryMb: 1, system: evil },
    },
    measurements: sample.measurements.map((one) => ({
      ...one,
      case: evil,
      without: one.without === null ? null : evil,
    })),
    faults: sample.faults.map((one) => ({ ...one, fault: evil })),
    timelines: sample.timelines.map((one) => ({ ...one, title: evil, events: [{ atMs: 1, node: evil, event: evil }] })),
  };
  const page = reportPage(named);
  expect(page).not.toContain("<script");
  expect(page).toContain("&lt;script&gt;alert(&#39;x&#39;)");
  expect(page + summaryTable(named)).not.toContain("\u001b");
});

test("a lost acknowledged record is the first finding reported about data", () => {
  const sample = sampleResults(1);
  const faults = sample.faults.map((one, i) => (i === 1 ? { ...one, lostAcknowledged: 3 } : one));
  const found = summaryTable({ ...sample, faults });
  expect(found).toContain("A BUG: with ZooKeeper, 3 acknowledged records were lost (controller killed).");
  expect(found).not.toContain("No record acknowledged with acks=all was lost");
  expect(summaryTable(sample)).toContain("No record acknowledged with acks=all was lost.");
});

describe("in a drawing", () => {
  test("phases lie end to end, and the bar ends at the median", () => {
    const x = linear(10_000, { from: 100, to: 600 });
    for (const { figures } of summarize(sampleResults(1)).rows) {
      for (const { phases, median } of figures.filter((one) => one.phases.length > 0)) {
        const drawn = segments(phases, x);
        expect(drawn[0]?.from).toBe(100);
        expect(drawn.slice(1).map(({ from }) => from)).toEqual(drawn.slice(0, -1).map(({ to }) => to));
        expect(drawn[drawn.length - 1]?.to).toBeCloseTo(x.at(median), 6);
      }
    }
  });

  test("a linear scale begins at 0 and has round ticks", () => {
    const x = linear(8_300, { from: 0, to: 100 });
    expect(x.ticks).toEqual([0, 5_000, 10_000]);
    expect([x.at(0), x.at(5_000)]).toEqual([0, 50]);
    expect(linear(0, { from: 0, to: 100 }).ticks).toEqual([0, 1]);
  });

  test("a logarithmic scale holds all values between its ends", () => {
    const y = logarithmic([130, 4_200], { from: 300, to: 0 });
    expect(y.ticks).toEqual([100, 200, 500, 1_000, 2_000, 5_000]);
    expect([y.at(100), y.at(5_000), y.at(0)]).toEqual([300, 0, 300]);
    expect(logarithmic([1_000], { from: 0, to: 1 }).ticks).toEqual([1_000, 2_000]);
    expect(logarithmic([1, 1e9], { from: 0, to: 1 }).ticks).toHaveLength(10);
  });

  test("overlapping labels move apart, and other labels stay in place", () => {
    expect(apart([10, 100, 12], 16)).toEqual([3, 100, 19]);
    expect(apart([50, 50, 50], 10)).toEqual([40, 50, 60]);
    expect(apart([], 10)).toEqual([]);
  });
});

test("markup escapes interpolated values exactly once", () => {
  expect(markup`<a title="${'"&'}">${["<", markup`<b>${1 / 3}</b>`]}</a>`.text).toBe(
    '<a title="&quot;&amp;">&lt;<b>0.33</b></a>',
  );
  expect(() => markup`${NaN}`).toThrow("numbers on the page are finite");
});

/** Returns the elements that are closed out of order or not at all. */
function unclosed(page: string): readonly string[] {
  const open: string[] = [];
  const wrong: string[] = [];
  for (const [tag, end, name = "", alone] of page.matchAll(/<(\/?)([a-z][a-z0-9]*)[^<>]*?(\/?)>/gi)) {
    if (alone === "/" || /^(meta|br)$/.test(name)) continue;
    if (end === "") open.push(name);
    else if (open.pop() !== name) wrong.push(tag);
  }
  return [...wrong, ...open];
}

test("faults of several rounds show the median and the worst, and four arms fit a terminal", () => {
  const sample = sampleResults(1);
  const rounds = sample.faults.flatMap((one) => [1, 2, 3].map((round) => ({ ...one, round, gapMs: round ** 2 * 111 })));
  const separate = rounds.filter(({ arm }) => arm === "raft").map((one) => ({ ...one, arm: "raft-separate" as const }));
  const results = { ...sample, faults: [...rounds, ...separate] };
  expect(readResults(JSON.stringify(results))).toEqual(results);
  const found = summaryTable(results);
  expect(found).toMatch(
    /FAULT +RAFT +RAFT-SEPARATE +ZOOKEEPER +ZOOKEEPER-DESIGN\ncontroller killed( +444 ms){4}\n( +worst of 3: 999 ms){4}\n/,
  );
  expect(found.split("\n").filter((line) => line.length > 120)).toEqual([]);
  expect(reportPage(results)).toContain("longest gap 444 ms, worst of 3: 999 ms");
});
