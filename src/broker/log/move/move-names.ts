/** The file and directory names used while a log moves between log directories. */
import { uuidToBytes, type Uuid } from "../../../platform/base/branded-id-types.js";
import type { Disk } from "../../../platform/world/disk.js";
import { retirePartitionDirectory } from "../directory/mark-stray-or-deleted.js";

/**
 * Marker files for the copy and the original. An unmarked copy of the same log supersedes a marked one. The files are
 * empty so that they fit on a full disk.
 */
export const MOVING_IN = "moving-in";
export const MOVING_OUT = "moving-out";

const NAME_MAX = 255;

/**
 * Returns `<topic>-<n>.<32 hex digits>-future`, as in Kafka. The digits are the topic id, which identifies the topic
 * even if its name had to be shortened.
 */
export function futureName(log: {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: Uuid;
}): string {
  const tail = `-${log.partition}.${hex(log.topicId)}-future`;
  return log.topic.slice(0, NAME_MAX - tail.length) + tail;
}

export const isFuture = (name: string): boolean => /-\d+\.[0-9a-f]{32}-future$/.test(name);

/** Durably creates an empty `-future` directory. Its existence records the move across restarts. */
export async function makeFuture(disk: Disk, directory: string, name: string): Promise<void> {
  await disk.removeTree(`${directory}/${name}`);
  await disk.makeDirectory(`${directory}/${name}`);
  await disk.syncDirectory(directory);
}

/** Durably renames a partial copy whose original is missing to `-stray`. @returns the new name */
export async function strayFuture(disk: Disk, directory: string, name: string, unique: Uuid): Promise<string> {
  const stray = await retirePartitionDirectory(
    disk,
    directory,
    name,
    name.replace(/[0-9a-f]{32}-future$/, `${hex(unique)}-stray`),
  );
  await disk.syncDirectory(directory);
  return stray;
}

const hex = (id: Uuid): string => Buffer.from(uuidToBytes(id)).toString("hex");
