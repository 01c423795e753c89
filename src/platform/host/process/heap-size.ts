/**
 * Gives a node a heap of half its memory limit. V8's default stops growing at 2 or 4 GiB, and can be changed only before
 * the heap exists. So the process replaces itself with execve(2), which keeps its id, parent and standard streams.
 */
import { spawnSync } from "node:child_process";
import { resolve, sep } from "node:path";
import { hasReadStream } from "../disk/input-file.js";
import { setImmediate } from "../real-timers.js";
import { runtimeFlags, runtimeViewBytes } from "./memory-limits.js";

const MIB = 2 ** 20;
const SEMI_SPACE_MAX_MIB = 16;
const PROBE_TIMEOUT_MS = 10_000;

/** Node 22.15 and later, except on Windows. */
type Execve = (file: string, args: readonly string[], environment: NodeJS.ProcessEnv) => never;

export const heapMibFor = (limitBytes: number): number => Math.floor(limitBytes / 2 / MIB);

/**
 * @param viewBytes the memory from which Node has derived its defaults
 * @returns nothing if the operator has chosen the heap size, or the process has restarted already
 */
export function heapFlags(limitBytes: number, viewBytes: number, flags: string): readonly string[] {
  if (/--max[-_](old[-_]space|heap)[-_]size/.test(flags)) return [];
  const heapMib = heapMibFor(limitBytes);
  const oldSpace = `--max-old-space-size=${heapMib}`;
  if (limitBytes >= viewBytes || /--max[-_]semi[-_]space[-_]size/.test(flags)) return [oldSpace];
  // A young generation that is sized for a large machine takes up to 192 MiB in each thread.
  return [oldSpace, `--max-semi-space-size=${Math.min(SEMI_SPACE_MAX_MIB, Math.ceil(heapMib / 64))}`];
}

/** Returns only if the process keeps its heap. Call it before the process has changed or opened anything. */
export async function restartWithHeapFor(limitBytes: number): Promise<void> {
  const flags = heapFlags(limitBytes, runtimeViewBytes(), runtimeFlags());
  const { execve } = process as { readonly execve?: Execve };
  if (flags.length === 0 || execve === undefined || !isRestartable() || !canExecute()) return;
  // A stop signal that has been caught but not handled would be lost. The second turn follows a poll for signals.
  for (let turn = 0; turn < 2; turn++) await new Promise<void>((next) => setImmediate(next));
  execve(process.execPath, [process.argv0, ...flags, ...process.execArgv, ...process.argv.slice(1)], process.env);
}

/** Only Kontiki's own programs restart, and only if they lose nothing: execve closes all other file descriptors. */
function isRestartable(): boolean {
  if (process.platform === "win32" || "bun" in process.versions || "deno" in process.versions) return false;
  const isOwnProgram = require.main?.filename.startsWith(resolve(__dirname, "../../../..") + sep) === true;
  const hasChannel = process.connected !== undefined || /--inspect/.test(runtimeFlags());
  // A preloaded module would run twice, and may use an inherited descriptor whose number then belongs to another file.
  const hasPreload = /(^|\s)(-r|--require|--import)\b/.test(runtimeFlags());
  return isOwnProgram && !hasChannel && !hasPreload && !hasReadStream();
}

/** Node aborts if execve fails, as it does under a user-mode emulator, or after an upgrade has removed the binary. */
function canExecute(): boolean {
  try {
    const { stdout } = spawnSync(process.execPath, ["--version"], { encoding: "utf8", timeout: PROBE_TIMEOUT_MS });
    return (stdout as string | null)?.trim() === process.version;
  } catch {
    return false; // Node's permission model forbids it
  }
}
