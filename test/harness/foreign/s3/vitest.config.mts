import { defineConfig } from "vitest/config";
import type { TestCase } from "vitest/node";

// Prints one line per test, because run.sh counts those lines.
const lines = {
  onTestCaseResult(test: TestCase) {
    const result = test.result();
    const reason = result.errors?.[0]?.message ?? (result.state === "skipped" ? result.note : undefined);
    const word = result.state === "passed" ? "ok" : result.state === "failed" ? "FAILED" : "skipped";
    console.log(`\n${word}: ${process.env.S3_SERVER}: ${test.name}${reason ? `: ${reason.split("\n")[0]}` : ""}`);
  },
};

export default defineConfig({
  test: {
    include: [`test/harness/foreign/${process.env.S3_CHECKS ?? "s3"}/*.checks.{ts,mjs}`],
    setupFiles: ["test/keep-logs.mts"],
    testTimeout: 120_000,
    hookTimeout: 120_000,
    fileParallelism: false,
    reporters: [lines, "dot"],
  },
});
