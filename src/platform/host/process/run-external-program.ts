/** External programs, such as a JVM or Maven. They are killed when this process ends, in whatever way. */
import { spawn } from "node:child_process";
import { type Child, eachLine, followed } from "./child.js";
import { clearTimeout, setTimeout } from "../real-timers.js";

/** `onLine` receives both standard output and standard error. */
export type Program = Pick<Child, "pid" | "onLine" | "onExit" | "signal">;

/** In its own process group, so that a terminal's Ctrl-C only reaches this process. */
export function startProgram(command: string, given: readonly string[]): Program {
  const child = spawn(command, given, { stdio: ["ignore", "pipe", "pipe"], detached: true });
  if (child.pid !== undefined) child.on("exit", killWithParent(child.pid));
  return {
    ...followed(child),
    onLine(callback) {
      eachLine(child.stdout, callback);
      eachLine(child.stderr, callback);
    },
    signal: (name) => void child.kill(name),
  };
}

/**
 * Runs a program to completion.
 * @returns its last output lines and its exit code, which is null if it failed to start or timed out
 */
export function runProgram(
  command: string,
  given: readonly string[],
  timeoutMs: number,
): Promise<{ readonly code: number | null; readonly lines: readonly string[] }> {
  return new Promise((resolve) => {
    const lines: string[] = [];
    const program = startProgram(command, given);
    const timer = setTimeout(() => program.signal("SIGKILL"), timeoutMs);
    program.onLine((line) => {
      lines.push(line);
      if (lines.length > LINES_KEPT) lines.shift();
    });
    program.onExit(({ code }) => {
      clearTimeout(timer);
      resolve({ code, lines });
    });
  });
}

const LINES_KEPT = 100;

/** Starts a shell that kills the program when its input closes, which happens even if this process is killed. */
function killWithParent(pid: number): () => void {
  const guard = spawn("/bin/sh", ["-c", `read -r _; kill -KILL ${pid}`], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  guard.on("error", () => undefined);
  guard.unref();
  return () => void guard.kill("SIGKILL");
}
