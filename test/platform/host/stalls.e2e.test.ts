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
  const before = ticks;
  busyMs += 100;
  await new Promise(setImmediate);
  const earlyTicks = ticks - before;
  await awaitTicks(2);
  busyMs += 60_000;
  await awaitTicks(2);
  console.log(JSON.stringify({ idleTicks, earlyTicks, stalledMs: stalls.at(-1) }));
})();
`;

test("the stall monitor rarely wakes an idle thread, resumes when work arrives, and reports a stall", async () => {
  const built = buildHost();
  onTestFinished(() => built.remove());
  const { stdout } = await promisify(execFile)(process.execPath, [built.script("stalls.cjs", SCRIPT)]);
  const { idleTicks, ...rest } = JSON.parse(stdout) as { idleTicks: number };
  expect(idleTicks).toBeLessThanOrEqual(5);
  expect(rest).toEqual({ earlyTicks: 1, stalledMs: 60_000 });
});
