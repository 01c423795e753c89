/** Interaction of a shutdown requested over HTTP with a shutdown requested by a signal. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { StopRequests, type NodeShutdown } from "../../src/node/stop-requests.js";
import { STAYS } from "../../src/controller/coordination/shutdown/shutdown-request.js";

vi.mock("../../src/platform/host/real-timers.js", () => import("../platform/host/fakeable-timers.js"));

let startedMs = 0;
beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"] });
  startedMs = Date.now();
  vi.spyOn(process, "uptime").mockImplementation(() => (Date.now() - startedMs) / 1_000);
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

test.each([
  ["goes on when nobody asks any more", false, 1],
  ["is not taken back once a signal has come, too", true, 0],
])("a node that waits until it may stop %s", async (_, signalled, stays) => {
  const stay = vi.fn();
  const shutdown: NodeShutdown = {
    leave: () => new Promise(() => undefined),
    stay,
    standing: () => ({ ...STAYS, phase: "asks" }),
    mayStop: () => Promise.resolve(null),
  };
  const requests = new StopRequests(
    1,
    () => shutdown,
    () => Promise.resolve(),
    () => undefined,
    () => signalled,
    () => undefined,
  );
  expect((await requests.ask({ waitMs: 90_000, end: false })).phase).toBe("asks");
  vi.advanceTimersByTime(60_000);
  expect(stay).toHaveBeenCalledTimes(stays);
});
