/** CPU limits for nodes: by a cgroup (version 1) for each, below our own. Where none can be made, signals imitate them. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pause } from "../foreign/nodes.mjs";

/** The kernel's default, and that of Kubernetes. */
const PERIOD_MS = 100;

export class CpuLimits {
  #groups = new Map();

  constructor(nodes) {
    const own = /^\d+:(?:[^:]*,)?cpu(?:,[^:]*)?:(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1];
    const parent = join("/sys/fs/cgroup/cpu", own ?? "");
    if (own === undefined || !existsSync(join(parent, "cpu.cfs_quota_us"))) return;
    for (const { id, child } of nodes) {
      const group = join(parent, `kontiki-crowded-${process.pid}-${id}`);
      try {
        mkdirSync(group);
      } catch {
        return; // It takes root.
      }
      this.#groups.set(id, group);
      writeFileSync(join(group, "cgroup.procs"), String(child.pid));
    }
  }

  /** @returns in how many periods the node was stopped, and by what */
  async throttle({ id, child }, { percent, forMs }) {
    const group = this.#groups.get(id);
    if (group === undefined) return `${await stopAndGo(child, percent, forMs)} periods by signals`;
    const periods = () => Number(/nr_throttled (\d+)/.exec(readFileSync(join(group, "cpu.stat"), "utf8"))[1]);
    const before = periods();
    writeFileSync(join(group, "cpu.cfs_quota_us"), String(percent * PERIOD_MS * 10));
    await pause(forMs);
    writeFileSync(join(group, "cpu.cfs_quota_us"), "-1");
    return `${periods() - before} periods by a cgroup`;
  }

  /** To be called when the nodes have ended. */
  remove() {
    for (const group of this.#groups.values()) rmdirSync(group);
  }
}

/** This is harsher than a quota: it also stops a process that has not used its share. */
async function stopAndGo(child, percent, forMs) {
  let periods = 0;
  for (const endMs = Date.now() + forMs; Date.now() < endMs; periods++) {
    child.kill("SIGSTOP");
    await pause(PERIOD_MS * (1 - percent / 100));
    child.kill("SIGCONT");
    await pause((PERIOD_MS * percent) / 100);
  }
  return periods;
}
