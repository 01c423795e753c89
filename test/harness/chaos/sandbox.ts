/**
 * A run's network namespaces, bridges, mounts and node processes live in its own network, mount and PID namespaces. The
 * kernel removes those when the run's first process exits for any reason, so a run leaves nothing behind and affects
 * nothing else on the machine. Requires root.
 */
import { spawn } from "node:child_process";
import { rmSync } from "node:fs";

const FOLDER = "KONTIKI_CHAOS_FOLDER";
const STOPPED = 130;

/** The run's directory if this process is inside the sandbox, otherwise null. */
export const folderInside = () => process.env[FOLDER] ?? null;

/**
 * Re-runs this program inside the sandbox. Resolves with its exit code, or with null if the machine does not allow a
 * sandbox.
 */
export async function enter(folder: string): Promise<number | null> {
  if (process.getuid?.() !== 0) return null;
  const shared = ["--net", "--mount", "--propagation", "private", "--pid", "--fork", "--kill-child", "--mount-proc"];
  if ((await ended(spawn("unshare", [...shared, "true"], { stdio: "ignore" }))) !== 0) return null;
  const child = spawn("unshare", [...shared, process.execPath, ...process.argv.slice(1)], {
    stdio: ["inherit", "inherit", "inherit", "ipc"],
    env: { ...process.env, [FOLDER]: folder },
  });
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => child.disconnect());
  const code = (await ended(child)) ?? 1;
  if (code === STOPPED) rmSync(folder, { recursive: true, force: true });
  return code;
}

/** Call inside the sandbox. Ends the run when the parent process exits or requests it. */
export function endWithParent(): void {
  process.on("disconnect", () => process.exit(STOPPED));
}

function ended(child: ReturnType<typeof spawn>): Promise<number | null> {
  return new Promise((resolve) => {
    child.on("error", () => resolve(null));
    child.on("exit", (code) => resolve(code));
  });
}
