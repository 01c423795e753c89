/**
 * Preloaded into a node. Reports on descriptor 3 the CPU time that the main thread used between two ticks of a timer.
 * Each line also has the time of the first tick, in milliseconds since 1970.
 * Unlike event-loop delay, this excludes the time during which other processes had the core.
 */
const { openSync, readSync, writeSync } = require("node:fs");
const { isMainThread } = require("node:worker_threads");

const TICK_MS = 5;
const REPORT_FROM_MS = 4;

if (isMainThread) {
  const file = openSync("/proc/thread-self/schedstat");
  const buffer = Buffer.alloc(80);
  const cpuMs = () => parseInt(buffer.toString("latin1", 0, readSync(file, buffer, 0, buffer.length, 0))) / 1e6;
  let [lastMs, beganMs] = [cpuMs(), Date.now()];
  setInterval(() => {
    const nowMs = cpuMs();
    if (nowMs - lastMs >= REPORT_FROM_MS) writeSync(3, `${Math.round(nowMs - lastMs)} ${beganMs}\n`);
    [lastMs, beganMs] = [nowMs, Date.now()];
  }, TICK_MS).unref();
}
