// `npm run test:changed`: runs the tests that import what has changed.
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ImportGraph, isQuick } from "./affected.mjs";

const USAGE = `usage: npm run test:changed -- [--all] [--list] [BASE]

Runs the quick tests that import the uncommitted changes or, if there are none, the changes of the last commit.

  BASE     use all changes since the branch left this commit, including uncommitted ones
  --all    also run the affected slow, smoke, cluster and end-to-end tests
  --list   print the test files instead of running them`;
const MAX_NAMES = 10;

process.chdir(join(import.meta.dirname, "../.."));

function fail(message) {
  console.error(message);
  process.exit(2);
}

function git(...words) {
  try {
    return execFileSync("git", words, { encoding: "utf8", stdio: "pipe", maxBuffer: Infinity });
  } catch (error) {
    return fail(`cannot find the changes: git ${words.join(" ")} failed\n${error.stderr ?? error.message}`);
  }
}

const gitPaths = (command, ...words) =>
  git(command, "-z", ...words)
    .split("\0")
    .slice(0, -1);
/** Without --no-renames, the old name would be missing, and with it the files that still import that name. */
const changedSince = (commit) => gitPaths("diff", "--name-only", "--no-renames", commit, "--");

function findChanges(base, untracked) {
  const commit = base === undefined ? "HEAD" : git("merge-base", base, "HEAD").trim();
  const changed = [...changedSince(commit), ...untracked];
  if (base !== undefined) return { changed, origin: `since ${base}` };
  if (changed.length > 0) return { changed, origin: "since the last commit" };
  return { changed: changedSince("HEAD~"), origin: "in the last commit" };
}

function printNames(title, paths) {
  if (paths.length === 0) return;
  console.log(title);
  for (const path of paths.slice(0, MAX_NAMES)) console.log(`  ${path}`);
  if (paths.length > MAX_NAMES) console.log(`  and ${paths.length - MAX_NAMES} more`);
}

const node = (...words) => spawnSync(process.execPath, words, { stdio: "inherit" }).status ?? 1;

function runTests(tests, needsBuild) {
  const vitest = ["node_modules/vitest/vitest.mjs", "run", "--config", "test/vitest.config.mts"];
  return node(".ci/build/prepare.mjs", ...(needsBuild ? [] : ["--if-missing"])) || node(...vitest, ...tests);
}

const words = process.argv.slice(2);
const [base, ...unknown] = words.filter((word) => word !== "--all" && word !== "--list");
if (words.includes("--help")) {
  console.log(USAGE);
  process.exit(0);
}
if (unknown.length > 0 || base?.startsWith("-")) fail(USAGE);

const untracked = gitPaths("ls-files", "--others", "--exclude-standard");
const { changed, origin } = findChanges(base, untracked);
const read = (path) => (existsSync(path) ? readFileSync(path, "utf8") : "");
const graph = new ImportGraph([...gitPaths("ls-files"), ...changed], read);
const affected = graph.testsOf(changed).filter((test) => existsSync(test));
const isSelected = (test) => words.includes("--all") || isQuick(test);
const selected = affected.filter(isSelected);

if (words.includes("--list")) for (const test of selected) console.log(test);
else {
  console.log(`files changed ${origin}: ${changed.length}; test files to run: ${selected.length}`);
  // Without any file, Vitest would run all tests.
  if (selected.length > 0) process.exitCode = runTests(selected, graph.needsBuild(selected));
  const omitted = affected.filter((test) => !isSelected(test));
  const command = `npm run test:changed -- --all${base === undefined ? "" : ` ${base}`}`;
  printNames(`Not run, because they are slow or start nodes (run them with \`${command}\`):`, nearestFirst(omitted));
  printNames(
    "No test imports these files:",
    changed.filter((path) => existsSync(path) && graph.testsOf([path]).length === 0),
  );
}

/** Most end-to-end tests depend on all of src/, so the tests that mirror a changed directory are named first. */
function nearestFirst(tests) {
  const directoryOf = (path) => path.replace(/^src\//, "test/").replace(/[^/]*$/, "");
  const directories = new Set(changed.map(directoryOf));
  const rank = (test) => (changed.includes(test) ? 0 : directories.has(directoryOf(test)) ? 1 : 2);
  return tests.toSorted((a, b) => rank(a) - rank(b));
}
