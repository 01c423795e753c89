/**
 * A test file's suffix says what it may start, itself or through the helpers that it imports:
 *
 *   *.test.ts          nothing of the following, so `npm test` stays quick
 *   *.slow.test.ts     a whole simulated cluster; long computations are named so, too
 *   *.cluster.test.ts  real nodes, mostly in its own process
 *   *.e2e.test.ts      other processes
 *   *.smoke.test.ts    anything, and `npm test` runs it: these files are listed here
 */
import { importsOf, moduleOf, type Source } from "./source.js";

const SMOKE = ["test/e2e/smoke/seeds.smoke.test.ts", "test/e2e/smoke/three-nodes.smoke.test.ts"];

export const STARTERS = [
  {
    starts: "a process",
    suffixes: ["e2e", "cluster"],
    modules: ["node:child_process", "src/testing/lab/apache-zookeeper-launcher.ts"],
  },
  {
    starts: "a real cluster",
    suffixes: ["cluster", "e2e"],
    modules: [
      "src/index.ts",
      "src/testing.ts",
      "src/testcontainers.ts",
      "src/node/in-process-cluster.ts",
      "src/testing/kit/test-cluster.ts",
      "src/testing/kit/control/fault-and-snapshot-registry.ts",
    ],
  },
  {
    starts: "a simulated cluster",
    suffixes: ["slow", "cluster", "e2e"],
    modules: ["src/testing/simulator/cluster/cluster.ts", "src/testing/simulator/run-plan.ts"],
  },
];

/** @param sources the tests and their helpers */
export function checkSuffixes(sources: readonly Source[]): string[] {
  const imports = new Map(
    sources.map((file) => [
      moduleOf(file),
      importsOf(file).flatMap(({ module, typesOnly }) => (typesOnly ? [] : module)),
    ]),
  );
  const tests = sources.map(({ path }) => path).filter((path) => path.endsWith(".test.ts"));
  return tests.flatMap((path) => {
    const suffix = /\.(\w+)\.test\.ts$/.exec(path)?.[1] ?? "";
    if (suffix === "smoke") return SMOKE.includes(path) ? [] : `${path} is not among the listed smoke tests`;
    const reached = new Set([path]);
    for (const module of reached) for (const imported of imports.get(module) ?? []) reached.add(imported);
    for (const { starts, suffixes, modules } of STARTERS) {
      const module = modules.find((name) => reached.has(name));
      if (module !== undefined && !suffixes.includes(suffix))
        return `${path} can start ${starts}, by ${module}: name it *.${suffixes[0]}.test.ts`;
    }
    return [];
  });
}
