/** Harnesses keep the logs of their nodes when they fail, and only then. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { expect, onTestFinished, test } from "vitest";

function run(...words: string[]) {
  const parent = mkdtempSync(join(tmpdir(), "node-logs-"));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const env = { ...process.env, TEST_KONTIKI_LOGS: parent };
  const options = { cwd: join(__dirname, "../../.."), env, encoding: "utf8", timeout: 170_000 } as const;
  const { stderr } = spawnSync(process.execPath, words, options);
  const entries = readdirSync(parent, { recursive: true, encoding: "utf8" });
  const logs = entries
    .filter((name) => name.endsWith(".log"))
    .map((name) => ({ name: basename(name), text: readFileSync(join(parent, name), "utf8") }));
  return { stderr: stripVTControlCharacters(stderr), entries, logs };
}

const script = (ending: string) =>
  run(
    "--input-type=module",
    "-e",
    `import fs from "node:fs";
    import { collectLogsUntilExit, openLogFile } from "./test/node-logs.mjs";
    collectLogsUntilExit("script");
    const work = fs.mkdtempSync(process.env.TEST_KONTIKI_LOGS + "/work-");
    for (const line of ["started", "restarted"]) fs.writeSync(openLogFile(work + "/1.log"), line + "\\n");
    fs.rmSync(work, { recursive: true });
    ${ending}`,
  );

test("a script that passes leaves no node logs behind", () => {
  expect(script("")).toMatchObject({ stderr: "", entries: [] });
});

test.each(["process.exitCode = 1", "throw new Error()"])("after `%s` the path and last lines are printed", (ending) => {
  const { stderr, logs } = script(ending);
  expect(logs).toMatchObject([{ text: "started\nrestarted\n" }]);
  expect(stderr).toMatch(/node logs are kept in \S+\n.*\n +started\n +restarted\n/);
});

test("the logs survive a harness that is killed", () => {
  expect(script('process.kill(process.pid, "SIGKILL")').logs).toMatchObject([{ text: "started\nrestarted\n" }]);
});

test("a failed test file keeps the logs of node processes, of startCluster and of startTestCluster", () => {
  const { stderr, logs } = run(
    "node_modules/vitest/vitest.mjs",
    "run",
    "-c",
    "test/project/ci/failing/vitest.config.mts",
  );
  expect(stderr).toContain("Error: failed on purpose");
  expect(stderr).toContain("node logs are kept in ");
  const names = logs.filter(({ text }) => text.includes('"node":1')).map(({ name }) => name.replace(/^\d+-/, ""));
  expect(names.sort()).toEqual(["cluster-1.log", "node.log", "test-cluster-1.log"]);
});
