/** Builds of other commits, for upgrades and benchmarks. Each is made once, and kept under ~/.cache. */
import { execFileSync, execSync } from "node:child_process";
import { existsSync, rmSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";

const repository = resolve(import.meta.dirname, "../../..");

/** @returns the folder of a clone at that commit, installed and built */
export function builtClone(commit) {
  const folder = resolve(process.env.KONTIKI_RELEASED_CACHE ?? join(homedir(), ".cache/kontiki-released"), commit);
  if (existsSync(join(folder, "dist/main.js"))) return folder;
  console.error(`building ${commit}, once`);
  const there = { cwd: folder, stdio: ["ignore", 2, 2] };
  rmSync(folder, { recursive: true, force: true });
  execFileSync("git", ["clone", "-q", "--no-checkout", repository, folder]);
  execFileSync("git", ["checkout", "-q", commit], there);
  execSync("npm ci --ignore-scripts --no-audit --no-fund --loglevel=error", there);
  if ([".ci/build/build.mjs", ".ci/build.mjs"].some((path) => existsSync(join(folder, path))))
    execSync("npm run -s build", there);
  else {
    // The build of such a commit checks types for two minutes. Ours writes the same JavaScript in seconds.
    execFileSync(
      process.execPath,
      [join(repository, ".ci/build/tsc.mjs"), "-p", "tsconfig.build.json", "--noCheck"],
      there,
    );
    if (existsSync(join(folder, ".ci/bundle.mjs"))) execFileSync(process.execPath, [".ci/bundle.mjs"], there);
  }
  return folder;
}
