/**
 * Recovers moves between log directories that a crash or shutdown interrupted. Runs before any log is opened.
 * log-move.ts describes the steps of a move. A copy is deleted only if another copy has all of its data.
 */
import { groupBy } from "../../../platform/base/group-by.js";
import { uuid } from "../../../platform/base/branded-id-types.js";
import { unlinkDurably } from "../../../platform/world/atomic-file.js";
import { unlessExhausted } from "../../../platform/world/full-disk.js";
import { readTopicId } from "../directory/partition-directory.js";
import { LOST, parsePartitionDirName } from "../files/file-names.js";
import { writeMarkerFile, readSmallFile } from "../files/small-files.js";
import type { LogDirectory } from "../directory/log-directory.js";
import { futureName, isFuture, makeFuture, MOVING_IN, MOVING_OUT, strayFuture } from "./move-names.js";
import type { MoveDirectory } from "./offline-directory-guard.js";
import { UndecidedCopies } from "./undecided-copies.js";

const MARKERS = [MOVING_IN, MOVING_OUT] as const;
type Marker = (typeof MARKERS)[number];

/**
 * The action for one copy of a log. "doubt" keeps the copy, but its replica does not count as in sync. "wait" leaves
 * it unopened for a later startup.
 */
export type Fate = "keep" | "doubt" | "delete" | "stray" | "wait";

/**
 * Decides the action for each copy of one log.
 * @param isComplete whether no log directory is offline or removed, so that no other copy can exist
 */
export function fatesOf(markers: readonly (Marker | null)[], isComplete: boolean): readonly Fate[] {
  if (markers.includes(null)) return markers.map((marker) => (marker === null ? "keep" : "delete"));
  if (markers.length === 2 && markers[0] !== markers[1])
    return markers.map((marker) => (marker === MOVING_IN ? "delete" : isComplete ? "keep" : "doubt"));
  // The missing directory may have a newer copy, or none: that one becomes a stray if this disk fails during the move.
  if (!isComplete) return markers.map(() => "wait");
  const best = Math.max(0, markers.indexOf(MOVING_OUT));
  return markers.map((_, i) => (i === best ? "doubt" : "stray"));
}

export interface InterruptedMove {
  readonly topic: string;
  readonly partition: number;
  readonly target: LogDirectory;
}

interface LogCopy {
  readonly side: MoveDirectory;
  readonly name: string;
  readonly topic: string;
  readonly partition: number;
  /** The log's `-future` directory name, which is the same for all copies of the log. */
  readonly future: string;
  readonly marker: Marker | null;
}

/**
 * @returns the moves that were still copying and must be restarted
 * @throws MoveEnded or DiskFault if a log directory fails
 */
export async function finishMoves(
  sides: readonly MoveDirectory[],
  isComplete: boolean,
  undecided = new UndecidedCopies(),
): Promise<readonly InterruptedMove[]> {
  const found = await Promise.all(sides.map((side) => side.wait(inspect(side))));
  const logCopies = found.flatMap((one) => one.directories);
  const kept = new Map<string, LogCopy>();
  for (const [future, copies] of groupBy(logCopies, (one) => one.future)) {
    const survivor = await settle(copies, isComplete, undecided);
    if (survivor !== null) kept.set(future, survivor);
  }
  const interrupted = new Map<string, InterruptedMove>();
  for (const { side, name } of found.flatMap((one) => one.futures)) {
    const original = kept.get(name);
    if (original === undefined) await side.wait(keepOrphan(side, name));
    else if (original.side === side || interrupted.has(name))
      await side.wait(side.services.disk.removeTree(side.path(name)));
    // The move is abandoned if the target disk is now full.
    else if (await side.wait(unlessExhausted(() => makeFuture(side.services.disk, side.directory.path, name))))
      interrupted.set(name, { topic: original.topic, partition: original.partition, target: side.directory });
  }
  return [...interrupted.values()];
}

async function inspect(side: MoveDirectory) {
  const { disk, world } = side.services;
  const names = (await disk.list(side.directory.path)).flatMap(({ kind, name }) => (kind === "directory" ? name : []));
  const logCopies: LogCopy[] = [];
  for (const name of names) {
    const which = parsePartitionDirName(name);
    const id = which === null ? null : readTopicId(disk, side.path(name));
    if (which === null || id === null) continue;
    const marker = MARKERS.find((one) => readSmallFile(disk, `${side.path(name)}/${one}`) !== null) ?? null;
    logCopies.push({ side, name, ...which, future: futureName({ ...which, topicId: uuid(id) }), marker });
    if (logCopies.length % 64 === 0) await world.clock.yield();
  }
  return { directories: logCopies, futures: names.filter(isFuture).map((name) => ({ side, name })) };
}

/**
 * Resolves the copies of one log. The surviving copy's marker is removed first, so that a crash leads to the same
 * result.
 * @returns the surviving copy, or null
 */
async function settle(
  copies: readonly LogCopy[],
  isComplete: boolean,
  undecided: UndecidedCopies,
): Promise<LogCopy | null> {
  const markers = copies.map(({ marker }) => marker);
  const fates = fatesOf(markers, isComplete);
  const kept = copies.find((_, i) => fates[i] === "keep" || fates[i] === "doubt") ?? null;
  if (kept !== null && kept.marker !== null) await kept.side.wait(unmark(kept, kept.marker, fates.includes("doubt")));
  for (const [i, copy] of copies.entries()) {
    const { side, name } = copy;
    const fate = fates[i];
    if (fate === "wait") leaveUnopened(copy, undecided);
    if (fate !== "delete" && fate !== "stray") continue;
    // `-delete` directories are removed later, when the log directory lists its logs.
    const aside = await side.wait(side.directory.retryWhileFull(() => side.directory.moveAside(name, fate)));
    if (fate === "stray") warnOfStray(side, aside);
  }
  return kept;
}

async function unmark({ side, name }: LogCopy, marker: Marker, isDoubted: boolean): Promise<void> {
  const { disk } = side.services;
  if (isDoubted) await side.directory.retryWhileFull(() => writeMarkerFile(disk, side.path(name), LOST));
  await unlinkDurably(disk, `${side.path(name)}/${marker}`);
}

async function keepOrphan(side: MoveDirectory, name: string): Promise<void> {
  const { disk, world } = side.services;
  if ((await disk.list(side.path(name))).length === 0) return disk.removeTree(side.path(name));
  warnOfStray(
    side,
    await side.directory.retryWhileFull(() => strayFuture(disk, side.directory.path, name, world.random.uuid())),
  );
}

function leaveUnopened({ side, name, marker }: LogCopy, undecided: UndecidedCopies): void {
  undecided.add(side.directory, name);
  side.services.world.logger.warn(
    { folder: side.path(name) },
    `replica move between log directories was interrupted, and an offline or removed log directory may have a newer copy: this copy is not used until the node starts with all directories. If that directory is permanently lost and no other replica can lead, stop the node, delete ${side.path(name)}/${marker}, and start the node. This accepts the loss of any newer records`,
  );
}

function warnOfStray(side: MoveDirectory, name: string): void {
  side.services.world.logger.warn(
    { folder: side.path(name) },
    "replica move between log directories was interrupted, and the other copy is missing: renamed this copy with the suffix -stray",
  );
}
