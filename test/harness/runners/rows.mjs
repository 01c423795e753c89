/** What run.mjs tries: a runner with its arguments, in the folder of a sample. `fails`: the run is to fail, and to say this. */
const TEST_MAX_MS = 30_000;
const ON_PURPOSE = { fails: "failed on purpose" };

const rowsOf = (sample, runner, first) => (name, given, more) => ({
  name,
  sample,
  runner,
  given: [...first, ...given],
  ...more,
});

function jest(version) {
  const row = rowsOf(`jest-${version}`, "jest", [`--testTimeout=${TEST_MAX_MS}`]);
  const config = (file, more) => ["--config", JSON.stringify({ testMatch: [`**/${file}`], transform: {}, ...more })];
  const faked = (legacyFakeTimers) =>
    config("faked.test.js", { fakeTimers: { enableGlobally: true, legacyFakeTimers }, resetModules: true });
  return [
    row(`Jest ${version}, CommonJS`, ["shop.test.js"]),
    row(`Jest ${version}, no open handles`, ["--detectOpenHandles", ...config("faked.test.js")]),
    row(`Jest ${version}, ES modules`, config("shop.test.mjs"), { env: { NODE_OPTIONS: "--experimental-vm-modules" } }),
    row(`Jest ${version}, timers faked before loading`, faked(false)),
    row(`Jest ${version}, legacy timers faked before loading`, faked(true)),
    row(`Jest ${version}, a test fails`, [...config("fails.test.js"), "-t", "fails"], ON_PURPOSE),
    row(`Jest ${version}, a test calls process.exit`, [...config("fails.test.js"), "-t", "exits"], ON_PURPOSE),
    ...(version === 30
      ? [
          row("Jest 30, jsdom is refused", config("shop.test.js", { testEnvironment: "jsdom" }), {
            fails: "@jest-environment node",
          }),
        ]
      : []),
  ];
}

const vitest = rowsOf("vitest", "vitest", ["run", `--testTimeout=${TEST_MAX_MS}`, "--maxWorkers=1"]);
const node = rowsOf("node-test", "node", ["--test"]);
const mocha = rowsOf("mocha", "mocha", [`--timeout=${TEST_MAX_MS}`]);
const tsc = rowsOf("types", "typescript", [
  "--noEmit",
  "--strict",
  "--target",
  "es2020",
  "--lib",
  "es2020",
  "--typeRoots",
  "none",
]);

export const ROWS = [
  ...jest(29),
  ...jest(30),
  ...["forks", "threads", "vmForks", "vmThreads"].map((pool) =>
    vitest(`Vitest, ${pool}`, [`--pool=${pool}`, "shop", "faked"]),
  ),
  ...["forks", "threads"].map((pool) =>
    vitest(`Vitest, ${pool}, a test fails`, [`--pool=${pool}`, "fails"], ON_PURPOSE),
  ),
  node("node:test", ["shop.test.js"]),
  node("node:test, timers mocked before loading", ["faked.test.js"]),
  node("node:test, a test fails", ["fails.test.js"], ON_PURPOSE),
  node("Paths into the package", ["paths.test.js"]),
  mocha("Mocha", ["shop.test.js"]),
  mocha("Mocha, Sinon's timers before loading", ["faked.test.js"]),
  mocha("Mocha, a test fails", ["fails.test.js"], ON_PURPOSE),
  rowsOf("bun", "bun", ["test"])("Bun", [`--timeout=${TEST_MAX_MS}`]),
  rowsOf("deno", "deno", ["test"])("Deno", ["--allow-all", "--no-check"]),
  rowsOf("esbuild", "node", [])("esbuild", ["bundle-and-run.mjs"]),
  rowsOf("yarn", "node", [])("Yarn 4", ["install-and-run.mjs"]),
  tsc("Types, node16", ["--module", "node16", "shop.mts", "shop.cts"]),
  tsc("Types, bundler", ["--module", "esnext", "--moduleResolution", "bundler", "shop.ts"]),
  tsc("Types, node10", ["--module", "commonjs", "--moduleResolution", "node10", "shop.ts"]),
];
