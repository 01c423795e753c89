/**
 * A persistent list of the replicas that acknowledge records before syncing them (kontiki.acks.durable=false). After a
 * power failure, such a replica may have silently lost acknowledged records, and topic settings are unknown at startup
 * until the broker registers. A replica is therefore listed on disk before it acknowledges unsynced records, and is
 * never removed: an extra entry costs a refetch after a power failure, whereas a missing entry would lose records.
 * Every log directory stores the whole list, because logs can move between directories.
 */
import { writeFileAtomically } from "../../platform/world/atomic-file.js";
import { unlessExhausted } from "../../platform/world/full-disk.js";
import type { LogDirectories } from "./log-directories.js";

/** Released versions use this file name, so it must not change. */
export const NON_DURABLE_LIST = "kontiki-lax-replicas";
const RETRY_MS = 1_000;

export class NonDurableReplicas {
  readonly #listed = new Set<string>(); // the keys that have been persisted
  readonly #wanted = new Set<string>();
  #writing: Promise<void> | null = null;

  constructor(readonly directories: Pick<LogDirectories, "each" | "slots" | "world">) {}

  /** Called once, before any other method. */
  async load(): Promise<void> {
    await this.directories.each(async ({ path, disk }) => {
      const bytes = await disk.readFile(`${path}/${NON_DURABLE_LIST}`);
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

  /**
   * Resolves once the replica is listed on disk, which may require waiting for disk space. Only one write runs at a
   * time, and it includes all pending additions.
   */
  async add(key: string): Promise<void> {
    this.#wanted.add(key);
    while (!this.#listed.has(key)) await (this.#writing ??= this.#write());
  }

  /** Rewrites the list in all directories, so that newly added directories have it. */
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
      if (!(await unlessExhausted(() => writeFileAtomically(disk, `${path}/${NON_DURABLE_LIST}`, bytes))))
        isWritten = false;
    });
    if (!isWritten) await this.directories.world.clock.sleep(RETRY_MS);
    for (const key of isWritten ? all : []) {
      this.#listed.add(key);
      this.#wanted.delete(key);
    }
    this.#writing = null;
  }
}
