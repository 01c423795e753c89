/** `npm run test:changed`, in a small repository with stand-ins for the build and for Vitest. */
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

const FILES = {
  ".ci/build/prepare.mjs": 'console.log(process.argv[2] === "--if-missing" ? "no build" : "build");',
  "node_modules/vitest/vitest.mjs": `console.log("vitest", ...process.argv.slice(5));
    process.exitCode = process.env.VITEST_EXIT_CODE;`,
  "src/log/segment.ts": "",
  "src/log/types.ts": "",
  "src/log/log.ts": 'export * from "./segment.js";\nimport type {\n  Offset,\n} from "./types.js";',
  "src/page/view.tsx": "",
  "src/main.ts": 'await import("./log/log.js");',
  "test/log/helper.ts": 'import {\n  Log,\n} from "../../src/log/log.js";',
  "test/log/log.test.ts": 'import "./helper.js";',
  "test/log/log.slow.test.ts": 'import "./helper.js";',
  "test/cli/main.e2e.test.ts": 'spawn(join(__dirname, "../../dist/main.js"));',
  "test/page/view.test.ts": 'import "../../src/page/view.js";\nparse(\'import "../../src/main.js"\');',
  "test/page/bundle.test.ts": 'read(join(ROOT, "dist/page/index.html"));',
  "test/golden.test.ts": 'read(join(__dirname, "./fixtures/golden"));',
  "test/fixtures/golden/v1/fetch.bin": "",
  "test/project/docs/links.test.ts": "",
};

function repository() {
  const cwd = mkdtempSync(join(tmpdir(), "ci-changed-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const env = { PATH: process.env["PATH"] };
  const git = (...words: string[]) =>
    execFileSync("git", ["-c", "user.name=a", "-c", "user.email=a@kontiki.test", ...words], { cwd, env });
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), text);
  };
  const commit = () => [git("add", "."), git("commit", "-m", "change")];
  const run = (words: readonly string[] = [], VITEST_EXIT_CODE = "0") =>
    spawnSync(process.execPath, [".ci/checks/changed.mjs", ...words], {
      cwd,
      env: { ...env, VITEST_EXIT_CODE },
      encoding: "utf8",
    });
  const list = (...words: string[]) => run(["--list", ...words]).stdout.match(/\S+/g) ?? [];
  for (const [path, text] of Object.entries(FILES)) write(path, text);
  for (const path of [".ci/checks/changed.mjs", ".ci/checks/affected.mjs"])
    cpSync(join(__dirname, "../../..", path), join(cwd, path));
  git("init", "--quiet", "--initial-branch=main");
  commit();
  return { git, commit, run, list, change: (path: string) => write(path, "// changed") };
}

test.each([
  ["src/log/segment.ts", ["test/cli/main.e2e.test.ts", "test/log/log.slow.test.ts", "test/log/log.test.ts"]],
  ["src/log/types.ts", []],
  ["src/page/view.tsx", ["test/page/view.test.ts"]],
  ["test/fixtures/golden/v1/fetch.bin", ["test/golden.test.ts"]],
  ["test/größe.test.ts", ["test/größe.test.ts"]],
  ["NEW.md", ["test/project/docs/links.test.ts"]],
  ["package-lock.json", Object.keys(FILES).filter((path) => path.endsWith(".test.ts"))],
])("a change to %s selects %j", (path, tests) => {
  const { change, list } = repository();
  change(path);
  expect(list("--all").sort()).toEqual(tests.toSorted());
});

test("uncommitted changes select tests instead of the last commit, and a base branch selects by both", () => {
  const { change, commit, git, list } = repository();
  git("switch", "--quiet", "--create", "topic");
  change("src/log/segment.ts");
  commit();
  expect(list()).toEqual(["test/log/log.test.ts"]);
  git("switch", "--quiet", "main");
  change("ONLY-ON-MAIN.md");
  commit();
  git("switch", "--quiet", "topic");
  change("src/page/view.tsx");
  expect(list()).toEqual(["test/page/view.test.ts"]);
  expect(list("main")).toEqual(["test/log/log.test.ts", "test/page/view.test.ts"]);
});

test("a renamed module selects the tests that still import its old name, and a deleted test is not run", () => {
  const { git, list } = repository();
  git("mv", "src/log/segment.ts", "src/log/other.ts");
  git("rm", "--quiet", "test/golden.test.ts");
  expect(list()).toEqual(["test/log/log.test.ts"]);
});

test("only quick tests run, and the others are named with their command, even after a failure", () => {
  const { change, run } = repository();
  change("src/log/segment.ts");
  const { status, stdout } = run(["main"], "1");
  expect(status).toBe(1);
  expect(stdout).toContain("\nno build\nvitest test/log/log.test.ts\n");
  expect(stdout).toContain("-- --all main`):\n  test/log/log.slow.test.ts\n  test/cli/main.e2e.test.ts\n");
  expect(run(["--all"]).stdout).toContain("\nbuild\nvitest test/cli/main.e2e.test.ts test/log/log.slow.test.ts test/");
});

test("the build runs first if a selected quick test reads its output", () => {
  const { git, run } = repository();
  git("mv", "test/page/bundle.test.ts", "test/page/built.test.ts");
  expect(run().stdout).toContain("\nbuild\nvitest test/page/built.test.ts\n");
});

test("a change that no test imports is reported, and starts no test", () => {
  const { change, run } = repository();
  change("src/log/types.ts");
  const { status, stdout } = run();
  expect([status, stdout.includes("vitest")]).toEqual([0, false]);
  expect(stdout).toContain("No test imports these files:\n  src/log/types.ts\n");
});

test.each([
  [["nowhere"], "cannot find the changes"],
  [["--lsit"], "usage:"],
  [["main", "main"], "usage:"],
])("the arguments %j are rejected", (words, message) => {
  const { status, stdout, stderr } = repository().run(words);
  expect([status, stdout]).toEqual([2, ""]);
  expect(stderr).toContain(message);
});
