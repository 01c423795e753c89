/** The cores that this process may use. Node 20 counts those of the machine, whatever the container's CPU limit is. */
import { availableParallelism } from "node:os";
import { cgroupsOf, type ReadFile, readOrEmpty } from "./cgroups.js";

export function usableCores(): number {
  return Math.min(availableParallelism(), quotaCores(readOrEmpty));
}

/** The lowest quota of the process's cgroup and its ancestors, or Infinity. */
export function quotaCores(read: ReadFile): number {
  let cores = Infinity;
  for (const { version, directory } of cgroupsOf("cpu", read)) {
    const [quota, period] =
      version === 2
        ? read(`${directory}/cpu.max`).split(" ")
        : [read(`${directory}/cpu.cfs_quota_us`), read(`${directory}/cpu.cfs_period_us`)];
    const limit = Number(quota) / Number(period); // "max" or -1 means unlimited
    if (limit > 0) cores = Math.min(cores, limit);
  }
  return cores;
}
