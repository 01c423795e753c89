import { expect, test } from "vitest";
import { fullRuns, workflow, WORKFLOWS, workflowText } from "./workflows.js";

const PINNED = /^uses: (\.\/\S+|[\w./-]+@[0-9a-f]{40} # v\d+\.\d+\.\d+)$/;
const actions = WORKFLOWS.flatMap((name) => workflowText(name).match(/\buses:.*/g) ?? []);

test("every action is pinned to a commit, with its version in a comment", () => {
  expect(actions.length).toBeGreaterThan(0);
  expect(actions.filter((line) => !PINNED.test(line))).toEqual([]);
});

test("all workflows use the same commit of an action", () => {
  const names = [...new Set(actions)].map((line) => line.split("@")[0]);
  expect(names).toEqual([...new Set(names)]);
});

test("the full checks run every night, and before a release is published", () => {
  const full = { uses: "./.github/workflows/checks.yml", with: { full: true } };
  expect(workflow("nightly.yml")).toMatchObject({ on: { schedule: [{}] }, jobs: { checks: full } });
  expect(workflow("release.yml").jobs).toMatchObject({ checks: full, publish: { needs: ["build", "checks"] } });
});

test("each supported Node version has a job, and only Node 24 runs the version-independent steps", () => {
  const versions = workflow("checks.yml").jobs["node"]?.strategy?.matrix.include?.map(({ node }) => node);
  expect(versions).toEqual([20, 22, 24, 26]);
  const runs = fullRuns("checks.yml").filter((words) => words.includes("--full"));
  expect(runs.map((words) => words.includes("--runtime"))).toEqual([true, true, false, true]);
});
