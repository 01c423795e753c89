/**
 * The real timers, even if a test in this process installs fake timers before or after this module was loaded: fake
 * timers must not stop its cluster. The date is still the test's, or the broker would reject its records as being from
 * the future.
 *
 * - Jest fakes only the globals of the test's context, and its copy of `process`.
 * - Sinon and Vitest also fake `node:timers`. Each fake leads to its clock, which keeps the original.
 * - `node:test` does so too, and hides the originals. Timers are then made as Node's sockets make theirs.
 */
import { Socket } from "node:net";
import { performance } from "node:perf_hooks";
import * as timers from "node:timers";
import * as promises from "node:timers/promises";
import { runInThisContext } from "node:vm";

/** The real `process`. Jest gives tests a copy, which never emits "exit". */
export const realProcess = runInThisContext("process") as NodeJS.Process;

const isMockedByNode = (timer: { readonly name: string }) => timer.name.startsWith("bound #");

type Start = (callback: () => void, delayMs: number) => NodeJS.Timeout;

export const setTimeout: Start = isMockedByNode(timers.setTimeout)
  ? socketTimers({ repeats: false })
  : original(timers, "setTimeout");
export const setInterval: Start = isMockedByNode(timers.setInterval)
  ? socketTimers({ repeats: true })
  : original(timers, "setInterval");

export const setImmediate: (callback: () => void) => void = isMockedByNode(timers.setImmediate)
  ? (callback) => void promises.scheduler.yield().then(callback)
  : original(timers, "setImmediate");

export const nextTick: (callback: () => void) => void = original(realProcess, "nextTick");

/** Also clears intervals. */
export const clearTimeout: (timer: NodeJS.Timeout | undefined) => void = isMockedByNode(timers.clearTimeout)
  ? (timer) => timer?.close()
  : original(timers, "clearTimeout");

const hrtime = original(realProcess, "hrtime");
const hrtimeMs = (originMs = 0) => {
  const time = hrtime();
  return time[0] * 1e3 + time[1] / 1e6 - originMs;
};
const ORIGIN_MS = hrtimeMs() - (hrtime === realProcess.hrtime ? performance.now() : realProcess.uptime() * 1e3);

/** Replaces `performance.now()`, which stops in Node 20 while `process.hrtime` is faked. */
export const realNowMs: () => number =
  process.versions["bun"] === undefined ? hrtimeMs.bind(null, ORIGIN_MS) : bunClock();

export function sleep(delayMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, delayMs));
}

/**
 * Bun's fake timers stop all clocks. While they are active, this clock counts the ticks of a real timer, so it runs
 * slightly slow.
 */
function bunClock(): () => number {
  const TICK_MS = 2;
  const isFaked = () => "clock" in globalThis.setTimeout;
  let nowMs = 0;
  let readMs: number | null = null; // the last reading of the real clock, unless it has been faked since
  let isTicking = false;
  const tick = () => {
    isTicking = isFaked();
    if (isTicking) setTimeout(() => ((nowMs += TICK_MS), tick()), TICK_MS).unref();
  };
  return () => {
    const beforeMs = readMs;
    readMs = isFaked() ? null : hrtimeMs();
    if (readMs === null && !isTicking) tick();
    return (nowMs += readMs === null || beforeMs === null ? 0 : readMs - beforeMs);
  };
}

function original<Owner, Name extends keyof Owner & string>(owner: Owner, name: Name): Owner[Name] {
  type Fake = { readonly clock?: { readonly [kept: string]: Owner[Name] | undefined } };
  const behind = (one: Owner[Name]): Owner[Name] => {
    const kept = (one as Fake).clock?.[`_${name}`];
    return kept === undefined ? one : behind(kept);
  };
  return behind(owner[name]);
}

/** Node does not export its class of timers, but a socket with a time-out holds one of them. */
function socketTimers({ repeats }: { readonly repeats: boolean }): Start {
  const socket = new Socket().setTimeout(1);
  const held = Object.getOwnPropertySymbols(socket).find((symbol) => symbol.description === "timeout");
  const sample = Reflect.get(socket, held ?? "") as NodeJS.Timeout | undefined;
  if (sample === undefined) throw new Error("timers are mocked: load kontiki before mock.timers.enable()");
  sample.close();
  const Timeout = sample.constructor as new (...given: unknown[]) => NodeJS.Timeout;
  return (callback, delayMs) => new Timeout(callback, delayMs, undefined, repeats, true).refresh();
}
