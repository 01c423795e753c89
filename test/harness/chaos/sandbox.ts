/**
 * Namespaces, bridges, mounts and node processes of a run live in namespaces of its own (network, mounts, processes), which the kernel takes away when the
 * run's first process ends, however it ends. So a run leaves nothing behind and touches nothing else on the machine. That takes root.
 */
import { spawn } from "node:child_process";
import { rmSync } from "node:fs";

const FOLDER = "KONTIKI_CHAOS_FOLDER";
const STOPPED = 130;

/** The run's folder, if this process is inside. */
export const folderInside = () => process.env[FOLDER] ?? null;

/** Runs this program again inside; resolves with its exit code, or null if the machine does not allow it. */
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

/** To be called inside: the run ends with the program that started it, or when that says so. */
export function endWithParent(): void {
  process.on("disconnect", () => process.exit(STOPPED));
}

function ended(child: ReturnType<typeof spawn>): Promise<number | null> {
  return new Promise((resolve) => {
    child.on("error", () => resolve(null));
    child.on("exit", (code) => resolve(code));
  });
}
