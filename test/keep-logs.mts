/** Runs before each test file that starts real nodes, and collects their logs however the file starts them. */
import type { ChildProcess } from "node:child_process";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { basename } from "node:path";
import { aroundAll, vi, type RunnerTask } from "vitest";
import { collectLogs, logWriter, recordOutput } from "./node-logs.mjs";

const SERVER_COMMAND = /(?:main\.js|kontiki)['"]? (node|dev|zookeeper|takeover)\b/;

function onChild(message: unknown): void {
  const child = (message as { process: ChildProcess }).process;
  child.once("spawn", () => {
    const command = SERVER_COMMAND.exec(child.spawnargs.join(" "))?.[1];
    if (command !== undefined) recordOutput(command, child);
  });
}

// Nodes of `startCluster` log nothing, and neither do nodes of `startTestCluster` without the `log` option.
vi.mock(import("../src/platform/host/logging/logger.js"), async (importOriginal) => {
  const original = await importOriginal();
  let count = 0;
  const openLog: typeof original.openLog = (options) =>
    options.level === "silent" && options.write === undefined
      ? original.openLog({ level: "info", write: logWriter(`cluster-${++count}`) })
      : original.openLog(options);
  return { ...original, openLog };
});
vi.mock(import("../src/testing/kit/test-cluster.js"), async (importOriginal) => {
  const original = await importOriginal();
  let count = 0;
  const startTestCluster: typeof original.startTestCluster = (options) => {
    const write = logWriter(`test-cluster-${++count}`);
    const isPlain = options?.constructor === Object; // tests of invalid options must reach the product unchanged
    return original.startTestCluster(isPlain ? { log: (line) => write(`${line}\n`), ...options } : options);
  };
  return { ...original, startTestCluster };
});

const hasFailed = (task: RunnerTask): boolean =>
  task.result?.state === "fail" || (task.type === "suite" && task.tasks.some(hasFailed));

aroundAll(async (runFile, {}, file) => {
  const end = collectLogs(basename(file.name));
  subscribe("child_process", onChild);
  await runFile();
  unsubscribe("child_process", onChild);
  end(hasFailed(file));
});
