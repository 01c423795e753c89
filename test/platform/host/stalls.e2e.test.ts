import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { buildHost } from "./built.js";

/** Busy time is added by hand, so that the load of the machine does not change it. */
const SCRIPT = `
const { setTimeout: sleep } = require("node:timers/promises");
const stalls = [];
let [ticks, busyMs] = [0, 0];
require("./host/process/event-loop-stall-monitor.js").watchStalls({
  logger: { warn: ({ stalledMs }) => stalls.push(stalledMs) },
  meter: { observe() {} },
  slices: { times: { takeLongest: () => (ticks++, null) } },
  watchThread: () => ({ busyMs: () => busyMs }),
}, "main");
const awaitTicks = async (count) => { for (const end = ticks + count; ticks < end; ) await sleep(5); };
(async () => {
  await sleep(1_200);
  const idleTicks = ticks;
  await awaitTicks(1);
  busyMs += 400;
  await awaitTicks(3);
  busyMs += 60_000;
  await awaitTicks(2);
  console.log(JSON.stringify({ idleTicks, reportsShortTasks: stalls.includes(400), stalledMs: stalls.at(-1) }));
})();
`;

test("the stall monitor rarely wakes an idle thread, and reports a stall, but no burst of short tasks", async () => {
  const built = buildHost();
  onTestFinished(() => built.remove());
  const { stdout } = await promisify(execFile)(process.execPath, [built.script("stalls.cjs", SCRIPT)]);
  const { idleTicks, ...rest } = JSON.parse(stdout) as { idleTicks: number };
  expect(idleTicks).toBeLessThanOrEqual(5);
  expect(rest).toEqual({ reportsShortTasks: false, stalledMs: 60_000 });
});
