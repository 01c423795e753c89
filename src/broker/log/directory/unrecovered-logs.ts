/**
 * Tracks the logs that still need recovery after a crash or power failure. Until all are recovered, neither the
 * clean-shutdown file nor the current boot id may be written, so that another restart recovers the remaining logs in
 * the same way.
 */
import type { Disk } from "../../../platform/world/disk.js";
import { parsePartitionDirName } from "../files/file-names.js";

export class UnrecoveredLogs {
  readonly #keys: Set<string>;

  /**
   * @param keys the logs that need recovery
   * @param whenNone called when the last log is recovered; never called if `keys` is empty
   */
  constructor(
    keys: Iterable<string>,
    readonly whenNone: () => Promise<void>,
  ) {
    this.#keys = new Set(keys);
  }

  get count(): number {
    return this.#keys.size;
  }

  /** Removes a log that has been recovered or will not be opened. */
  async settled(key: string): Promise<void> {
    if (this.#keys.delete(key) && this.#keys.size === 0) await this.whenNone();
  }
}

/** Apache Kafka's metadata log, which Kontiki's brokers never open. */
const KAFKA_METADATA = "__cluster_metadata";

/** Parses a partition directory name. Returns null for other names and for Kafka's metadata log. */
export function partitionOf(directory: string): ReturnType<typeof parsePartitionDirName> {
  const name = parsePartitionDirName(directory);
  return name?.topic === KAFKA_METADATA ? null : name;
}

/** Lists the names of the partition directories in a log directory. */
export async function listPartitionDirectories(disk: Disk, path: string): Promise<readonly string[]> {
  const entries = await disk.list(path);
  return entries.filter(({ kind, name }) => kind === "directory" && partitionOf(name) !== null).map(({ name }) => name);
}
