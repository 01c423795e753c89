/** Whether the disks are well, without a list of their replicas. */
import type { BrokerServices } from "../services.js";
import type { Walk } from "./walk.js";

/** As last measured: this does not wait for a disk. */
export function describeDisks({ replicas }: BrokerServices) {
  return replicas.directories.slots.map(({ online }) =>
    online === null
      ? { state: "failed" }
      : { state: online.room.level, totalBytes: online.room.totalBytes, freeBytes: online.room.freeBytes },
  );
}

/** A disk that is silent for so long is not asked. */
const SILENT_MS = 200;

export async function hasDiskNotes(walk: Walk): Promise<boolean> {
  const { replicas, world } = walk.services;
  let hasNotes =
    replicas.compaction.hasFailures ||
    replicas.directories.online.some(({ path }) => replicas.pressure.deletedEarly(path).length > 0);
  if (world.disk.silentMs < SILENT_MS)
    await replicas.directories.each(async (directory) => {
      await directory.room.measure();
      if ((await directory.usage()).strays.length > 0) hasNotes = true;
    });
  for (const replica of replicas.held) {
    if (replica.corruptFrom !== null) hasNotes = true;
    if (walk.visit()) await walk.pause();
  }
  return hasNotes;
}
