import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { Measurement, Results } from "../../../src/testing/lab/compare/benchmark-result-types.js";
import { rowsOf, summarize, type Summary } from "../../../src/testing/lab/compare/summarize-measurements.js";
import { failoverTables } from "../../../src/testing/lab/compare/summary/failover-tables.js";
import { isClear } from "../../../src/testing/lab/compare/summary/performance-gap-attribution.js";
import { worstOutcome } from "../../../src/testing/lab/compare/summary/worst-fault-outcome.js";
import { SeededRandom } from "../../../src/testing/sim-host/seeded-random.js";
import { sampleResults } from "./sample-results.js";

const sample = sampleResults(1);

/** Builds measurements for a single metric, case and size. */
function measured(
  arm: Measurement["arm"],
  values: readonly number[],
  without: string | null = null,
): readonly Measurement[] {
  return values.map((value, i) => ({
    metric: "controller-failover",
    arm,
    without,
    case: "killed",
    partitions: 1_000,
    round: i + 1,
    value,
  }));
}

function summaryOf(...measurements: readonly (readonly Measurement[])[]): Summary {
  return summarize({ ...sample, faults: [], timelines: [], measurements: measurements.flat() });
}

test("a summary row has each cluster variant's median and range, and compares it with the first variant", () => {
  const { arms, rows } = summaryOf(measured("zookeeper", [1_900, 2_100, 2_000]), measured("raft", [95, 105, 100]));
  expect(arms).toEqual(["raft", "zookeeper"]);
  expect(rows).toHaveLength(1);
  const [row] = rows;
  expect(row).toMatchObject({ case: "killed", partitions: 1_000, base: "raft" });
  expect(row?.figures.map(({ arm, median, min: least, max: most }) => [arm, median, least, most])).toEqual([
    ["raft", 100, 95, 105],
    ["zookeeper", 2_000, 1_900, 2_100],
  ]);
  expect(row?.versus).toEqual([
    { arm: "zookeeper", ratio: expect.closeTo(20, 6), noise: expect.closeTo(0.02, 6), rounds: 3, result: "worse" },
  ]);
});

test("a ratio is the quotient of the medians, and its direction agrees with the result", async () => {
  const rounds = fc.array(fc.double({ min: 1, max: 1e4, noNaN: true }), { minLength: 1, maxLength: 8 });
  await fc.assert(
    fc.property(rounds, rounds, (raft, zookeeper) => {
      const [row] = summaryOf(measured("raft", raft), measured("zookeeper", zookeeper)).rows;
      const [{ ratio = null, result: verdict = "open" } = {}] = row?.versus ?? [];
      expect(ratio).toBe((row?.figures[1]?.median ?? NaN) / (row?.figures[0]?.median ?? NaN));
      expect(verdict).not.toBe((ratio ?? 1) > 1 ? "better" : "worse");
    }),
  );
});

test("failovers are split into four stages, and the frozen controller comes before the killed one", () => {
  const phases = { detect: 2_000, elect: 10, load: 300, decide: 40, apply: 650 };
  const failovers = (name: string) => measured("zookeeper", [3_000]).map((one) => ({ ...one, case: name, phases }));
  const summary = summaryOf(failovers("killed"), failovers("frozen"));
  // results from version 0.5.0
  expect(failoverTables(summary, { profile: "equal" })[0]?.title).toContain("different timeouts");
  const tables = failoverTables(summary, { profile: "equal", electionMs: 4_000 });
  expect(tables.map(({ title }) => title)).toEqual([
    "What the design decides: a node freezes",
    "What Kontiki's port probe adds: a node is killed",
  ]);
  expect(tables[0]?.rows).toEqual([
    ["controller, 1,000 partitions", "ZooKeeper", "2 s", "10 ms", "300 ms", "690 ms", "3 s"],
  ]);
});

