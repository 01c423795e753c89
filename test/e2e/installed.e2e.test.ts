/**
 * The package as users install it, from the repository and from `npm pack`: the command runs, and a program can start
 * its own cluster.
 */
import { execFileSync } from "node:child_process";
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, expect, test } from "vitest";
import { hasExited, launch } from "../launch.mjs";
import { freeRow, until } from "./cluster.js";

const REPOSITORY = resolve(__dirname, "../..");
const INSTALL_MS = 240_000;
const work = mkdtempSync(join(tmpdir(), "kontiki-installed-"));
afterAll(() => rmSync(work, { recursive: true, force: true }));

const npm = (folder: string, ...parameters: readonly string[]) =>
  execFileSync("npm", [...parameters, "--no-audit", "--no-fund", "--loglevel=error"], {
    cwd: folder,
    encoding: "utf8",
    timeout: INSTALL_MS,
    stdio: ["ignore", "pipe", "pipe"],
  });

function packed(): string {
  npm(REPOSITORY, "pack", "--pack-destination", work);
  return join(work, readdirSync(work).find((name) => name.endsWith(".tgz")) ?? "no package");
}

const PROGRAM = `
const { startCluster } = require("kontiki");
startCluster({ nodes: 1 }).then(async (cluster) => {
  console.log("bootstrap", cluster.bootstrapServers);
  await cluster.close();
});
`;

test("an installation without development dependencies skips the build", () => {
  const folder = join(work, "omit-dev");
  mkdirSync(folder);
  copyFileSync(join(REPOSITORY, "package.json"), join(folder, "package.json"));
  mkdirSync(join(folder, ".ci/build"), { recursive: true });
  writeFileSync(join(folder, ".ci/build/build.mjs"), 'console.log("the build ran");');
  expect(npm(folder, "run", "prepare")).not.toContain("the build ran"); // as `npm ci --omit=dev` does
  expect(readdirSync(folder).sort()).toEqual([".ci", "package.json"]);
  mkdirSync(join(folder, "node_modules"));
  writeFileSync(join(folder, "node_modules/typescript.js"), "");
  expect(npm(folder, "run", "prepare")).toContain("the build ran");
});

test.for([
  ["the repository", () => `git+file://${REPOSITORY}`],
  ["npm pack", packed],
] as const)("installed from %s", { timeout: 2 * INSTALL_MS }, async ([from, source], { skip }) => {
  skip(from === "the repository" && !existsSync(join(REPOSITORY, ".git")), "this folder is no repository");
  const folder = join(work, from.replaceAll(" ", "-"));
  mkdirSync(folder);
  writeFileSync(join(folder, "package.json"), JSON.stringify({ name: "user", private: true }));
  npm(folder, "install", "--allow-git=root", source());

  expect(readdirSync(join(folder, "node_modules/kontiki/dist/page"))).toEqual(
    expect.arrayContaining(["index.html", "page.js", "page.css", "LICENSE.txt"]),
  );

  const files = readdirSync(join(folder, "node_modules/kontiki/dist"), { recursive: true, encoding: "utf8" });
  expect(files.filter((name) => /\.(map|tsbuildinfo)$/.test(name))).toEqual([]);

  writeFileSync(join(folder, "program.cjs"), PROGRAM);
  expect(execFileSync(process.execPath, ["program.cjs"], { cwd: folder, encoding: "utf8", timeout: 60_000 })).toMatch(
    /^bootstrap [\w.]+:\d+$/m,
  );

  const port = await freeRow(1);
  const args = ["kontiki", "dev", "--nodes", "1", "--ephemeral", "--port", String(port)];
  const { child: dev, printed } = launch("npx", args, { cwd: folder, detached: true });
  try {
    await until(60_000, "it is ready", () => printed.stdout.includes("kontiki is ready"));
    process.kill(-Number(dev.pid), "SIGINT"); // Like Ctrl-C, this signals the whole process group.
    await until(30_000, "it has stopped", () => hasExited(dev));
  } finally {
    if (!hasExited(dev)) process.kill(-Number(dev.pid), "SIGKILL");
  }
});
