/**
 * Cleans up after moves between directories that the end of a process interrupted, before any log is opened. log-move.ts has the steps. A folder is deleted only
 * where another one has all that it has.
 */
import { groupBy } from "../../../platform/base/group-by.js";
import { uuid } from "../../../platform/base/ids.js";
import { unlinkDurably } from "../../../platform/world/atomic-file.js";
import { ifRoom } from "../../../platform/world/full-disk.js";
import { readTopicId } from "../directory/partition-folder.js";
import { LOST, parseFolderName } from "../files/file-names.js";
import { markFolder, readSmallFile } from "../files/small-files.js";
import type { LogDirectory } from "../directory/log-directory.js";
import { futureName, isFuture, makeFuture, MOVING_IN, MOVING_OUT, strayFuture } from "./move-names.js";
import type { Side } from "./side.js";

const MARKERS = [MOVING_IN, MOVING_OUT] as const;
type Marker = (typeof MARKERS)[number];

/** "doubt": it is kept, and its replica does not count as in sync. */
export type Fate = "keep" | "doubt" | "delete" | "stray";

/**
 * What becomes of the folders of one log.
 * @param isComplete no directory is offline, so there is no other folder
 */
export function fatesOf(markers: readonly (Marker | null)[], isComplete: boolean): readonly Fate[] {
  if (markers.includes(null)) return markers.map((marker) => (marker === null ? "keep" : "delete"));
  if (markers.length === 2 && markers[0] !== markers[1])
    return markers.map((marker) => (marker === MOVING_IN ? "delete" : isComplete ? "keep" : "doubt"));
  // The other folder is on a disk that has failed. If that may come back, this one must not take writes meanwhile.
  const best = Math.max(0, markers.indexOf(MOVING_OUT));
  return markers.map((_, i) => (isComplete && i === best ? "doubt" : "stray"));
}

export interface InterruptedMove {
  readonly topic: string;
  readonly partition: number;
  readonly target: LogDirectory;
}

interface Folder {
  readonly side: Side;
  readonly name: string;
  readonly topic: string;
  readonly partition: number;
  /** The name of a copy of it: the same for all folders of one log. */
  readonly future: string;
  readonly marker: Marker | null;
}

/** @returns the moves that were still copying: they begin again. @throws MoveEnded, or a DiskFault, if a directory fails */
export async function finishMoves(sides: readonly Side[], isComplete: boolean): Promise<readonly InterruptedMove[]> {
  const found = await Promise.all(sides.map((side) => side.wait(look(side))));
  const folders = found.flatMap((one) => one.folders);
  const kept = new Map<string, Folder>();
  for (const [future, copies] of groupBy(folders, (one) => one.future)) {
    const folder = await settle(copies, isComplete);
    if (folder !== null) kept.set(future, folder);
  }
  const interrupted = new Map<string, InterruptedMove>();
  for (const { side, name } of found.flatMap((one) => one.futures)) {
    const original = kept.get(name);
    if (original === undefined) await side.wait(keepOrphan(side, name));
    else if (original.side === side || interrupted.has(name))
      await side.wait(side.services.disk.removeTree(side.path(name)));
    // A move to a disk that is full by now is given up.
    else if (await side.wait(ifRoom(() => makeFuture(side.services.disk, side.directory.path, name))))
      interrupted.set(name, { topic: original.topic, partition: original.partition, target: side.directory });
  }
  return [...interrupted.values()];
}

async function look(side: Side) {
  const { disk, world } = side.services;
  const names = (await disk.list(side.directory.path)).flatMap(({ kind, name }) => (kind === "directory" ? name : []));
  const folders: Folder[] = [];
  for (const name of names) {
    const which = parseFolderName(name);
    const id = which === null ? null : readTopicId(disk, side.path(name));
    if (which === null || id === null) continue;
    const marker = MARKERS.find((one) => readSmallFile(disk, `${side.path(name)}/${one}`) !== null) ?? null;
    folders.push({ side, name, ...which, future: futureName({ ...which, topicId: uuid(id) }), marker });
    if (folders.length % 64 === 0) await world.clock.yield();
  }
  return { folders, futures: names.filter(isFuture).map((name) => ({ side, name })) };
}

/** The folder that stays loses its marker first, so that a crash leads to the same result. @returns that folder */
async function settle(copies: readonly Folder[], isComplete: boolean): Promise<Folder | null> {
  const markers = copies.map(({ marker }) => marker);
  const fates = fatesOf(markers, isComplete);
  const kept = copies.find((_, i) => fates[i] === "keep" || fates[i] === "doubt") ?? null;
  if (kept !== null && kept.marker !== null) await kept.side.wait(unmark(kept, kept.marker, fates.includes("doubt")));
  for (const [i, { side, name }] of copies.entries()) {
    const fate = fates[i];
    if (fate !== "delete" && fate !== "stray") continue;
    const aside = await side.wait(side.directory.patiently(() => side.directory.moveAside(name, fate))); // the directory removes deleted folders when it looks for its logs
    if (fate === "stray") warnOfStray(side, aside);
  }
  return kept;
}

async function unmark({ side, name }: Folder, marker: Marker, isDoubted: boolean): Promise<void> {
  const { disk } = side.services;
  if (isDoubted) await side.directory.patiently(() => markFolder(disk, side.path(name), LOST));
  await unlinkDurably(disk, `${side.path(name)}/${marker}`);
}

async function keepOrphan(side: Side, name: string): Promise<void> {
  const { disk, world } = side.services;
  if ((await disk.list(side.path(name))).length === 0) return disk.removeTree(side.path(name));
  warnOfStray(
    side,
    await side.directory.patiently(() => strayFuture(disk, side.directory.path, name, world.random.uuid())),
  );
}

function warnOfStray(side: Side, name: string): void {
  side.services.world.logger.warn(
    { folder: side.path(name) },
    "replica move between log directories was interrupted, and the other copy is missing: renamed this copy with the suffix -stray",
  );
}
