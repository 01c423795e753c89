import { defineConfig } from "vitest/config";

// One line for each test, as run.sh counts them.
const lines = {
  onTestCaseResult(test) {
    const { state, errors, note } = test.result();
    const reason = errors?.[0]?.message ?? note;
    const word = { passed: "ok", failed: "FAILED" }[state] ?? "skipped";
    console.log(`\n${word}: ${process.env.S3_SERVER}: ${test.name}${reason ? `: ${reason.split("\n")[0]}` : ""}`);
  },
};

export default defineConfig({
  test: {
    include: ["test/foreign/s3/*.checks.{ts,mjs}"],
    testTimeout: 120_000,
    hookTimeout: 120_000,
    fileParallelism: false,
    reporters: [lines, "dot"],
  },
});
