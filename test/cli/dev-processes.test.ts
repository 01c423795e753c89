/** How `kontiki dev` reacts, and what it prints, when one of its processes exits unexpectedly. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ProcessSupervisor } from "../../src/cli/dev/process-supervisor.js";
import { STABLE_MS } from "../../src/cli/dev/process-restart-policy.js";
import type { Child } from "../../src/platform/host/process/child.js";
import { NodeLogSummarizer } from "../../src/platform/host/process/node-log-summarizer.js";
import type * as process from "../../src/platform/host/process/args-env-stdio.js";

const { printed, children } = vi.hoisted(() => ({
  printed: [] as string[],
  children: [] as { signals: string[]; ready(): void; end(how: NodeJS.Signals | number): void }[],
}));
vi.mock("../../src/platform/host/process/args-env-stdio.js", async (original) => ({
  ...(await original<typeof process>()),
  print: (text: string) => void printed.push(text.trimEnd()),
  pause: (ms: number) => new Promise((resolve) => setTimeout(resolve, ms)),
  uptimeMs: () => Date.now(),
}));
// These processes never run, so they must leave no directories in the working copy.
vi.mock("../../src/platform/host/disk/hide-from-git.js", () => ({ hideFromGit: () => undefined }));
vi.mock("../../src/platform/host/process/child.js", () => ({
  startNodeProcess: () => {
    let [ready, end]: [() => void, Parameters<Child["onExit"]>[0]] = [() => undefined, () => undefined];
    const signals: string[] = [];
    const pid = children.push({
      signals,
      ready: () => ready(),
      end: (how) => end(typeof how === "number" ? { code: how, signal: null } : { code: null, signal: how }),
    });
    return {
      pid,
      onLine: () => undefined,
      onErrorLine: () => undefined,
      onMessage: (then: (message: object) => void) => void (ready = () => then({ ready: true })),
      onExit: (then: typeof end) => void (end = then),
      signal: (name: string) => signals.push(name),
    };
  },
}));

beforeEach(() => void (vi.useFakeTimers(), printed.splice(0), children.splice(0)));
afterEach(() => void vi.useRealTimers());

const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const child = (pid: number) => children[pid - 1] ?? expect.fail(`no process ${pid}`);
const newest = () => child(children.length);

function cluster({ nodes = 3, afterMs = 20_000 as number | null, zookeeper = false, ready = true } = {}) {
  const hooks = { onReady: vi.fn(), onEnd: vi.fn() };
  const processes = new ProcessSupervisor(new NodeLogSummarizer(vi.fn(), vi.fn()), hooks, {
    afterMs,
    revive: "kontiki revive",
  });
  if (zookeeper) processes.startZooKeeper({ host: "127.0.0.1", port: 1 }, "data");
  processes.startNodes(Array.from({ length: nodes }, () => new Map()));
  if (ready) for (const one of children) one.ready();
  return { processes, ...hooks };
}

test("a killed node restarts at the announced time, and the cluster is announced once", async () => {
  const { onReady } = cluster();
  child(2).end("SIGKILL");
  await pass(19_999);
  expect(children).toHaveLength(3);
  await pass(1);
  child(4).ready();
  expect(printed).toEqual([
    'node 2 exited (SIGKILL); restarting in 20 s, or immediately with "kontiki revive"',
    "node 2 is restarting as process 4",
    "node 2 is back",
  ]);
  expect(onReady).toHaveBeenCalledOnce();
});

test("a node that keeps failing backs off exponentially, is abandoned, and is retried when it is revived", async () => {
  const { processes } = cluster();
  for (const seconds of [20, 40, 80]) {
    newest().end(1);
    expect(printed.at(-1)).toContain(`restarting in ${seconds} s`);
    await pass(seconds * 1_000);
    if (seconds === 40) newest().ready(); // the node is ready only briefly
  }
  newest().end(1);
  expect(printed.at(-1)).toMatch(
    /^node 3 exited \(code 1\); not retrying after 3 failed restarts\. .*"kontiki revive"$/,
  );
  await pass(3_600_000);
  expect(children).toHaveLength(6);

  const revived = processes.revive(null, 60_000);
  newest().end(1);
  expect(await revived).toEqual([{ name: "node 3", state: "down", pid: null }]);
  expect(printed.at(-1)).toContain("restarting in 20 s");
});

test("a node that recovers each time is never abandoned", async () => {
  cluster();
  for (let i = 0; i < 6; i++) {
    newest().end("SIGKILL");
    await pass(20_000);
    newest().ready();
    await pass(STABLE_MS);
  }
  expect(children).toHaveLength(9);
});

test("a revived node is not started a second time, and only the named one is revived", async () => {
  const { processes } = cluster();
  child(2).end("SIGKILL");
  child(3).end(0);
  const revived = processes.revive([2], 60_000);
  newest().ready();
  expect(await revived).toEqual([{ name: "node 2", state: "ready", pid: 4 }]);
  await pass(3_600_000);
  expect(children).toHaveLength(4);
  expect(printed).toContain('node 3 exited (code 0); it was stopped on request: restart it with "kontiki revive"');
});

test("reviving a killed node returns at its timeout, and reports the node as still starting", async () => {
  const { processes } = cluster();
  child(1).end("SIGKILL");
  const revived = processes.revive(null, 60_000);
  await pass(60_000);
  expect(await revived).toEqual([{ name: "node 1", state: "starting", pid: 4 }]);
});

test("with restarts disabled a node stays down, and dev exits with the last node", async () => {
  const { onEnd } = cluster({ afterMs: null });
  child(1).end("SIGKILL");
  await pass(3_600_000);
  expect(printed).toEqual(['node 1 exited (SIGKILL); restart it with "kontiki revive"']);
  child(2).end("SIGKILL");
  child(3).end("SIGKILL");
  expect(onEnd.mock.calls).toEqual([[false]]);
});

test("Ctrl-C while the only node waits for its restart ends dev, and starts nothing", async () => {
  const { processes, onEnd } = cluster({ nodes: 1 });
  child(1).end("SIGKILL");
  expect(onEnd).not.toHaveBeenCalled();
  processes.stop();
  await pass(20_000);
  expect([onEnd.mock.calls, children.length]).toEqual([[[true]], 1]);
});

test("a node that fails before the cluster was ready stops the others", async () => {
  const { onEnd } = cluster({ ready: false });
  child(1).end(1);
  expect([child(2).signals, child(3).signals]).toEqual([["SIGTERM"], ["SIGTERM"]]);
  child(2).end(0);
  child(3).end(0);
  await pass(20_000);
  expect([onEnd.mock.calls, children.length]).toEqual([[[false]], 3]);
});

test("the ZooKeeper server is also restarted, and stops last", async () => {
  const { processes, onEnd } = cluster({ nodes: 1, zookeeper: true });
  child(1).end("SIGKILL");
  await pass(20_000);
  expect(printed.at(-1)).toBe("zookeeper is restarting as process 3");
  processes.stop();
  expect(child(3).signals).toEqual([]);
  child(2).end(0);
  expect(child(3).signals).toEqual(["SIGTERM"]);
  child(3).end(0);
  expect(onEnd.mock.calls).toEqual([[true]]);
});
