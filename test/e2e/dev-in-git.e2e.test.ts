/** `kontiki dev` inside a git working tree. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { devNull, tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { launchKontiki, MAIN } from "../launch.mjs";
import { freeRow, until } from "./cluster.js";

async function project() {
  const cwd = mkdtempSync(join(tmpdir(), "kontiki-project-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const port = String(await freeRow(1));
  const env = { PATH: process.env["PATH"], GIT_CONFIG_GLOBAL: devNull };
  const git = (...words: string[]) => execFileSync("git", words, { cwd, env, encoding: "utf8" });
  git("init", "--quiet");
  const kontiki = (words: string[], input = "") =>
    execFileSync(process.execPath, [MAIN, ...words, "--bootstrap", `127.0.0.1:${port}`], { cwd, input }).toString();
  async function duringDev(options: string[], work: () => void) {
    const words = ["dev", "--nodes", "1", "--port", port, "--no-console", ...options];
    const { printed, stop } = launchKontiki(words, { cwd });
    try {
      await until(60_000, "dev is ready", () => printed.stdout.includes("Ctrl-C stops it."));
      work();
    } finally {
      await stop("SIGINT");
    }
  }
  return { cwd, git, kontiki, duringDev, status: () => git("status", "--porcelain", "--untracked-files=all") };
}

test("git sees the project's files in ./data but not the nodes' files, even those of an earlier build", async () => {
  const { cwd, git, kontiki, duringDev, status } = await project();
  mkdirSync(join(cwd, "data"));
  for (const name of ["tracked.csv", "untracked.csv"]) writeFileSync(join(cwd, "data", name), "a\n");
  git("add", "data/tracked.csv");
  const own = "A  data/tracked.csv\n?? data/untracked.csv\n";
  await duringDev([], () => kontiki(["produce", "orders", "--create"], "kept\n"));
  expect(status()).toBe(own);

  rmSync(join(cwd, "data/node-1/.gitignore")); // Earlier builds did not write this file.
  expect(status()).toContain("data/node-1/meta.properties");
  await duringDev([], () => expect(kontiki(["consume", "orders", "--no-follow"])).toBe("kept\n"));
  expect(status()).toBe(own);
});

test("git ignores the ZooKeeper server's files", async () => {
  const { duringDev, status } = await project();
  await duringDev(["--coordination", "zookeeper"], () => expect(status()).toBe(""));
  expect(status()).toBe("");
});
