/**
 * Returns memory that a thread took while it was busy, especially at startup. V8 lets the young generation grow to 32
 * MiB under load, and shrinks it only in a collection that comes after seconds with little work, which an idle thread
 * does not reach for minutes. So this triggers that collection. It takes a millisecond or two, since hardly any new
 * objects are alive.
 */
import { performance } from "node:perf_hooks";
import * as v8 from "node:v8";
import * as vm from "node:vm";
import { setTimeout } from "../real-timers.js";

/**
 * Check intervals: short after work, long when idle. V8 considers the last five seconds, which two short intervals
 * cover.
 */
const SOON_MS = 2_600;
const SELDOM_MS = 15_000;
const SMALL_BYTES = 3 * 1024 * 1024;
/** The maximum event loop utilization that counts as idle. Above it, V8 collects by itself and needs the space. */
const QUIET = 0.25;

type Collect = (options: { readonly type: "minor" }) => void;

/** Runs for the life of this thread. Does not keep the process alive. */
export function keepYoungHeapSmall(): void {
  let collect: Collect | null = null;
  let before = performance.eventLoopUtilization();
  const check = (): void => {
    const now = performance.eventLoopUtilization();
    const isQuiet = performance.eventLoopUtilization(now, before).utilization < QUIET;
    before = now;
    const isLarge = youngBytes() > SMALL_BYTES;
    if (isQuiet && isLarge) (collect ??= makeCollect())?.({ type: "minor" });
    setTimeout(check, isQuiet && !isLarge ? SELDOM_MS : SOON_MS).unref();
  };
  setTimeout(check, SOON_MS).unref();
}

/** Memory that the young generation takes from the machine. */
export function youngBytes(): number {
  return v8.getHeapSpaceStatistics().find((one) => one.space_name === "new_space")?.physical_space_size ?? 0;
}

/**
 * V8 exposes its collector to contexts that are created while this flag is set.
 * @returns null if another thread has cleared the flag meanwhile, since all threads share it
 */
function makeCollect(): Collect | null {
  v8.setFlagsFromString("--expose-gc");
  const collect: unknown = vm.runInNewContext("globalThis.gc");
  v8.setFlagsFromString("--no-expose-gc");
  return typeof collect === "function" ? (collect as Collect) : null;
}
