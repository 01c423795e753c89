// Rewrites the patches that no longer apply, after names, comments or the layout around their lines have changed: `node test/harness/mutants/rewrite.mjs COMMIT`, where they
// still applied at COMMIT. Each is applied to the text of that commit and merged with what has changed since; renamed files are followed. Patches whose own lines have changed are
// listed, to be written by hand.
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { format, resolveConfig } from "prettier";
import { applyHunks, parsePatch, readMutants } from "./patch.mjs";

const [commit] = process.argv.slice(2);
if (commit === undefined) {
  console.error("usage: node test/harness/mutants/rewrite.mjs COMMIT");
  process.exit(2);
}
const CONTEXT_MAX = 12;
const folder = import.meta.dirname;
const root = join(folder, "../../..");
const work = mkdtempSync(join(tmpdir(), "kontiki-patches-"));
const options = await resolveConfig(join(root, "src/main.ts"));

const git = (...args) => execFileSync("git", args, { cwd: root, encoding: "utf8" });
const renamed = new Map(
  git("diff", "-M", "--diff-filter=R", "--name-status", commit, "--", "src")
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => line.split("\t").slice(1)),
);
const conflicts = [];

try {
  for (const { name, files } of readMutants(folder)) {
    if ([...files].every(([file, hunks]) => stillApplies(file, hunks))) continue;
    const path = join(folder, `${name}.patch`);
    const text = readFileSync(path, "utf8");
    const head = text.slice(0, text.indexOf("--- a/"));
    const differences = [];
    try {
      for (const [file, hunks] of files) {
        const old = git("show", `${commit}:${file}`);
        const mutated = applyHunks(file, old, hunks);
        const now = renamed.get(file) ?? file;
        const current = readFileSync(join(root, now), "utf8");
        const next =
          merge(current, old, mutated) ??
          merge(current, await formatted(file, old), await formatted(file, mutated)) ??
          changeLines(current, hunks);
        differences.push(difference(name, now, current, next, head));
      }
      writeFileSync(path, head + differences.join(""));
      console.log(`${name}: rewritten`);
    } catch (error) {
      conflicts.push(`${name}: ${error.message}`);
    }
  }
} finally {
  rmSync(work, { recursive: true, force: true });
}
for (const one of conflicts) console.error(one);
process.exitCode = conflicts.length === 0 ? 0 : 1;

function stillApplies(file, hunks) {
  try {
    return existsSync(join(root, file)) && applyHunks(file, readFileSync(join(root, file), "utf8"), hunks) !== null;
  } catch {
    return false;
  }
}

function formatted(file, text) {
  return format(text, { ...options, filepath: file });
}

function merge(current, before, after) {
  const paths = Object.entries({ current, before, after }).map(([name, text]) => {
    writeFileSync(join(work, name), text);
    return join(work, name);
  });
  const { status, stdout } = spawnSync("git", ["merge-file", "-p", ...paths], { encoding: "utf8" });
  return status === 0 ? stdout : null;
}

/** Where lines beside the mutant's have changed: replaces its own lines alone, if they are still there once. */
function changeLines(current, hunks) {
  return hunks.reduce((text, hunk) => {
    const [before, after] = [hunk.before, hunk.after].map((side) => side.split("\n"));
    while (before.length > 0 && before[0] === after[0]) [before, after].forEach((side) => side.shift());
    while (before.length > 0 && before.at(-1) === after.at(-1)) [before, after].forEach((side) => side.pop());
    const parts = `\n${text}`.split(`\n${before.join("\n")}\n`);
    if (before.length === 0 || parts.length !== 2)
      throw new Error("the lines that it changes have changed since: write it by hand");
    return parts.join(`\n${after.map((line) => `${line}\n`).join("")}`).slice(1);
  }, current);
}

/** With as many lines around each change as it takes to find it by its text alone. */
function difference(name, file, before, after, head) {
  const [a, b] = ["a", "b"].map((side) => join(work, side));
  writeFileSync(a, before);
  writeFileSync(b, after);
  for (let context = 2; context <= CONTEXT_MAX; context++) {
    const { stdout } = spawnSync(
      "diff",
      ["-U", String(context), "--label", `a/${file}`, "--label", `b/${file}`, a, b],
      { encoding: "utf8" },
    );
    try {
      if (applyHunks(file, before, parsePatch(name, head + stdout).files.get(file)) === after) return stdout;
    } catch {
      // found more than once: more lines tell it apart
    }
  }
  throw new Error(`${name}: no patch of ${file} with up to ${CONTEXT_MAX} lines around it is unambiguous`);
}
