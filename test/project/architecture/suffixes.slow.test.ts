import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join, sep } from "node:path";
import { expect, test } from "vitest";
import { source } from "./source.js";
import { checkSuffixes, STARTERS } from "./suffixes.js";

const root = join(__dirname, "../../..");

test("no quick test can start a process or a cluster", () => {
  const sources = readdirSync(join(root, "test"), { recursive: true, encoding: "utf8" })
    .filter((name) => /\.tsx?$/.test(name) && !name.includes("node_modules"))
    .map((name) => source(`test/${name.replaceAll(sep, "/")}`, readFileSync(join(root, "test", name), "utf8")));
  expect(sources.length).toBeGreaterThan(500);
  expect(checkSuffixes(sources)).toEqual([]);
});

test("every source module listed as starting a process or a cluster exists", () => {
  const named = STARTERS.flatMap(({ modules }) => modules).filter((module) => module.startsWith("src/"));
  expect(named.filter((module) => !existsSync(join(root, module)))).toEqual([]);
});

test.each([
  ['import { spawn } from "node:child_process";', "a process, by node:child_process", "e2e"],
  ['import { startTestCluster } from "../src/testing.js";', "a real cluster, by src/testing.ts", "cluster"],
  [
    'await import("../src/testing/simulator/run-plan.js");',
    "a simulated cluster, by src/testing/simulator/run-plan.ts",
    "slow",
  ],
])("a quick test whose helper has %s is rejected, and the suggested name is accepted", (line, what, suffix) => {
  const check = (path: string) => checkSuffixes([source(path, 'import "./stage.js";'), source("test/stage.ts", line)]);
  expect(check("test/a.test.ts")).toEqual([`test/a.test.ts can start ${what}: name it *.${suffix}.test.ts`]);
  expect(check(`test/a.${suffix}.test.ts`)).toEqual([]);
});

test("a slow test may not start a process, new smoke tests are rejected, and type imports are ignored", () => {
  const check = (path: string, text: string) => checkSuffixes([source(path, text)]);
  expect(check("test/a.slow.test.ts", 'import "node:child_process";')).toHaveLength(1);
  expect(check("test/a.smoke.test.ts", "")).toEqual(["test/a.smoke.test.ts is not among the listed smoke tests"]);
  expect(check("test/a.test.ts", 'import type { ChildProcess } from "node:child_process";')).toEqual([]);
});
