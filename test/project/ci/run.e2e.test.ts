/** The logic of `.ci/run`, in a copy whose steps are stand-ins that end at once. */
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { fullRuns, WORKFLOWS } from "./workflows.js";

const NOTE_CALL = 'echo "${0##*/} $*" >>"$CALLS"';
const ONE_CHECK = 'echo "1 0 0" >>"$KONTIKI_CI_COUNTS"';
/** Writes the report that `run` has prepared for the step. */
const VITEST = 'for last; do :; done; case $last in --outputFile.json=*) cp "${last##*/}" "${last#*=}";; esac';
const NODE = `case $1 in .ci/*) exec "${process.execPath}" "$@";; esac; ${NOTE_CALL}
case $1 in */vitest.mjs) ${VITEST};; *) ${ONE_CHECK};; esac`;

const testFile = (name: string, seconds: number, status = "passed", fullName = "a test") => ({
  name: `/clone/test/${name}`,
  startTime: 0,
  endTime: seconds * 1_000,
  assertionResults: [{ status, fullName, failureMessages: ["expected 1 to be 2"] }],
});

const testFiles = () =>
  readdirSync(join(__dirname, "../.."), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".test.ts") && !name.includes("node_modules"))
    .map((name) => `test/${name}`);

type Scripts = { readonly [path: string]: string };
type TestFile = ReturnType<typeof testFile>;

/** @param scripts replaces stand-ins, by path; @param more test files of the slow tests' report */
const run = (scripts: Scripts = {}, ...more: TestFile[]) => runWith([], scripts, more);

