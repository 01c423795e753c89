/**
 * Compares a node of this build with Apache Kafka 4.3.1's recorded responses to random share requests.
 * `compare/main.mjs --help` explains how to record more.
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";

test("random share requests get the same responses as from Apache Kafka, except for listed differences", () => {
  const main = join(__dirname, "compare/main.mjs");
  const { status, stdout, stderr } = spawnSync(process.execPath, [main, "--recorded"], {
    encoding: "utf8",
    timeout: 170_000,
  });
  expect(status, stdout + stderr).toBe(0);
  expect(stdout).toMatch(/^ok: share requests: (\d\d+) of \1 sequences/m);
}, 180_000);
