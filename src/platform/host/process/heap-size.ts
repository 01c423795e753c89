/**
 * Gives a node a heap of half its memory limit, and a garbage collector that suits a server. V8's default heap stops
 * growing at 2 or 4 GiB, and these settings can be changed only before the heap exists. So the process replaces itself
 * with execve(2), which keeps its id, parent and standard streams.
 */
import { spawnSync } from "node:child_process";
import { resolve, sep } from "node:path";
import { hasReadStream } from "../disk/read-user-file.js";
import { setImmediate } from "../real-timers.js";
import { runtimeFlags, runtimeViewBytes } from "./memory-limits.js";

const MIB = 2 ** 20;
const SEMI_SPACE_MAX_MIB = 16;
const INITIAL_OLD_SPACE = { ofLimit: 1 / 16, maxMib: 64 } as const;
const PROBE_TIMEOUT_MS = 10_000;

/** Missing on Windows. */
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

/**
 * When the load pauses, V8's memory reducer discards the hidden classes of short-lived objects, and with them the
 * optimized code of the request path. A small heap also gets so little headroom that full collections are frequent,
 * so none runs below the initial size.
 * @returns the flags that the process lacks; none if the operator has asked for the memory reducer
 */
export function collectorFlags(limitBytes: number, flags: string): readonly string[] {
  if (/--memory[-_]reducer(\s|$)/.test(flags)) return [];
  const initialMib = Math.min(INITIAL_OLD_SPACE.maxMib, Math.floor((limitBytes * INITIAL_OLD_SPACE.ofLimit) / MIB));
  return [
    ...(/--no[-_]?memory[-_]reducer(\s|$)/.test(flags) ? [] : ["--no-memory-reducer"]),
    ...(/--initial[-_](old[-_]space|heap)[-_]size/.test(flags) ? [] : [`--initial-old-space-size=${initialMib}`]),
  ];
}

/** Returns only if the process keeps its heap. Call it before the process has changed or opened anything. */
export async function restartWithHeapFor(limitBytes: number): Promise<void> {
  const { execve } = process as { readonly execve?: Execve };
  if (execve === undefined || !isRestartable()) return;
  const heap = heapFlags(limitBytes, runtimeViewBytes(), runtimeFlags());
  // Node guarantees only the heap's flags. A later V8 may reject the others.
  const choices = [[...heap, ...collectorFlags(limitBytes, runtimeFlags())], heap];
  const flags = choices.find((choice) => choice.length > 0 && canExecute(choice));
  if (flags === undefined) return;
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
function canExecute(flags: readonly string[]): boolean {
  try {
    const { stdout } = spawnSync(process.execPath, [...flags, "--version"], {
      encoding: "utf8",
      timeout: PROBE_TIMEOUT_MS,
    });
    return (stdout as string | null)?.trim() === process.version;
  } catch {
    return false; // Node's permission model forbids spawning
  }
}
