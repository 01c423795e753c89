/** Describes each log directory, including its disk space and its logs, as plain data. */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { SpaceLevel } from "../../log/directory/free-space-levels.js";
import type { LogDirectories } from "../log-directories.js";
import type { Replica } from "../replica.js";
import type { DirectorySlot } from "./directory-slot.js";

export interface DirectoryDescription {
  readonly path: string;
  /** Null if the directory could not be read. */
  readonly directoryId: Uuid | null;
  /**
   * The reason that the directory is offline, or null. An offline directory lists no replicas, and its sizes are -1.
   */
  readonly failure: string | null;
  readonly level: SpaceLevel;
  readonly freeBytes: number;
  readonly totalBytes: number;
  readonly reserveBytes: number;
  readonly strays: readonly { readonly name: string; readonly bytes: number }[];
  readonly replicas: readonly ReturnType<typeof describeReplica>[];
}

const OFFLINE = { level: "none", freeBytes: -1, totalBytes: -1, reserveBytes: -1, strays: [], replicas: [] } as const;

export async function describeDirectories(
  directories: LogDirectories,
  held: () => Iterable<Replica>,
  { withStrays }: { readonly withStrays: boolean },
): Promise<readonly DirectoryDescription[]> {
  const strays = new Map<DirectorySlot, DirectoryDescription["strays"]>();
  await directories.each(async (directory, slot) => {
    await directory.space.measure();
    if (withStrays) strays.set(slot, (await directory.usage()).strays);
  });
  const all = [...held()]; // no await after this, because replicas may move between directories
  return directories.slots.map((slot) => {
    const { path, online, failure } = slot;
    const known = { path, directoryId: slot.directory?.directoryId ?? null, failure };
    if (online === null) return { ...known, ...OFFLINE };
    const { level, freeBytes, totalBytes, reserveBytes } = online.space;
    const replicas = all.filter(({ log }) => log.space === online.space).map(describeReplica);
    return { ...known, level, freeBytes, totalBytes, reserveBytes, strays: strays.get(slot) ?? [], replicas };
  });
}

function describeReplica({ topic, partition, log, highWatermark, corruptFrom }: Replica) {
  const { awaited } = log.repair;
  return { topic, partition, bytes: log.bytes, lag: Math.max(0, highWatermark - log.end), corruptFrom, awaited };
}
