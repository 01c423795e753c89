/** Logs and counts stalls of this thread's event loop, with their cause. */
import { openSync, readSync } from "node:fs";
import { samples } from "../../world/metrics-interface.js";
import type { Pause, World } from "../../world/world.js";
import { realNowMs, setTimeout } from "../real-timers.js";
import { loopTime, STALL_MS, TICK_MS } from "./loop-time.js";
import { stallCause, type StallCause, type StallFacts } from "./event-loop-stall-cause.js";

/** Within this time after a logged stall, only one that is twice as long is logged too. All are counted. */
const LOG_INTERVAL_MS = 10_000;
/** Frequent ticks would cause a quarter of an idle node's CPU usage. */
const IDLE_TICK_MS = 500;
/** A thread is idle while it is busy for less than this fraction of the time. */
const IDLE_UTILIZATION = 0.05;

type Stall = Omit<StallFacts, "gcMs"> & Pause;

/** Runs for the life of the thread, which must have no other World. Does not keep the process alive. */
export function watchStalls(world: World, thread: string): void {
  const report = stallReporter(world, thread);
  const readCpu = cpuReader();
  let pauses: Pause[] = [];
  const watch = world.watchThread?.((pause) => pauses.push(pause));
  const read = () => ({ atMs: realNowMs(), busyMs: watch?.busyMs() ?? 0, ...readCpu() });
  let continuedMs = -Infinity;
  process.on("SIGCONT", () => (continuedMs = realNowMs()));
  let before = read();
  /** The last stall. It is reported one tick later, because Node reports garbage collections with a delay. */
  let stall: Stall | null = null;
  let intervalMs = TICK_MS;
  const tick = (): void => {
    const { diskMs } = loopTime;
    if (world.halted) return;
    if (stall !== null) report({ ...stall, gcMs: overlapMs(pauses, stall), wasStopped: continuedMs > stall.fromMs });
    const now = read();
    const work = world.slices.times.takeLongest();
    // A stall may begin anywhere between two ticks, so the lateness alone would miss its first part. In a long
    // interval, many short tasks could add up to a stall, so the threshold is higher.
    const [elapsedMs, busyMs] = [now.atMs - before.atMs, now.busyMs - before.busyMs];
    const isOneStall = busyMs - (intervalMs - TICK_MS) >= STALL_MS;
    const stalledMs = Math.max(elapsedMs - intervalMs, isOneStall ? busyMs : 0);
    const [cpuMs, runQueueMs] = [now.cpuMs - before.cpuMs, now.runQueueMs - before.runQueueMs];
    stall =
      stalledMs < STALL_MS ? null : { fromMs: before.atMs, toMs: now.atMs, stalledMs, cpuMs, runQueueMs, diskMs, work };
    pauses = pauses.filter(({ toMs }) => toMs > before.atMs);
    const isIdle = stall === null && busyMs < IDLE_UTILIZATION * elapsedMs;
    intervalMs = isIdle ? IDLE_TICK_MS : TICK_MS;
    loopTime.tick(intervalMs);
    before = now;
    setTimeout(tick, intervalMs).unref();
  };
  tick();
}

export function stallReporter({ logger, meter }: World, thread: string): (facts: StallFacts) => void {
  const counts: Record<StallCause, number> = {
    "garbage-collection": 0,
    disk: 0,
    work: 0,
    "cpu-starvation": 0,
    "not-running": 0,
  };
  meter.observe("kontiki_event_loop_stalls_total", `Stalls of the event loop over ${STALL_MS} ms, by cause.`, () =>
    samples(Object.entries(counts).map(([cause, count]) => [{ thread, cause }, count])),
  );
  let logged = { atMs: -Infinity, stalledMs: 0 };
  return (facts) => {
    const { cause, detail } = stallCause(facts);
    counts[cause]++;
    const [atMs, stalledMs] = [realNowMs(), Math.round(facts.stalledMs)];
    if (atMs - logged.atMs < LOG_INTERVAL_MS && stalledMs < 2 * logged.stalledMs) return;
    logged = { atMs, stalledMs };
    const fields = { stalledMs, cpuMs: Math.round(facts.cpuMs), reason: cause, detail };
    logger.warn({ event: "event-loop-stalled", ...fields }, "event loop stalled");
  };
}

function overlapMs(pauses: readonly Pause[], { fromMs, toMs }: Pause): number {
  return pauses.reduce((sum, one) => sum + Math.max(0, Math.min(toMs, one.toMs) - Math.max(fromMs, one.fromMs)), 0);
}

/** Uses per-thread scheduler times on Linux, and the CPU time of the whole process elsewhere. */
function cpuReader(): () => Pick<StallFacts, "cpuMs" | "runQueueMs"> {
  try {
    const fd = openSync("/proc/thread-self/schedstat", "r");
    const buffer = Buffer.alloc(96);
    const read = () => {
      const [cpuNs, runQueueNs] = buffer.toString("latin1", 0, readSync(fd, buffer, 0, buffer.length, 0)).split(" ");
      return { cpuMs: Number(cpuNs) / 1e6, runQueueMs: Number(runQueueNs) / 1e6 };
    };
    if (read().cpuMs > 0) return read;
  } catch {
    // This system has no scheduler statistics.
  }
  return () => {
    const { user, system } = process.cpuUsage();
    return { cpuMs: (user + system) / 1_000, runQueueMs: 0 };
  };
}
