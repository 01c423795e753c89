// What stands in front of npm's scripts in a clone: dependencies as the lock has them, installed if they are missing or older than it, and a fresh build.
//
//   (nothing)      for `npm test`: all dependencies, and the full build
//   --if-missing   for scripts that need the tools, and build by themselves if at all: only the dependencies that a clone lacks
//   --to-run       for `npm start`: only what a node needs, and a build without types. Where all tools are installed already, as without it
import { existsSync, readFileSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { installAll, installRest, installToRun, run, step, TO_BUILD } from "./install.mjs";
import { lockUntilExit } from "./lock.mjs";

const at = (file) => resolve(import.meta.dirname, "../..", file);
const changedAt = (file) => statSync(at(file), { throwIfNoEntry: false })?.mtimeMs ?? -Infinity;

/** npm writes it last, so an interrupted installation does not count. */
const INSTALLED = "node_modules/.package-lock.json";
const has = (name) =>
  existsSync(at(INSTALLED)) && readFileSync(at(INSTALLED), "utf8").includes(`"node_modules/${name}"`);
const isStale = () => changedAt(INSTALLED) < changedAt("package-lock.json");

/** @returns false where the bundler has no binary for this machine */
async function prepareToRun() {
  if (isStale() || !TO_BUILD.every(has)) await step("installing what a node needs", installToRun);
  if ((await import("rolldown").catch(() => null)) === null) return false;
  const { isBuilt, transpile } = await import("./transpile.mjs");
  if (!isBuilt()) await step("building", transpile);
  return true;
}

async function installTools() {
  if (isStale()) await step("installing all dependencies", installAll);
  else if (!has("typescript")) await step("installing the tools for tests and types", installRest);
}

async function prepare(mode) {
  if (mode === "--if-missing") {
    const byAnother = !existsSync(at(INSTALLED)) && existsSync(at("node_modules/typescript")); // such as pnpm
    return has("typescript") || byAnother ? undefined : installTools();
  }
  if (mode === "--to-run" && !has("typescript") && (await prepareToRun())) return;
  await installTools();
  await step("building", () => run("node .ci/build/build.mjs"));
}

try {
  await lockUntilExit(at(".preparing"));
  await prepare(process.argv[2]);
} catch (error) {
  console.error(error.message);
  process.exit(1);
}
