/**
 * Mutants are patches against a changing source tree. This checks that each still applies and is small. run.mjs checks
 * whether the tests catch them.
 */
import * as fs from "node:fs";
import * as path from "node:path";
import { describe, expect, test } from "vitest";
import { INVARIANTS } from "../../../src/testing/simulator/invariants/all.js";
import { readPlan } from "../../../src/testing/simulator/plan/read-saved-plan.js";
import { applyHunks, changedLines, parsePatch, readMeasured } from "./patch.mjs";
import { mutants, mutated, readSource } from "./sources.js";

const MOST_LINES = 5;

describe("mutants", () => {
  test("number at least 25, and every mutant that README.md lists as caught exists", () => {
    const measured = [...readMeasured(__dirname).keys()];
    expect(measured.length).toBeGreaterThanOrEqual(25);
    expect(measured.filter((name) => !mutants.some((mutant) => mutant.name === name))).toEqual([]);
  });
  test.each(mutants.map((mutant) => [mutant.name, mutant] as const))("%s applies and is small", (_, mutant) => {
    for (const [file, text] of mutated(mutant, readSource)) expect(text).not.toBe(readSource(file));
    expect(changedLines(mutant)).toBeLessThanOrEqual(MOST_LINES);
  });

  test("cover every invariant", () => {
    const meant = new Set(mutants.flatMap(({ seenBy }) => seenBy));
    expect(INVARIANTS.map(({ name }) => name).filter((name) => !meant.has(name))).toEqual([]);
  });

  test("have valid plans, and no plan is unused", () => {
    const plans = new Set(mutants.flatMap(({ plan }) => (plan === null ? [] : [`${plan}.json`])));
    expect([...plans].sort()).toEqual(fs.readdirSync(path.join(__dirname, "plans")).sort());
    for (const name of plans) expect(() => readPlan(readSource(`test/harness/mutants/plans/${name}`))).not.toThrow();
  });
});

describe("patches", () => {
  const text = (diff: string) =>
    `Breaks: a rule.\nSeen by: an-invariant.\n\n--- a/src/broker/log/a.ts\n+++ b/src/broker/log/a.ts\n@@ -1,2 +1,2 @@\n${diff}\n`;

  test("apply even if their lines have moved", () => {
    const { files } = parsePatch("one", text(" a\n-b\n+c"));
    expect(applyHunks("a.ts", "x\ny\na\nb\nz\n", files.get("src/broker/log/a.ts") ?? [])).toBe("x\ny\na\nc\nz\n");
  });

  test("that no longer apply, or apply twice, are failures", () => {
    const hunks = parsePatch("one", text(" a\n-b\n+c")).files.get("src/broker/log/a.ts") ?? [];
    expect(() => applyHunks("a.ts", "a\nd\n", hunks)).toThrow("no longer has");
    expect(() => applyHunks("a.ts", "a\nb\na\nb\n", hunks)).toThrow("more than once");
  });

  test("may not change the simulator, and must name the invariant that they break", () => {
    expect(() => parsePatch("one", text("-a").replaceAll("src/broker/log", "src/testing/simulator"))).toThrow(
      "not the simulator",
    );
    expect(() => parsePatch("one", text("-a").replace("Seen by", "Seen"))).toThrow("Seen by");
  });
});
