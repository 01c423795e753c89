/**
 * A test file's suffix says what it starts, and therefore when it runs. `npm test` runs the projects whose names begin
 * with "quick", and `npm run test:all` runs all projects. The rule is in test/project/architecture/suffixes.ts.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join, sep } from "node:path";
import { defineConfig, type TestProjectInlineConfiguration } from "vitest/config";
import { WITHOUT_EXTRA_CA_CERTS } from "./launch.mjs";

const files = readdirSync(import.meta.dirname, { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith(".test.ts") && !name.includes("node_modules"))
  .map((name) => `test/${name.replaceAll(sep, "/")}`);

const ofKind = (kind: string) =>
  files.filter((file) => (/\.(smoke|slow|cluster|e2e)\.test\.ts$/.exec(file)?.[1] ?? "quick") === kind);

/** Mocked modules, fake timers, V8 flags and the simulation's guard change a whole process, and so do parts of the host. */
const needsOwnProcess = (file: string) =>
  file.startsWith("test/platform/host/") ||
  /\/where[\w-]*\.test\.ts$/.test(file) || // CEL recognizes times by `Date`, which simulations replace with a proxy
  file.endsWith("/administrator-rotation.test.ts") || // a process that has read a pipe never rereads its files
  /\bvi\.(mock|doMock|useFakeTimers)\(|\braiseGuard\b|--expose-gc/.test(
    readFileSync(join(import.meta.dirname, "..", file), "utf8"),
  );

function project(name: string, include: string[], testTimeout: number, isolate = true): TestProjectInlineConfiguration {
  const hookTimeout = Math.min(testTimeout, 120_000);
  const env = name === "e2e" ? {} : WITHOUT_EXTRA_CA_CERTS;
  // 0 defers to the root. An inherited number would override --maxWorkers.
  return { extends: true, test: { name, include, isolate, env, testTimeout, hookTimeout, maxWorkers: 0 } };
}

/** These files share a process, so that modules are loaded and optimised once. Only the host has module state. */
function sharing(kind: string, testTimeout: number): TestProjectInlineConfiguration[] {
  const shared = ofKind(kind).filter((file) => !needsOwnProcess(file));
  return [
    project(`${kind}-shared`, shared, testTimeout, false),
    project(`${kind}-isolated`, ofKind(kind).filter(needsOwnProcess), testTimeout),
  ];
}

function withRealNodes({ test, ...rest }: TestProjectInlineConfiguration): TestProjectInlineConfiguration {
  return { ...rest, test: { ...test, setupFiles: ["test/keep-logs.mts"] } };
}

export default defineConfig({
  test: {
    pool: "forks",
    env: { KONTIKI_PROFILE: "none" }, // a developer's current profile may be a production cluster
    maxWorkers: 2,
    setupFiles: ["test/claim-ports.mts"],
    // Only `npm run coverage` enables this. The report is for finding untested code, so it has no threshold.
    coverage: {
      include: ["src/**/*.{ts,tsx}"],
      reporter: ["text-summary", "html"],
      reportOnFailure: true,
    },
    projects: [
      ...sharing("quick", 60_000),
      // Projects run in alphabetical order. If these long files ran last, one worker would be idle.
      withRealNodes(project("quick-e2e", ofKind("smoke"), 180_000)),
      ...sharing("slow", 300_000),
      ...sharing("cluster", 60_000).map(withRealNodes),
      withRealNodes(project("e2e", ofKind("e2e"), 180_000)),
    ],
  },
});
