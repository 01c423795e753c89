/** Memory cgroups, version 1 or 2, for the processes of a benchmark. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const ROOT = "/sys/fs/cgroup";

export class CgroupError extends Error {}

function ownCgroup() {
  const text = readFileSync("/proc/self/cgroup", "utf8");
  const v1 = /^\d+:memory:(.*)$/m.exec(text);
  const [mount, path] = v1 === null ? [ROOT, /^0::(.*)$/m.exec(text)?.[1] ?? ""] : [join(ROOT, "memory"), v1[1]];
  return existsSync(join(mount, path)) ? join(mount, path) : mount; // a container may have only its own mounted
}

export class Cgroup {
  #directory = null;

  /** @param parent directory of the parent cgroup; by default that of this process */
  constructor(name, limitBytes, parent) {
    try {
      const directory = join(parent ?? ownCgroup(), name);
      mkdirSync(directory);
      this.#directory = directory;
      if (this.#set("memory.max", limitBytes)) this.#set("memory.swap.max", 0);
      else if (this.#set("memory.limit_in_bytes", limitBytes)) this.#set("memory.memsw.limit_in_bytes", limitBytes);
      else throw new Error(`${directory} has no memory controller`);
    } catch (error) {
      this.remove();
      throw new CgroupError(
        `cannot create a memory cgroup: ${error.message}\n` +
          "This benchmark needs Linux, root and a writable cgroup file system. With cgroup v2, name a parent " +
          `that has "memory" in its cgroup.subtree_control, such as --cgroup ${ROOT}`,
      );
    }
  }

  /** The process joins before the program starts, because runtimes size their heaps from the limit. */
  wrap(command) {
    return ["sh", "-c", 'ulimit -c 0; echo $$ > "$0" && exec "$@"', join(this.#directory, "cgroup.procs"), ...command];
  }

  oomKills() {
    const file = ["memory.events", "memory.oom_control"].map((name) => join(this.#directory, name)).find(existsSync);
    return Number(/^oom_kill (\d+)/m.exec(readFileSync(file, "utf8"))?.[1] ?? 0);
  }

  remove() {
    if (this.#directory !== null) rmdirSync(this.#directory);
    this.#directory = null;
  }

  #set(name, value) {
    const file = join(this.#directory, name);
    if (!existsSync(file)) return false;
    writeFileSync(file, String(value));
    return true;
  }
}