function runWith(words: readonly string[], scripts: Scripts = {}, more: readonly TestFile[] = [], env = {}) {
  const root = mkdtempSync(join(tmpdir(), "ci-run-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const name of ["run", "checks/summary.mjs", "checks/skips.mjs", "checks/full-only.txt", "../test/node-logs.mjs"])
    cpSync(join(__dirname, "../../../.ci", name), join(root, ".ci", name));
  const standIns = {
    "bin/npm": `${NOTE_CALL}; ${VITEST}`,
    "bin/npx": NOTE_CALL,
    "bin/node": NODE,
    "bin/prometheus": "",
    "bin/promtool": "",
    "test/harness/foreign/lib.sh": "have() { :; }",
    ".ci/checks/actionlint": NOTE_CALL,
    "test/harness/foreign/run.sh": `echo "foreign $*" >>"$CALLS"; ${ONE_CHECK}`,
    "test/harness/container/run.sh": ONE_CHECK,
    "test/harness/released/run.sh": `echo "released $*" >>"$CALLS"; ${ONE_CHECK}`,
    ...scripts,
  };
  for (const [path, text] of Object.entries(standIns)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), path.endsWith(".json") ? text : `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  }
  const reports = {
    "npm-test": Array.from({ length: 25 }, (_, i) => testFile(`quick-${i}.test.ts`, i)),
    "slow-tests": more,
    "cluster-tests": [testFile("long.e2e.test.ts", 99)],
  };
  for (const [step, testResults] of Object.entries(reports))
    writeFileSync(join(root, `${step}.json`), JSON.stringify({ testResults }));
  const [calls, kept] = [join(root, "calls"), join(root, "kept")];
  writeFileSync(calls, "");
  mkdirSync(kept);
  const { status, stdout, stderr } = spawnSync("bash", [join(root, ".ci/run"), ...words], {
    encoding: "utf8",
    env: {
      ...process.env,
      PATH: `${root}/bin:${process.env["PATH"]}`,
      TMPDIR: root,
      CALLS: calls,
      KONTIKI_CI_REPORTS: kept,
      ...env,
    },
  });
  const last = stdout.trimEnd().split("\n").at(-1);
  return {
    status,
    stdout,
    stderr,
    last,
    calls: readFileSync(calls, "utf8")
      .split("\n")
      .slice(0, -1)
      .map((call) => call.replace(/ --reporter.*/, "").trim()),
    kept: readdirSync(kept, { recursive: true, encoding: "utf8" }),
  };
}

test("npm test runs first, and the run totals all tests, lists the 20 slowest files and keeps reports", () => {
  const { status, stdout, last, calls, kept } = run();
  expect([status, last]).toEqual([0, "34 passed, 0 failed, 0 skipped"]);
  expect(calls.slice(0, 3).map((call) => call.split(" ", 2).join(" "))).toEqual(["npm ci", "npm run", "npm test"]);
  const slowest = stdout.match(/^ +\d+ s {2}test\/.*$/gm);
  expect([slowest?.length, slowest?.[0]?.trim()]).toEqual([20, "99 s  test/long.e2e.test.ts"]);
  expect(kept).toEqual(expect.arrayContaining(["npm-test.json", "slow-tests.json", "cluster-tests.json"]));
});

test("a test that fails is named at the end", () => {
  const node = `${NODE}; case "$*" in *project=slow*) exit 1;; esac`;
  const { status, stdout, last } = run({ "bin/node": node }, testFile("a.slow.test.ts", 1, "failed"));
  expect([status, last]).toEqual([1, "34 passed, 1 failed, 0 skipped"]);
  expect(stdout).toContain("steps that failed: slow-tests\nFAILED test/a.slow.test.ts: a test\nexpected 1 to be 2\n");
});

test.each([
  ["ends with an error and no count", "exit 3"],
  ["is killed", "kill -9 $$"],
])("a step in the background that %s fails the run", (_, script) => {
  const { status, stdout, last } = run({ "test/harness/released/run.sh": script });
  expect([status, last]).toEqual([1, "32 passed, 1 failed, 0 skipped"]);
  expect(stdout).toContain("steps that failed: released-data, released-upgrades\n");
});

test("only tests listed in skips.mjs may be skipped, and no more often than listed", () => {
  const listed = testFile("e2e/clients.e2e.test.ts", 1, "skipped", "by zookeeper a consumer restarted after kill -9");
  expect(run({}, listed)).toMatchObject({ status: 0, last: "34 passed, 0 failed, 1 skipped" });
  for (const another of [listed, testFile("e2e/clients.e2e.test.ts", 1, "skipped")]) {
    const { status, stdout, last } = run({}, listed, another);
    expect([status, last]).toEqual([1, "34 passed, 1 failed, 2 skipped"]);
    expect(stdout).toContain("FAILED: skipped, and not listed in .ci/checks/skips.mjs: test/e2e/clients.e2e.test.ts: ");
  }
});

test("a third-party client that could not be installed fails the run", () => {
  const script = 'echo "skipped: kcat: not here"; echo "1 0 1" >>"$KONTIKI_CI_COUNTS"';
  const { status, stdout } = run({ "test/harness/foreign/run.sh": script });
  expect(status).toBe(1);
  expect(stdout).toContain("not listed in .ci/checks/skips.mjs: foreign-clients: skipped: kcat: not here\n");
});

test("--full runs every step unfiltered, including everything that the default CI run skips", () => {
  const vitest = "node node_modules/vitest/vitest.mjs run --config test/vitest.config.mts";
  const { status, calls, kept } = runWith(["--full"]);
  expect(status).toBe(0);
  expect(calls).toEqual(
    expect.arrayContaining([
      "npm test --",
      `${vitest} --project=slow* --maxWorkers=1`,
      `${vitest} --project=cluster* --project=e2e`,
      "released --data",
      "released --upgrades",
      "foreign",
      "node test/project/readme.mjs",
      "node test/project/examples.mjs",
      "node test/harness/runners/run.mjs",
      "node test/kubernetes/chart/run.mjs",
    ]),
  );
  const steps = runWith(["--help"]).last?.split(" ").slice(1) ?? [];
  const missing = (reports: readonly unknown[]) => steps.filter((step) => !reports.includes(`${step}.step`));
  expect([missing(kept), missing(run().kept)]).toEqual([
    [],
    ["test-runners", "simulator-seeds", "site", "bench", "image", "kubernetes"],
  ]);
});

test("every test file is in exactly one of the projects that --full runs", () => {
  const projects = ["quick*", "slow*", "cluster*", "e2e"].map((name) => `--project=${name}`);
  const words = ["node_modules/vitest/vitest.mjs", "list", "--filesOnly", "-c", "test/vitest.config.mts", ...projects];
  const { stdout } = spawnSync(process.execPath, words, { cwd: join(__dirname, "../../.."), encoding: "utf8" });
  expect(stdout.match(/test\/\S+\.test\.ts/g)?.sort()).toEqual(testFiles().sort());
});

test("no project overrides --maxWorkers, which keeps concurrent steps from overloading the machine", () => {
  const script = `import { createVitest } from "vitest/node";
    const vitest = await createVitest("test", { config: "test/vitest.config.mts", watch: false, maxWorkers: 1 });
    console.log(String(Math.max(...[vitest, ...vitest.projects].map(({ config }) => config.maxWorkers))));
    await vitest.close();`;
  const options = { cwd: join(__dirname, "../../.."), encoding: "utf8" } as const;
  expect(spawnSync(process.execPath, ["--input-type=module", "-e", script], options).stdout).toBe("1\n");
});

test("the default run covers quick tests, stored data and the newest upgrade, and its excluded files exist", () => {
  const { calls } = run();
  expect(calls).toEqual(
    expect.arrayContaining(["npm test --", "released --data --quick", "released --upgrades newest"]),
  );
  const excluded = calls.join(" ").match(/(?<=--exclude=)\S+/g);
  const long = testFiles().filter((file) => /\.(slow|cluster|e2e)\./.test(file));
  expect(excluded?.filter((file) => !long.includes(file))).toEqual([]);
});

test("named steps run alone after the build, and an unknown one runs nothing", () => {
  const calls = ["npm run -s build", "npm run -s lint", "foreign"];
  expect(runWith(["lint", "foreign-clients", "--full"])).toMatchObject({ status: 0, calls });
  const unknown = runWith(["lint", "lnit"]);
  expect(unknown).toMatchObject({ status: 2, calls: [] });
  expect(unknown.stderr).toContain("unknown step or option: lnit");
});

test("the node logs of a killed step are kept with the reports, and their last lines are printed", () => {
  const script = 'mkdir "$TEST_KONTIKI_LOGS/a"; echo "last words" >"$TEST_KONTIKI_LOGS/a/1.log"; kill -9 $$';
  const { stdout, kept } = runWith(["foreign-clients"], { "test/harness/foreign/run.sh": script });
  expect(kept).toContain("foreign-clients.logs/a/1.log");
  const directory = /node logs are kept in (.*)\n {2}1\.log:\n {4}last words\n/.exec(stdout)?.[1];
  expect(readFileSync(`${directory}/1.log`, "utf8")).toBe("last words\n");
});

test("the quick tests and the format check need neither mapfile nor GNU's realpath, which macOS lacks", () => {
  const env = { "BASH_FUNC_mapfile%%": "() { exit 127; }" };
  const { status, stderr, kept } = runWith(["install", "npm-test", "format"], { "bin/realpath": "exit 1" }, [], env);
  expect([status, stderr, kept.includes("npm-test.json")]).toEqual([0, "", true]);
});

test.each([
  ["v1.2.3", 0],
  ["v1.2.30", 1],
  ["", 1],
])("the release of version 1.2.3 under the tag '%s' exits with %i", (tag, code) => {
  const files = { "package.json": JSON.stringify({ version: "1.2.3", private: true }, null, 2) };
  const { status, calls } = runWith(["release"], files, [], { KONTIKI_RELEASE_TAG: tag });
  expect([status, calls.includes("npm run -s release")]).toEqual([code, code === 0]);
});

test("the soak step saves the plans of failed simulations with the CI reports", () => {
  const npm = '[ "$3" = soak ] || exit 0; mkdir "$6"; touch "$6/plan.json"; exit 1';
  const { status, kept } = runWith(["soak"], { "bin/npm": npm });
  expect([status, kept.includes("soak-plans/plan.json")]).toEqual([1, true]);
});

test("--skip omits a step, and rejects an unknown one", () => {
  const { status, kept } = runWith(["--skip=lint", "--skip=simulator"]);
  const ran = ["lint", "simulator", "format"].filter((step) => kept.includes(`${step}.step`));
  expect([status, ran]).toEqual([0, ["format"]]);
  expect(runWith(["--skip=lnit"])).toMatchObject({ status: 2, calls: [] });
});

test("the workflows call only steps and options that exist", () => {
  const words = WORKFLOWS.flatMap(fullRuns).flat();
  expect(words).toEqual(expect.arrayContaining(["npm-test", "kubernetes", "soak", "release", "--full"]));
  // Arguments are checked in order, so --help is reached only if all steps are known.
  expect(runWith([...words, "--help"])).toMatchObject({ status: 0, stderr: "" });
  expect(runWith(["lnit", "--help"]).status).toBe(2);
});

test("the jobs of the full checks together run every step", () => {
  const reports = fullRuns("checks.yml").flatMap((words) => runWith(words).kept);
  const steps = runWith(["--help"]).last?.split(" ").slice(1) ?? [];
  expect(steps.filter((step) => !reports.includes(`${step}.step`))).toEqual([]);
});
