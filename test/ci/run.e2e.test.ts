/** The logic of `.ci/run`, in a copy whose steps are stand-ins that end at once. */
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

const NOTE_CALL = 'echo "${0##*/} $*" >>"$CALLS"';
const ONE_CHECK = 'echo "1 0 0" >>"$KONTIKI_CI_COUNTS"';
/** Writes the report that `run` has prepared for the step. */
const VITEST = 'for last; do :; done; case $last in --outputFile.json=*) cp "${last##*/}" "${last#*=}";; esac';

const testFile = (name: string, seconds: number, status = "passed", fullName = "a test") => ({
  name: `/clone/test/${name}`,
  startTime: 0,
  endTime: seconds * 1_000,
  assertionResults: [{ status, fullName, failureMessages: ["expected 1 to be 2"] }],
});

/** @param scripts replaces stand-ins, by path; @param more test files of the slow tests' report */
function run(scripts: { readonly [path: string]: string } = {}, ...more: ReturnType<typeof testFile>[]) {
  const root = mkdtempSync(join(tmpdir(), "ci-run-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const name of ["run", "summary.mjs", "skips.mjs"])
    cpSync(join(__dirname, "../../.ci", name), join(root, ".ci", name));
  const standIns = {
    "bin/npm": `${NOTE_CALL}; ${VITEST}`,
    "bin/npx": `${NOTE_CALL}; ${VITEST}`,
    "bin/node": `case $1 in .ci/*) exec "${process.execPath}" "$@";; esac; ${NOTE_CALL}; ${ONE_CHECK}`,
    "bin/promtool": "",
    ".ci/newest-node": "echo node",
    "test/foreign/lib.sh": "have() { :; }",
    "test/foreign/run.sh": ONE_CHECK,
    "test/released/run.sh": ONE_CHECK,
    ...scripts,
  };
  for (const [path, text] of Object.entries(standIns)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  }
  const reports = {
    "npm-test": Array.from({ length: 25 }, (_, i) => testFile(`quick-${i}.test.ts`, i)),
    "slow-tests": more,
    "cluster-tests": [testFile("long.e2e.test.ts", 99)],
  };
  for (const [step, testResults] of Object.entries(reports))
    writeFileSync(join(root, `${step}.json`), JSON.stringify({ testResults }));
  const [calls, kept] = [join(root, "calls"), join(root, "kept")];
  const { status, stdout } = spawnSync("bash", [join(root, ".ci/run")], {
    encoding: "utf8",
    env: { ...process.env, PATH: `${root}/bin:${process.env["PATH"]}`, CALLS: calls, KONTIKI_CI_REPORTS: kept },
  });
  const last = stdout.trimEnd().split("\n").at(-1);
  return { status, stdout, last, calls: readFileSync(calls, "utf8").split("\n"), kept: readdirSync(kept) };
}

test("npm test comes first, all is counted, the twenty slowest files are named, and the reports are kept", () => {
  const { status, stdout, last, calls, kept } = run();
  expect([status, last]).toEqual([0, "33 passed, 0 failed, 0 skipped"]);
  expect(calls.slice(0, 3).map((call) => call.split(" ", 2).join(" "))).toEqual(["npm ci", "npm run", "npm test"]);
  const slowest = stdout.match(/^ +\d+ s {2}test\/.*$/gm);
  expect([slowest?.length, slowest?.[0]?.trim()]).toEqual([20, "99 s  test/long.e2e.test.ts"]);
  expect(kept).toEqual(expect.arrayContaining(["npm-test.json", "slow-tests.json", "cluster-tests.json"]));
});

test("a test that fails is named at the end", () => {
  const npx = `${VITEST}; case "$*" in *project=slow*) exit 1;; esac`;
  const { status, stdout, last } = run({ "bin/npx": npx }, testFile("a.slow.test.ts", 1, "failed"));
  expect([status, last]).toEqual([1, "33 passed, 1 failed, 0 skipped"]);
  expect(stdout).toContain("steps that failed: slow-tests\nFAILED test/a.slow.test.ts: a test\nexpected 1 to be 2\n");
});

test.each([
  ["ends with an error and no count", "exit 3"],
  ["is killed", "kill -9 $$"],
])("a step in the background that %s fails the run", (_, script) => {
  const { status, stdout, last } = run({ "test/released/run.sh": script });
  expect([status, last]).toEqual([1, "32 passed, 1 failed, 0 skipped"]);
  expect(stdout).toContain("steps that failed: released-builds\n");
});

test("a listed test may be skipped, but no more often than listed, and no other", () => {
  const listed = testFile("e2e/clients.e2e.test.ts", 1, "skipped", "by zookeeper a consumer killed with kill -9");
  expect(run({}, listed)).toMatchObject({ status: 0, last: "33 passed, 0 failed, 1 skipped" });
  for (const another of [listed, testFile("e2e/clients.e2e.test.ts", 1, "skipped")]) {
    const { status, stdout, last } = run({}, listed, another);
    expect([status, last]).toEqual([1, "33 passed, 1 failed, 2 skipped"]);
    expect(stdout).toContain("FAILED: skipped, and not listed in .ci/skips.mjs: test/e2e/clients.e2e.test.ts: ");
  }
});

test("a foreign client that could not be installed fails the run", () => {
  const script = 'echo "skipped: kcat: not here"; echo "1 0 1" >>"$KONTIKI_CI_COUNTS"';
  const { status, stdout } = run({ "test/foreign/run.sh": script });
  expect(status).toBe(1);
  expect(stdout).toContain("not listed in .ci/skips.mjs: foreign-clients: skipped: kcat: not here\n");
});
