import { expect, test } from "vitest";
import { engines } from "../../../package.json";
import { workflow, WORKFLOWS, workflowText } from "./workflows.js";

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

test("every job runs on the version of Node that the package requires", () => {
  const versions = WORKFLOWS.flatMap((name) => workflowText(name).match(/(?<=node-version: |\bnode:)\d+/g) ?? []);
  expect([...new Set(versions)].map((major) => `>=${major}`)).toEqual([engines.node]);
});
