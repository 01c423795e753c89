/** How the gate treats known failures. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { drawNarrowPlan } from "../../../src/testing/simulator/plan/narrow-fault-profiles.js";

const passing = { ...drawNarrowPlan("1", "late-heartbeat"), faults: [] };
const failing = {
  ...passing,
  topics: passing.topics.map((one) => ({ ...one, configs: { "max.message.bytes": "70" } })),
};

test.each([
  ["fails as recorded is reported", { ...failing, violates: "write-liveness" }, 0, "KNOWN FAILURE: example"],
  ["violates another rule fails the gate", { ...failing, violates: "repair" }, 1, "example violates write-liveness"],
  ["passes fails the gate", { ...passing, violates: "repair" }, 1, "the known failure example passes"],
])("in the CI check, a simulation plan listed as a known failure that %s", (_, plan, code, line) => {
  const known = mkdtempSync(join(tmpdir(), "kontiki-known-"));
  onTestFinished(() => rmSync(known, { recursive: true }));
  writeFileSync(join(known, "example.json"), JSON.stringify(plan));
  const { status, stdout } = spawnSync(
    process.execPath,
    [join(__dirname, "run.mjs"), "--gate", "--only", "^example$", "--known", known],
    { encoding: "utf8", env: { ...process.env, KONTIKI_CI_COUNTS: undefined } },
  );
  expect(stdout).toContain(line);
  expect(status).toBe(code);
});
