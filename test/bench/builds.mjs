/** The builds that a benchmark compares. */
import { execFileSync, execSync } from "node:child_process";
import { existsSync, rmSync } from "node:fs";
import { homedir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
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
  const folder = join(process.env.KONTIKI_RELEASED_CACHE ?? join(homedir(), ".cache/kontiki-released"), commit);
  if (!existsSync(join(folder, "dist/main.js"))) {
    process.stderr.write(`building ${commit}, once\n`);
    rmSync(folder, { recursive: true, force: true });
    execSync(
      `git clone -q . "${folder}" && cd "${folder}" && git checkout -q ${commit} && npm ci --ignore-scripts --no-audit --no-fund --loglevel=error && npm run -s build`,
      { stdio: ["ignore", 2, 2] },
    );
  }
  return [commit, join(folder, "dist")];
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
