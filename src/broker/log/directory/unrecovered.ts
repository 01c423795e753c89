/**
 * Logs that were not recovered yet since a crash or power failure. Until all are, the directory must not get a clean-shutdown file or this boot's id: if the process ends before,
 * the next start has to recover the rest in the same way.
 */
import type { Disk } from "../../../platform/world/disk.js";
import { parseFolderName } from "../files/file-names.js";

export class Unrecovered {
  readonly #keys: Set<string>;

  /** @param keys those found; @param whenNone called once, when the last of several is recovered */
  constructor(
    keys: Iterable<string>,
    readonly whenNone: () => Promise<void>,
  ) {
    this.#keys = new Set(keys);
  }

  get count(): number {
    return this.#keys.size;
  }

  /** It is recovered, or not one of our logs. */
  async settled(key: string): Promise<void> {
    if (this.#keys.delete(key) && this.#keys.size === 0) await this.whenNone();
  }
}

/** Apache Kafka's metadata log, which no broker here opens. */
const KAFKA_METADATA = "__cluster_metadata";

/** The partition whose log a folder may hold; null for anything else. */
export function partitionOf(folder: string): ReturnType<typeof parseFolderName> {
  const name = parseFolderName(folder);
  return name?.topic === KAFKA_METADATA ? null : name;
}

/** Names of folders that may hold a log. */
export async function logFolders(disk: Disk, path: string): Promise<readonly string[]> {
  const entries = await disk.list(path);
  return entries.filter(({ kind, name }) => kind === "directory" && partitionOf(name) !== null).map(({ name }) => name);
}
