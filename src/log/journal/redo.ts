/**
 * At the start, before any log is opened: writes the bytes of a journal into their segments, syncs these, and removes the journal. Recovery then finds the logs as if each
 * had done its own syncs. A crash may interrupt any step, and the next start repeats all of them.
 */
import { asBuffer } from "../../base/bytes.js";
import { unlinkDurably } from "../../world/atomic-file.js";
import { DiskFault, type Disk, type DiskFile } from "../../world/disk.js";
import type { World } from "../../world/world.js";
import { logFolders } from "../directory/unrecovered.js";
import { JOURNAL, LOST } from "../files/file-names.js";
import { markFolder } from "../files/small-files.js";
import { syncOrMark } from "../recover/sync-recovered.js";
import { decodeJournal, type Redo } from "./journal-format.js";

const FILES_AT_ONCE = 8;

interface Write {
  readonly position: number;
  readonly parts: Buffer[];
  end: number;
}

/** @throws DiskFault; after "full" it may be called again */
export async function redoJournal({ disk, logger }: Pick<World, "disk" | "logger">, directory: string): Promise<void> {
  const path = `${directory}/${JOURNAL}`;
  const bytes = await disk.readFile(path);
  if (bytes === null) return disk.syncDirectory(directory); // the last process may have died before its removal was durable
  const { redos, isDamaged } = decodeJournal(asBuffer(bytes));
  const segments = [...writesOf(redos)];
  for (let i = 0; i < segments.length; i += FILES_AT_ONCE)
    await redoSegments(disk, directory, segments.slice(i, i + FILES_AT_ONCE));
  if (!isDamaged) {
    logger.info({ path, segments: segments.length }, "journal replayed");
    return unlinkDurably(disk, path);
  }
  // Nothing says whose bytes are missing.
  for (const folder of await logFolders(disk, directory)) await markFolder(disk, `${directory}/${folder}`, LOST);
  await disk.rename(path, `${path}.damaged`);
  await disk.syncDirectory(directory);
  logger.error(
    { path: `${path}.damaged` },
    "journal is damaged: the logs of this folder may lack their newest records, and fetch them from other replicas",
  );
}

/** By segment, with adjacent ones joined. */
function writesOf(redos: readonly Redo[]): ReadonlyMap<string, readonly Write[]> {
  const segments = new Map<string, Write[]>();
  for (const { path, position, bytes } of redos) {
    const writes = segments.get(path) ?? [];
    let last = writes.at(-1);
    if (last?.end !== position) writes.push((last = { position, parts: [], end: position }));
    last.parts.push(bytes);
    last.end += bytes.length;
    segments.set(path, writes);
  }
  return segments;
}

async function redoSegments(
  disk: Disk,
  directory: string,
  segments: readonly (readonly [string, readonly Write[]])[],
): Promise<void> {
  const files: DiskFile[] = [];
  try {
    for (const [segment, writes] of segments) {
      const file = openUnlessMissing(disk, `${directory}/${segment}`);
      if (file === null) continue; // removed by hand: recovery reports the loss
      files.push(file);
      for (const { position, parts } of writes) file.writeAt(position, parts);
    }
    await Promise.all(files.map((file) => syncOrMark(disk, directory, file)));
  } finally {
    for (const file of files) file.close();
  }
}

function openUnlessMissing(disk: Disk, path: string): DiskFile | null {
  try {
    return disk.open(path);
  } catch (error) {
    if (error instanceof DiskFault && error.code === "missing") return null;
    throw error;
  }
}
