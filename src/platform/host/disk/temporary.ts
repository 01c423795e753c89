import { spawn } from "node:child_process";
import * as fs from "node:fs";
import type { Socket } from "node:net";
import * as os from "node:os";
import * as path from "node:path";
import { realProcess } from "../real-timers.js";

/** Temporary folders, which are removed when this process ends, even by a failed assertion or `process.exit`. */
const untilExit = new Set<string>();

export async function makeTemporaryFolder(prefix: string): Promise<string> {
  const folder = await fs.promises.mkdtemp(path.join(os.tmpdir(), prefix));
  if (untilExit.size === 0) realProcess.on("exit", removeAll);
  untilExit.add(folder);
  return folder;
}

/** Retries, since processes that are ending may still write to it. */
export async function removeFolder(folder: string): Promise<void> {
  await fs.promises.rm(folder, { recursive: true, force: true, maxRetries: 5, retryDelay: 100 });
  if (untilExit.delete(folder) && untilExit.size === 0) realProcess.off("exit", removeAll);
}

/**
 * Also removes the folder if this thread ends without a last word: test runners kill their workers. A shell waits until its input closes. Where there is
 * no shell, as on Windows, the folder stays in that case.
 *
 * @returns ends the shell, once the folder is not needed any more
 */
export function removeIfKilled(folder: string): () => Promise<void> {
  if (process.platform === "win32") return () => Promise.resolve();
  const shell = spawn("/bin/sh", ["-c", 'read -r _; exec rm -rf -- "$1"', "kontiki-cleanup", folder], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true, // Ctrl-C does not reach it
  });
  const ended = new Promise<void>((resolve) => shell.on("error", () => resolve()).on("close", () => resolve()));
  const input = shell.stdin as Partial<Socket> | undefined; // missing if no file could be opened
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
  for (const folder of untilExit) {
    try {
      fs.rmSync(folder, { recursive: true, force: true });
    } catch {
      // Files in it are open elsewhere; the other folders are still removed.
    }
  }
}

/** Names of the entries of a folder; null if there is no such folder. */
export function listFolder(folder: string): readonly string[] | null {
  try {
    return fs.readdirSync(folder);
  } catch {
    return null;
  }
}
