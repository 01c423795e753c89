import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { RECOMMENDED, releaseToUse } from "../../../src/platform/host/process/vulnerable-nodejs-versions.js";

const REPOSITORY = join(__dirname, "../../..");

test.each([
  ["v20.20.2", RECOMMENDED],
  ["v22.23.5", RECOMMENDED],
  ["v24.22.3", RECOMMENDED],
  ["v25.19.9", RECOMMENDED],
  ["v26.10.2", RECOMMENDED],
  ["v26.13.0", RECOMMENDED],
  ["v26.13.1", null],
  ["v26.14.0", null],
  ["v27.0.0-nightly2026", null],
] as const)("a server on Node %s is advised to use %s", (version, instead) =>
  expect(releaseToUse(version)).toBe(instead),
);

test.each(["bun", "deno"])("%s is not told to upgrade the version of Node that it reports", (name) =>
  expect(releaseToUse("v24.3.0", { [name]: "2.0.0" })).toBeNull(),
);

test("the recommended version has no known bug and matches the image", () => {
  expect(releaseToUse(RECOMMENDED)).toBeNull();
  expect(readFileSync(join(REPOSITORY, "deploy/Dockerfile"), "utf8")).toContain(`FROM node:${RECOMMENDED}-`);
});

test.each(["README.md", "docs/start/local.md", "docs/operate/lifecycle.md"])(
  "%s requires the first release without a known bug",
  (page) => {
    const text = readFileSync(join(REPOSITORY, page), "utf8");
    const [, minor = "", patch = ""] = /(?:Use Node\S*|Releases before) 26\.(\d+)\.(\d+)/.exec(text) ?? [];
    expect(releaseToUse(`v26.${minor}.${patch}`)).toBeNull();
    const previous = patch === "0" ? `${Number(minor) - 1}.99` : `${minor}.${Number(patch) - 1}`;
    expect(releaseToUse(`v26.${previous}`)).toBe(RECOMMENDED);
  },
);