test("a higher value is rated as better for a throughput metric such as ISR changes", () => {
  const changes = (arm: Measurement["arm"], values: readonly number[]) =>
    measured(arm, values).map((one): Measurement => ({ ...one, metric: "isr-changes" }));
  const { rows } = summaryOf(changes("raft", [100, 110, 105]), changes("zookeeper", [900, 1_000, 950]));
  expect(rows[0]?.versus[0]?.result).toBe("better");
});

describe("the verdict", () => {
  test("is inconclusive after one round, however large the gap", () => {
    expect(summaryOf(measured("raft", [1]), measured("zookeeper", [1_000])).rows[0]?.versus[0]?.result).toBe("open");
  });

  test("is a tie between two cluster variants with identical measurements", () => {
    const copy = sample.measurements
      .filter(({ arm, without }) => arm === "raft" && without === null)
      .flatMap((one): Measurement[] => [one, { ...one, arm: "zookeeper" }]);
    const { rows } = summarize({ ...sample, measurements: copy });
    expect(rows.length).toBeGreaterThan(10);
    expect(rows.flatMap(({ versus }) => versus.map(({ result: verdict }) => verdict))).toEqual(rows.map(() => "tie"));
  });

  test("is a tie if two runs of one cluster variant differ as much as the two variants do", () => {
    const arms = [measured("raft", [100, 101, 102]), measured("zookeeper", [120, 121, 122])] as const;
    expect(summaryOf(...arms).rows[0]?.versus[0]?.result).toBe("worse");
    const again = measured("raft", [130, 80, 125], "nothing");
    expect(summaryOf(...arms, again).rows[0]?.versus[0]?.result).toBe("tie");
    expect(summaryOf(...arms, again).causes).toEqual([]);
  });
});

describe("ranges that do not overlap", () => {
  const wild = [measured("raft", [200, 800, 260, 700]), measured("zookeeper", [900, 850, 9_000, 1_000])] as const;
  const inRounds = (rounds: number) => summaryOf(...wild.map((some) => some.slice(0, rounds))).rows[0]?.versus[0];

  test("are never a tie: they are decisive from four rounds on, and inconclusive before", () => {
    expect(inRounds(4)?.result).toBe("worse");
    expect(inRounds(3)).toMatchObject({ result: "open", rounds: 3 });
    expect(inRounds(2)).toMatchObject({ result: "open", rounds: 2 });
  });

  test("a tie is reported only if the displayed ranges overlap", async () => {
    const rounds = fc.array(fc.double({ min: 1, max: 1e4, noNaN: true }), { minLength: 1, maxLength: 8 });
    await fc.assert(
      fc.property(rounds, rounds, rounds, (raft, zookeeper, again) => {
        const { rows } = summaryOf(
          measured("raft", raft),
          measured("zookeeper", zookeeper),
          measured("raft", again, "nothing"),
        );
        const [a, b] = rows[0]?.figures ?? [];
        if (a === undefined || b === undefined || rows[0]?.versus[0]?.result !== "tie") return;
        expect(a.min <= b.max && b.min <= a.max).toBe(true);
      }),
    );
  });
});

test("a single cluster variant that is measured twice is compared with itself", () => {
  const { arms, compared, rows } = summaryOf(
    measured("raft", [100, 105, 95]),
    measured("raft", [102, 99, 101], "nothing"),
  );
  expect([arms, compared]).toEqual([["raft"], ["raft"]]);
  expect(rows[0]?.versus).toMatchObject([{ arm: "raft", result: "tie" }]);
  expect(rows[0]?.itself).toEqual(rows[0]?.versus);
});

test("an exact count needs no second round", () => {
  const counted = (arm: Measurement["arm"], count: number) =>
    measured(arm, [count]).map((one): Measurement => ({ ...one, metric: "processes" }));
  expect(summaryOf(counted("raft", 3), counted("zookeeper", 6)).rows[0]?.versus).toEqual([
    { arm: "zookeeper", ratio: 2, noise: 0, rounds: 1, result: "worse" },
  ]);
  expect(summaryOf(counted("raft", 3), counted("zookeeper", 3)).rows[0]?.versus[0]?.result).toBe("tie");
});

