import * as v8 from "node:v8";
import { expect, test, vi } from "vitest";
import { keepYoungHeapSmall } from "../../../src/platform/host/process/shrink-young-generation.js";

const checks = vi.hoisted((): (() => void)[] => []);
vi.mock("../../../src/platform/host/real-timers.js", () => ({
  setTimeout: (check: () => void) => ({ unref: () => checks.push(check) }),
}));
vi.mock("node:perf_hooks", () => ({ performance: { eventLoopUtilization: () => ({ utilization: 0 }) } }));
vi.mock("node:v8", () => ({
  getHeapSpaceStatistics: () => [{ space_name: "new_space", physical_space_size: 2 ** 30 }],
  setFlagsFromString: vi.fn(), // as if another thread cleared the flag immediately
}));

test("a thread that loses the race for V8's collector keeps running, and tries again", () => {
  keepYoungHeapSmall();
  checks.shift()?.();
  checks.shift()?.();
  expect(vi.mocked(v8.setFlagsFromString).mock.calls.filter(([flag]) => flag === "--expose-gc")).toHaveLength(2);
});
