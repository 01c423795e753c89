import { spawn } from "node:child_process";
import * as fs from "node:fs";
import type { Socket } from "node:net";
import * as os from "node:os";
import * as path from "node:path";
import { realProcess } from "../real-timers.js";

/** Temporary directories, which are removed when this process ends, even by a failed assertion or `process.exit`. */
const untilExit = new Set<string>();

export async function makeTemporaryDirectory(prefix: string): Promise<string> {
  const directory = await fs.promises.mkdtemp(path.join(os.tmpdir(), prefix));
  if (untilExit.size === 0) realProcess.on("exit", removeAll);
  untilExit.add(directory);
  return directory;
}

/** Retries, since processes that are ending may still write to it. */
export async function removeDirectory(directory: string): Promise<void> {
  await fs.promises.rm(directory, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });
  if (untilExit.delete(directory) && untilExit.size === 0) realProcess.off("exit", removeAll);
}

/**
 * Removes the directory even if this thread is killed, as test runners do to their workers. A shell process waits for
 * its input to close, and then removes it. This does nothing on systems without a shell, such as Windows.
 *
 * @returns a function that ends the shell once the directory is no longer needed
 */
export function removeIfKilled(directory: string): () => Promise<void> {
  if (process.platform === "win32") return () => Promise.resolve();
  const shell = spawn("/bin/sh", ["-c", 'read -r _; exec rm -rf -- "$1"', "kontiki-cleanup", directory], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true, // Ctrl-C does not reach it
  });
  const ended = new Promise<void>((resolve) => shell.on("error", () => resolve()).on("close", () => resolve()));
  const input = shell.stdin as Partial<Socket> | undefined; // undefined if no file descriptor was available
  input?.on?.("error", () => undefined);
  input?.unref?.();
  shell.unref();
  return () => {
    shell.ref();
    input?.destroy?.();
    return ended;
  };
}

function removeAll(): void {
  for (const directory of untilExit) {
    try {
      fs.rmSync(directory, { recursive: true, force: true });
    } catch {
      // Its files are open elsewhere. Continue with the other directories.
    }
  }
}

/** The names in a directory, or null if it does not exist. */
export function listDirectory(directory: string): readonly string[] | null {
  try {
    return fs.readdirSync(directory);
  } catch {
    return null;
  }
}
