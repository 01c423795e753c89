import { expect, test } from "vitest";
import type { RunResult } from "../../../src/testing/simulator/run-types.js";
import { SeedTally, vacuousReason } from "../../../src/testing/simulator/seed-tally.js";

function result(change: Partial<RunResult> = {}): RunResult {
  return {
    seed: "s",
    violations: [],
    faultsMs: 60_000,
    virtualMs: 1,
    realMs: 1,
    events: 1,
    traceHash: "",
    diskHash: "",
    bites: { kill: 6, freeze: 5 },
    overlapped: true,
    sometimes: { "torn tail cut": 1 },
    requests: { ok: 90, failed: 5, unknown: 5 },
    acknowledged: { none: 900, leader: 600, all: 400 },
    lines: [],
    ...change,
  };
}

test("a simulation seed counts only if its run had enough faults, requests and acknowledged records", () => {
  expect(vacuousReason(result())).toBeNull();
  expect(vacuousReason(result({ faultsMs: 59_999 }))).toContain("time under faults");
  expect(vacuousReason(result({ acknowledged: { none: 900, leader: 600, all: 399 } }))).toContain(
    "acknowledged records",
  );
  expect(vacuousReason(result({ bites: { kill: 5 } }))).toBeNull();
  expect(vacuousReason(result({ bites: { kill: 4 } }))).toContain("faults that took effect");
  expect(vacuousReason(result({ requests: { ok: 30, failed: 70, unknown: 0 } }))).toBeNull();
  expect(vacuousReason(result({ requests: { ok: 29, failed: 70, unknown: 1 } }))).toContain("successful requests");
  expect(vacuousReason(result({ requests: { ok: 995, failed: 5, unknown: 0 } }))).toContain("failed requests");
});

test("the summary of all seeds reports missed coverage goals, rarely effective faults, and violations", () => {
  const wanted = { seeds: 2, kinds: ["kill", "freeze"], points: ["torn tail cut"] };
  const tally = new SeedTally();
  tally.add(result());
  expect(tally.lacks(wanted)).toEqual(["1 seeds count, 2 are wanted"]);
  tally.add(result());
  expect(tally.lacks(wanted)).toEqual([]);
  expect(tally.lacks({ ...wanted, kinds: ["kill", "isolate"], points: ["elected from ELR"] })).toEqual([
    "faults that took effect less than 5 times: isolate",
    "never reached: elected from ELR",
  ]);
  tally.add(result({ violations: [{ rule: "lineage", atMs: 3, text: "" }] }));
  expect(tally.lacks(wanted)).toEqual(["seed s violates lineage"]);
  for (let i = 0; i < 3; i++) tally.add(result({ overlapped: false }));
  expect(tally.lacks(wanted)).toContain("two faults at once in 2 of 5 seeds only");
});

test("a seed with several permitted data losses counts once, and other exemptions do not count as losses", () => {
  const tally = new SeedTally();
  tally.add(result({ excuses: { "lost-by-election": 3, "lost-with-acks-1": 1 } }));
  tally.add(result({ excuses: { "lost-by-election": 1 } }));
  tally.add(result({ excuses: { "unclean-election": 1, "slow-disk": 2 } }));
  expect(tally.lossExcused).toBe(2);
  expect([tally.excuses.get("lost-by-election"), tally.excusedSeeds.get("lost-by-election")]).toEqual([4, 2]);
});
