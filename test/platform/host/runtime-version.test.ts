import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { RECOMMENDED, releaseToUse } from "../../../src/platform/host/process/vulnerable-nodejs-versions.js";

const REPOSITORY = join(__dirname, "../../..");

test.each([
  ["v20.19.0", "26.15.1"],
  ["v20.20.2", "26.15.1"],
  ["v22.23.4", "22.23.5"],
  ["v22.23.5", null],
  ["v22.24.0", null],
  ["v23.11.1", "26.15.1"],
  ["v24.21.9", "24.22.3"],
  ["v24.22.2", "24.22.3"],
  ["v24.22.3", null],
  ["v24.23.0", null],
  ["v25.9.0", "26.15.1"],
  ["v26.10.0", "26.13.1"],
  ["v26.13.1", null],
  ["v27.0.0-nightly2026", null],
] as const)("a server on Node %s is advised to use %s", (version, instead) =>
  expect(releaseToUse(version)).toBe(instead),
);

test.each(["bun", "deno"])("%s is not told to upgrade the version of Node that it reports", (name) =>
  expect(releaseToUse("v24.3.0", { [name]: "2.0.0" })).toBeNull(),
);

test("the recommended version has no known bug and matches the README and the image", () => {
  expect(releaseToUse(RECOMMENDED)).toBeNull();
  expect(readFileSync(join(REPOSITORY, "README.md"), "utf8")).toContain(`Node ${RECOMMENDED}`);
  expect(readFileSync(join(REPOSITORY, "deploy/Dockerfile"), "utf8")).toContain(`FROM node:${RECOMMENDED}-`);
});
