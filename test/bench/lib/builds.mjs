/** The builds that a benchmark compares. */
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { builtClone } from "../../harness/released/build.mjs";
import { DIST } from "./processes.mjs";

/** @param against commits or folders that hold a build, separated by commas. @returns a name and a dist folder for each, this build first */
export function buildsOf(against) {
  return [["this build", DIST], ...(against?.split(",") ?? []).map(otherBuild)];
}

/** @param name  a commit, or a folder that holds a build */
function otherBuild(name) {
  if (existsSync(join(name, "main.js"))) return [basename(dirname(resolve(name))), resolve(name)];
  const commit = execFileSync("git", ["rev-parse", "--short=7", name], { encoding: "utf8" }).trim();
  return [commit, join(builtClone(commit), "dist")];
}
