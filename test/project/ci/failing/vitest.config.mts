import { defineConfig } from "vitest/config";

export default defineConfig({
  test: {
    include: ["test/project/ci/failing/nodes.sample.ts"],
    setupFiles: ["test/keep-logs.mts"],
    testTimeout: 150_000,
  },
});
