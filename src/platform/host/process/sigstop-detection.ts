/** Whether a process was paused by a signal such as SIGSTOP. Node does not report that of its children. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";

const PS_MAX_MS = 2_000;

/** Returns false if the state is unknown. */
export function isPaused(pid: number): boolean {
  if (process.platform === "win32") return false;
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    return stat[stat.lastIndexOf(")") + 2] === "T";
  } catch {
    const ps = spawnSync("ps", ["-o", "state=", "-p", String(pid)], { encoding: "utf8", timeout: PS_MAX_MS });
    return ps.status === 0 && ps.stdout.trim().startsWith("T");
  }
}
