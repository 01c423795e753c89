/**
 * The parent of this process: the IPC channel, and detection of its exit.
 *
 * A node of `kontiki dev` notices the exit through that channel (child.ts). Processes started by npm have no channel:
 * npm starts them through a shell, forwards SIGTERM only to that shell, and forwards nothing when it is killed. So they
 * check whether their parents are still the same.
 */
import { hasOutlivedTerminal, procFile } from "./signals.js";
import { clearTimeout, setImmediate, setInterval, setTimeout } from "../real-timers.js";

const POLL_MS = 250;

/** Called when a parent with a channel to this process has exited, even if that was before this call. */
export function onParentGone(callback: () => void): void {
  if (process.connected === undefined) return; // there was no channel
  if (!process.connected) return void setImmediate(callback);
  process.on("disconnect", callback);
  process.channel?.unref();
}

/**
 * Called when npm, which runs this process in the foreground, has ended. Never called for background processes, or for
 * one that outlives its terminal.
 */
export function onNpmGone(callback: () => void): void {
  if (process.connected !== undefined) return; // the parent is one of our processes, and watches npm itself
  if (!isAwaitedByNpm(process.env["npm_lifecycle_script"])) return;
  const before = parents();
  if (before[0] === 1) return; // npm has already exited, or is PID 1, whose exit also ends this process
  const timer = setInterval(() => {
    if (parents().join() === before.join()) return;
    clearTimeout(timer);
    // A closed terminal ends npm, and sends this process a signal at the same moment, which may not be handled yet.
    setTimeout(() => {
      if (!hasOutlivedTerminal()) callback();
    }, POLL_MS);
  }, POLL_MS);
  timer.unref();
}

/** Whether npm runs this program in the foreground. @param script the command line of npm's script */
export function isAwaitedByNpm(script: string | undefined): boolean {
  if (script === undefined || !/(^|[\s/"'])(kontiki|main\.js)(?=["'\s]|$)/.test(script)) return false;
  return !/(^|[^&>])&(?![&>])/.test(script);
}

/** The parent, and npm above it if the parent is npm's shell. */
function parents(): readonly number[] {
  const shell = /\0-c\0/.test(procFile(`${process.ppid}/cmdline`));
  const above = shell ? /^\d+ \(.*\) \S (\d+) /s.exec(procFile(`${process.ppid}/stat`))?.[1] : undefined;
  return above === undefined ? [process.ppid] : [process.ppid, Number(above)];
}

// A child process and its parent (child.ts) exchange plain data over their channel, in both directions.

export function onParentMessage(callback: (fact: unknown) => void): void {
  process.on("message", callback);
}

/** This has no effect without a parent. */
export function sendToParent(fact: { readonly [name: string]: unknown }): void {
  if (process.connected) process.send?.(fact);
}
