/**
 * If Kafka 3.x fails to start because of the `kontiki` directory, it empties its log-start-offset-checkpoint while
 * shutting down. Records that DeleteRecords had removed would then reappear. A rollback therefore restores the offsets
 * that the takeover saved.
 */
import { encodeCheckpoint, LOG_STARTS } from "../../../broker/log/directory/checkpoint-file.js";
import { partitionDirName } from "../../../broker/log/files/file-names.js";
import { writeFileAtomically } from "../../../platform/world/atomic-file.js";
import type { Disk } from "../../../platform/world/disk.js";
import { readKafkaCheckpoints } from "../logs/kafka-directory.js";
import type { LogEnd } from "../plan-files.js";
import type { DirectoryInventory } from "../types.js";

/** The log start offsets at the takeover, by partition, for the logs that start earlier now. */
export function lostStarts({ logs }: DirectoryInventory, ends: readonly LogEnd[]): ReadonlyMap<string, number> {
  const found = new Map(logs.map((log) => [partitionDirName(log.topic, log.partition), log]));
  const lost = new Map<string, number>();
  for (const { topic, topicId, partition, start } of ends) {
    const log = found.get(partitionDirName(topic, partition));
    if (log !== undefined && (log.topicId ?? topicId) === topicId && log.start < start && start <= log.end)
      lost.set(partitionDirName(topic, partition), start);
  }
  return lost;
}

export async function restoreStarts(disk: Disk, inventory: DirectoryInventory, ends: readonly LogEnd[]): Promise<void> {
  const lost = lostStarts(inventory, ends);
  // an undo that was killed may have just renamed the file
  if (lost.size === 0) return disk.syncDirectory(inventory.path);
  const { starts } = await readKafkaCheckpoints(disk, inventory.path);
  await writeFileAtomically(disk, `${inventory.path}/${LOG_STARTS}`, encodeCheckpoint(new Map([...starts, ...lost])));
}
