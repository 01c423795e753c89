// Mutants that cost memory or latency violate no invariant. Their "Seen by:" names test files instead.
import { spawn } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { applyHunks } from "./patch.mjs";

const isTestFile = (name) => name.endsWith(".test.ts");
/** A scenario test is listed together with the invariants that fail in it. */
export const isSeenByTests = ({ seenBy }) => seenBy.some(isTestFile);

/** By command line. Many mutants name the same tests. */
const passesUnchanged = new Map();

/** Runs the tests in a copy of the sources, without the mutant and with it. @returns the verdict; @throws PatchError */
export async function examineByTests(root, source, { seenBy, files }) {
  const copy = mkdtempSync(join(tmpdir(), "kontiki-mutant-"));
  const vitest = [
    "node_modules/vitest/vitest.mjs",
    "run",
    "--bail=1",
    "--config",
    "test/vitest.config.mts",
    ...seenBy.filter(isTestFile),
  ];
  const pass = () =>
    new Promise((done) =>
      spawn(process.execPath, vitest, { cwd: copy, stdio: "ignore" }).on("close", (code) => done(code === 0)),
    );
  try {
    cpSync(join(source, "src"), join(copy, "src"), { recursive: true });
    for (const name of ["test", "package.json", "tsconfig.json"])
      cpSync(join(root, name), join(copy, name), { recursive: true });
    symlinkSync(join(root, "node_modules"), join(copy, "node_modules"));
    const key = vitest.join(" ");
    if (!passesUnchanged.has(key)) passesUnchanged.set(key, pass());
    if (!(await passesUnchanged.get(key))) return "its tests fail without it";
    for (const [path, hunks] of files)
      writeFileSync(join(copy, path), applyHunks(path, readFileSync(join(copy, path), "utf8"), hunks));
    return (await pass()) ? "missed" : "caught";
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}
