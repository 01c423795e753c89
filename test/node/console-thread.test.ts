/** The console's thread starts on demand, and the next request is served even if the thread fails. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test } from "vitest";
import type { ApiCall, ApiSettings, LogLine } from "../../src/node/console/worker-message-types.js";
import { ApiThread, type ThreadOptions } from "../../src/node/console/api-thread.js";

const folder = mkdtempSync(join(tmpdir(), "kontiki-thread-"));
afterAll(() => rmSync(folder, { recursive: true }));

/** A replacement for src/console/server/thread.ts, with routes that fail. */
const module = join(folder, "thread.js");
writeFileSync(
  module,
  `const { parentPort, threadId } = require("node:worker_threads");
  let hasSessions = false;
  let pings = 0;
  const routes = {
    fine() {},
    login() { hasSessions = true; },
    crash() { throw new Error("a bug"); },
    hang() { for (;;); },
    grow() { for (const all = []; ; ) all.push({ text: String(Math.random()) }); },
  };
  parentPort.on("message", ({ id, question, argument }) => {
    if (question === "call") routes[argument.call.name]();
    const value = question === "call" ? { status: 200, body: JSON.stringify({ threadId, pings }) } : (pings++, hasSessions);
    parentPort.postMessage({ kind: "answer", id, value });
  });`,
);

function start(options: Partial<ThreadOptions>) {
  const log: LogLine[] = [];
  const api = new ApiThread({} as ApiSettings, (line) => log.push(line), { module, ...options });
  onTestFinished(() => api.close());
  const call = (name: string) => api.call({ name } as ApiCall, new AbortController().signal);
  const state = async () => JSON.parse(String((await call("fine")).body)) as { threadId: number; pings: number };
  return { api, log, call, state };
}

test.each([
  ["crash", "a bug", {}],
  ["grow", "memory limit", { heapMaxMb: 16 }],
])("after %s, the log says why, and another thread serves", async (route, reason, options) => {
  const { log, call, state } = start(options);
  const before = await state();
  expect((await call(route)).status).toBe(503);
  expect(log).toMatchObject([{ level: "error", fields: { reason: expect.stringContaining(reason) as string } }]);
  expect((await state()).threadId).toBeGreaterThan(before.threadId);
});

test("a thread that hangs is terminated", async () => {
  const { api, log, call } = start({ hangMs: 100 });
  expect((await call("hang")).status).toBe(503);
  expect([log[0]?.fields, api.isRunning]).toEqual([{ reason: "no response for 100 ms" }, false]);
});

test("the thread runs from the first request until it is idle and has no sessions", async () => {
  const { api, log, call, state } = start({ idleMs: 30 });
  expect(api.isRunning).toBe(false);
  await call("fine");
  await expect.poll(() => api.isRunning, { timeout: 20_000 }).toBe(false);
  await call("login");
  await expect.poll(async () => (await state()).pings, { timeout: 20_000, interval: 100 }).toBeGreaterThan(2);
  expect(log).toEqual([]);
});
