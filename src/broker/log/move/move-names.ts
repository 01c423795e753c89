/** Names on the disk while a log moves between directories. */
import { uuidToBytes, type Uuid } from "../../../platform/base/ids.js";
import type { Disk } from "../../../platform/world/disk.js";
import { setAside } from "../directory/set-aside.js";

/** In the folder of the copy, and of the original: another folder of this log that has no marker is newer. Empty, so that they fit on a full disk. */
export const MOVING_IN = "moving-in";
export const MOVING_OUT = "moving-out";

const NAME_MAX = 255;

/** `<topic>-<n>.<32 hex digits>-future`, as in Kafka. Our digits are the topic id, since a long topic name is shortened. */
export function futureName(log: {
  readonly topic: string;
  readonly partition: number;
  readonly topicId: Uuid;
}): string {
  const tail = `-${log.partition}.${hex(log.topicId)}-future`;
  return log.topic.slice(0, NAME_MAX - tail.length) + tail;
}

export const isFuture = (name: string): boolean => /-\d+\.[0-9a-f]{32}-future$/.test(name);

/** Makes it an empty folder. Its name is durable when it resolves: it is what remembers the move over a restart. */
export async function makeFuture(disk: Disk, directory: string, name: string): Promise<void> {
  await disk.removeTree(`${directory}/${name}`);
  await disk.makeDirectory(`${directory}/${name}`);
  await disk.syncDirectory(directory);
}

/** Keeps a partial copy whose original is gone. Durable when it resolves. @returns its name among the strays */
export async function strayFuture(disk: Disk, directory: string, name: string, unique: Uuid): Promise<string> {
  const stray = await setAside(disk, directory, name, name.replace(/[0-9a-f]{32}-future$/, `${hex(unique)}-stray`));
  await disk.syncDirectory(directory);
  return stray;
}

const hex = (id: Uuid): string => Buffer.from(uuidToBytes(id)).toString("hex");
