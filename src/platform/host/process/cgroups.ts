/** Finds the cgroup directories whose limits apply to this process. */
import { readFileSync } from "node:fs";

const ROOT = "/sys/fs/cgroup";

/** Returns "" for a missing file. */
export type ReadFile = (path: string) => string;

export interface Cgroup {
  readonly version: 1 | 2;
  readonly directory: string;
}

/**
 * The process's cgroup and its ancestors, from the root down. Some may not exist: a container may see its own cgroup as
 * the root, even if its path is that on the host.
 */
export function cgroupsOf(controller: "cpu" | "memory", read: ReadFile): readonly Cgroup[] {
  const lines = [...read("/proc/self/cgroup").matchAll(/^\d+:([^:\n]*):(.*)$/gm)];
  return lines.flatMap(([, controllers = "", path = ""]) => {
    const version = controllers === "" ? 2 : 1;
    if (version === 1 && !controllers.split(",").includes(controller)) return [];
    const names = [version === 2 ? ROOT : `${ROOT}/${controller}`, ...path.split("/").filter((name) => name !== "")];
    return names.map((_, depth) => ({ version, directory: names.slice(0, depth + 1).join("/") }) as const);
  });
}

export function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
