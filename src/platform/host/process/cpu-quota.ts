/** The cores that this process may use. Node 20 counts those of the machine, whatever the container's CPU limit is. */
import { readFileSync } from "node:fs";
import { availableParallelism } from "node:os";

const ROOT = "/sys/fs/cgroup";

export function usableCores(): number {
  return Math.min(availableParallelism(), quotaCores(readOrEmpty));
}

/**
 * The lowest quota of the process's cgroup and its ancestors, or Infinity. A container may see its own cgroup as the
 * root, even if its path is that on the host.
 * @param read returns "" for a missing file
 */
export function quotaCores(read: (path: string) => string): number {
  let cores = Infinity;
  for (const [, controllers = "", path = ""] of read("/proc/self/cgroup").matchAll(/^\d+:([^:\n]*):(.*)$/gm)) {
    const isV2 = controllers === "";
    if (!isV2 && !controllers.split(",").includes("cpu")) continue;
    const names = path.split("/").filter((name) => name !== "");
    for (let depth = 0; depth <= names.length; depth++) {
      const directory = [isV2 ? ROOT : `${ROOT}/cpu`, ...names.slice(0, depth)].join("/");
      const [quota, period] = isV2
        ? read(`${directory}/cpu.max`).split(" ")
        : [read(`${directory}/cpu.cfs_quota_us`), read(`${directory}/cpu.cfs_period_us`)];
      const limit = Number(quota) / Number(period); // no limit is "max" or -1
      if (limit > 0) cores = Math.min(cores, limit);
    }
  }
  return cores;
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