test("a fault that was tried several times is rated by its worst result", () => {
  const [one] = sample.faults.filter(({ arm }) => arm === "raft");
  if (one === undefined) throw new Error("the sample has faults");
  const bad = { ...one, gapMs: 9_000, produce: "stops", lostAcknowledged: 2 } as const;
  expect(worstOutcome([one, bad, ...sample.faults.slice(1)], one.fault, "raft")).toEqual(bad);
  expect(worstOutcome([bad, one], one.fault, "raft")).toEqual(bad);
  expect(worstOutcome([bad], one.fault, "zookeeper")).toBeUndefined();
});

describe("a feature tested as the cause of a performance gap between two cluster variants", () => {
  const gap = [measured("raft", [100, 110, 90]), measured("zookeeper", [1_100, 1_110, 1_090])] as const;

  test("explains the part of the gap that disappears when it is disabled", () => {
    const { causes } = summaryOf(...gap, measured("zookeeper", [350, 360, 340], "reading it all anew"));
    expect(causes).toHaveLength(1);
    expect(causes[0]).toMatchObject({ arm: "zookeeper", against: "raft", before: 1_100, after: 350 });
    expect(causes[0]?.share).toBeCloseTo(0.75, 9);
    expect(causes.map(isClear)).toEqual([true]);
  });

  test("can belong to the faster variant, so that disabling it narrows the gap", () => {
    const { causes } = summaryOf(...gap, measured("raft", [600, 610, 590], "a warm standby"));
    expect(causes[0]).toMatchObject({ arm: "raft", against: "zookeeper" });
    expect(causes[0]?.share).toBeCloseTo(0.5, 9);
  });

  test("has a negative share of the gap if the slower variant gets even slower without it", () => {
    expect(summaryOf(...gap, measured("zookeeper", [2_100, 2_110, 2_090], "batches")).causes[0]?.share).toBeCloseTo(
      -1,
      9,
    );
  });

  test("is inconclusive within the noise", () => {
    const { causes } = summaryOf(...gap, measured("zookeeper", [900, 1_400, 1_000], "luck"));
    expect(causes.map(isClear)).toEqual([false]);
  });

  test("is not reported if there is no gap", () => {
    const equal = [measured("raft", [100, 110, 90]), measured("zookeeper", [105, 100, 95])];
    expect(summaryOf(...equal, measured("raft", [900, 910, 890], "a warm standby")).causes).toEqual([]);
  });
});

test("phases sum up to the median, and keep their order", () => {
  const rows = rowsOf(summarize(sample), "controller-failover");
  expect(rows).toHaveLength(5);
  for (const { median, phases } of rows.flatMap(({ figures }) => figures)) {
    expect(phases.reduce((sum, { ms }) => sum + ms, 0)).toBeCloseTo(median, 6);
    expect(phases[0]?.phase).toBe("detect");
  }
});

test("the order of measurements changes nothing", () => {
  const expected = summarize(sample);
  for (const seed of [1, 2, 3]) {
    const shuffled = SeededRandom.from(seed).shuffled(sample.measurements);
    expect(shuffled).not.toEqual(sample.measurements);
    expect(summarize({ ...sample, measurements: shuffled })).toEqual(expected);
  }
});

test("renumbering the rounds does not change the results", () => {
  const verdicts = (results: Results) => summarize(results).rows.map(({ versus }) => versus);
  const rounds = sample.conditions.rounds;
  const turned = sample.measurements.map((one) => ({ ...one, round: ((one.round + 2) % rounds) + 1 }));
  expect(verdicts({ ...sample, measurements: turned })).toEqual(verdicts(sample));
});

test("no measurements produce an empty summary without arms", () => {
  expect(summarize({ ...sample, measurements: [], faults: [], timelines: [] })).toEqual({
    arms: [],
    compared: [],
    rows: [],
    causes: [],
  });
});
