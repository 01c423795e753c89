/**
 * A persistent list of the replicas that acknowledge records before syncing them (kontiki.acks.durable=false). After a
 * power failure, such a replica may have silently lost acknowledged records, and topic settings are unknown at startup
 * until the broker registers. A replica is therefore listed on disk before it acknowledges unsynced records, and
 * stays listed until they are synced. After a power failure, a missing entry would lose records, and an extra entry
 * would report a loss that delays the election.
 * Every log directory stores the whole list, because logs can move between directories.
 */
import { writeFileAtomically } from "../../platform/world/atomic-file.js";
import { unlessExhausted } from "../../platform/world/full-disk.js";
import type { LogDirectories } from "./log-directories.js";
import type { Replica } from "./replica.js";

/** Released versions use this file name, so it must not change. */
export const NON_DURABLE_LIST = "kontiki-lax-replicas";
const RETRY_MS = 1_000;

export class NonDurableReplicas {
  readonly #listed = new Set<string>(); // the keys that have been persisted
  readonly #wanted = new Set<string>();
  /** For each listed replica that has become durable again, its log end offset at that time. */
  readonly #unsyncedEnds = new Map<string, number>();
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
    if (!this.#listed.has(key)) this.#wanted.add(key);
    while (this.#wanted.has(key)) await (this.#writing ??= this.#write());
  }

  /** Removes a replica that is durable again, once the records that it acknowledged earlier are synced. */
  onProgress({ key, rules, log }: Pick<Replica, "key" | "rules" | "log">): void {
    if (!this.#listed.has(key)) return;
    if (!rules.durable) return void this.#unsyncedEnds.delete(key);
    const end = Math.min(this.#unsyncedEnds.get(key) ?? Infinity, log.end);
    if (log.durableEnd < end) return void this.#unsyncedEnds.set(key, end);
    this.#unsyncedEnds.delete(key);
    this.#listed.delete(key);
    this.directories.world.own(this.#rewrite(), "listing non-durable replicas");
  }

  /** Rewrites the list in all directories, so that newly added directories have it. */
  async spread(): Promise<void> {
    if (this.#listed.size > 0) await this.#rewrite();
  }

  async #rewrite(): Promise<void> {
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
    for (const key of isWritten ? all : []) if (this.#wanted.delete(key)) this.#listed.add(key);
    this.#writing = null;
  }
}
