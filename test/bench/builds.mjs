/** The builds that a benchmark compares. */
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { builtClone } from "../harness/released/build.mjs";
import { DIST } from "./processes.mjs";
import { short, table } from "./table.mjs";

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

const median = (values) => [...values].sort((a, b) => a - b)[values.length >> 1];

/** @param results of each build: its values by row. @returns a table of the medians */
export function comparison([, ...others], results) {
  const title = ["this build", ...others.flatMap(([name]) => [name, "this / it"])];
  const lines = [...results[0].keys()].map((row) => {
    const [mine, ...rest] = results.map((one) => median(one.get(row)));
    return [row, short(mine), ...rest.flatMap((other) => [short(other), short(mine / other)])];
  });
  return table([["", ...title], ...lines]);
}
