/** Apache Kafka 4.3.1's recorded answers to random share requests, against a node of the build. `compare/main.mjs --help` says how to record others. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";

test("random share requests are answered as by Apache Kafka, but for the listed differences", () => {
  const main = join(__dirname, "compare/main.mjs");
  const { status, stdout, stderr } = spawnSync(process.execPath, [main, "--recorded"], {
    encoding: "utf8",
    timeout: 170_000,
  });
  expect(status, stdout + stderr).toBe(0);
  expect(stdout).toMatch(/^ok: share requests: (\d\d+) of \1 sequences/m);
}, 180_000);
