/**
 * Child processes that run Kontiki's own scripts, such as the nodes of `kontiki dev`. They detect their parent's exit
 * when the IPC channel closes (process/parent-exit-and-ipc.ts).
 */
import { spawn, type ChildProcess } from "node:child_process";
import { POOL_THREADS } from "../threads/libuv-pool-size.js";
import { stopMessage } from "./ipc-stop-message.js";

export interface Child {
  readonly pid: number;
  /** Whole lines of standard output. */
  onLine(callback: (line: string) => void): void;
  onErrorLine(callback: (line: string) => void): void;
  /** Messages that the child sends with `sendToParent`. */
  onMessage(callback: (fact: unknown) => void): void;
  /**
   * Called once, after the last line. `signal` is null on a normal exit, and both fields are null if spawning failed.
   */
  onExit(callback: (end: { readonly code: number | null; readonly signal: string | null }) => void): void;
  /** Sends plain data to the child's `onParentMessage`. Has no effect after the child has exited. */
  send(fact: { readonly [name: string]: unknown }): void;
  signal(name: "SIGTERM" | "SIGKILL" | "SIGINT" | "SIGSTOP" | "SIGCONT"): void;
}

const LINE_MAX_CHARACTERS = 1 << 20;

/**
 * Runs one of our scripts with the same Node, in its own process group: a terminal's Ctrl-C only reaches the parent,
 * which then shuts down its nodes cleanly. A node that got both signals would take the second as a request to exit
 * immediately.
 */
export function startNodeProcess(options: {
  readonly script: string;
  readonly arguments: readonly string[];
  readonly environment?: { readonly [name: string]: string | undefined };
}): Child {
  const child = spawn(process.execPath, [options.script, ...options.arguments], {
    env: { UV_THREADPOOL_SIZE: POOL_THREADS, ...process.env, ...options.environment },
    stdio: ["ignore", "pipe", "pipe", "ipc"],
    detached: true,
    windowsHide: true, // otherwise each child opens a console window
  });
  return {
    ...followed(child),
    onLine: (callback) => eachLine(child.stdout, callback),
    onErrorLine: (callback) => eachLine(child.stderr, callback),
    onMessage: (callback) => void child.on("message", callback),
    send: (fact) => void (child.connected && child.send(fact, () => undefined)),
    signal(name) {
      const message = stopMessage(process.platform, name);
      if (message !== null && child.connected) child.send(message, () => undefined);
      else child.kill(name);
    },
  };
}

export function followed(child: ChildProcess): Pick<Child, "pid" | "onExit"> {
  let onExit: Parameters<Child["onExit"]>[0] = () => undefined;
  child.on("error", () => onExit({ code: null, signal: null })); // could not be started
  child.on("close", (code, signal) => onExit({ code, signal }));
  return { pid: child.pid ?? 0, onExit: (callback) => (onExit = callback) };
}

/** Calls back with whole lines, however the stream is chunked. */
export function eachLine(stream: NodeJS.ReadableStream | null, callback: (line: string) => void): void {
  let rest = "";
  stream?.setEncoding("utf8");
  stream?.on("data", (text: string) => {
    const lines = (rest + text).split("\n");
    rest = (lines.pop() ?? "").slice(0, LINE_MAX_CHARACTERS);
    for (const line of lines) callback(line);
  });
}
