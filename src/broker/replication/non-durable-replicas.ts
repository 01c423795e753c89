/**
 * A list of the replicas that acknowledge records before they are synced (kontiki.acks.durable=false). After a power failure such a replica may have lost
 * acknowledged records without a trace, and at the next start its topic's settings are not known before the broker registers. So a replica is in the list on
 * the disk before it acknowledges anything like that, and is never removed: an extra entry costs a refetch after a power failure, a missing one would cost records.
 * Each log directory has the whole list, since logs move between them.
 */
import { writeFileAtomically } from "../../platform/world/atomic-file.js";
import { ifRoom } from "../../platform/world/full-disk.js";
import type { LogDirectories } from "./log-directories.js";

/** Released with this name. */
const FILE = "kontiki-lax-replicas";
const RETRY_MS = 1_000;

export class NonDurableReplicas {
  readonly #listed = new Set<string>(); // on the disk
  readonly #wanted = new Set<string>();
  #writing: Promise<void> | null = null;

  constructor(readonly directories: Pick<LogDirectories, "each" | "slots" | "world">) {}

  /** Called once, before any other method. */
  async load(): Promise<void> {
    await this.directories.each(async ({ path, disk }) => {
      const bytes = await disk.readFile(`${path}/${FILE}`);
      for (const line of Buffer.from(bytes ?? [])
        .toString("utf8")
        .split("\n"))
        if (line !== "") this.#listed.add(line);
    });
    if (this.directories.slots.length > 1) await this.spread();
  }

  has(key: string): boolean {
    return this.#listed.has(key);
  }

  /** Resolves when it is listed on the disk, which may wait for room. One write at a time, which includes everything added meanwhile. */
  async add(key: string): Promise<void> {
    this.#wanted.add(key);
    while (!this.#listed.has(key)) await (this.#writing ??= this.#write());
  }

  /** Writes the list to directories that may be new. */
  async spread(): Promise<void> {
    if (this.#listed.size === 0) return;
    await this.#writing;
    await (this.#writing ??= this.#write());
  }

  async #write(): Promise<void> {
    const all = [...new Set([...this.#listed, ...this.#wanted])].sort();
    const bytes = Buffer.from(all.map((line) => `${line}\n`).join(""));
    let isWritten = true;
    await this.directories.each(async ({ path, disk }) => {
      if (!(await ifRoom(() => writeFileAtomically(disk, `${path}/${FILE}`, bytes)))) isWritten = false;
    });
    if (!isWritten) await this.directories.world.clock.sleep(RETRY_MS);
    for (const key of isWritten ? all : []) {
      this.#listed.add(key);
      this.#wanted.delete(key);
    }
    this.#writing = null;
  }
}
