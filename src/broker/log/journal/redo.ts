/**
 * Replays the journal at startup, before any log is opened: writes its bytes to their segments, syncs the segments, and
 * removes the journal. Log recovery then sees the logs as if each had synced its own segment. Replay is idempotent:
 * after a crash at any step, the next start repeats all steps.
 */
import { asBuffer } from "../../../platform/base/bytes.js";
import { groupBy } from "../../../platform/base/group-by.js";
import { parentDirectory, unlinkDurably } from "../../../platform/world/atomic-file.js";
import { DiskFault, openUnlessMissing, type Disk, type DiskFile } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import { listPartitionDirectories } from "../directory/unrecovered-logs.js";
import { markDiscarded } from "../directory/unreported-crash.js";
import { JOURNAL_HALVES, JOURNAL_SPACE, LOST } from "../files/file-names.js";
import { writeMarkerFile } from "../files/small-files.js";
import { unusedName } from "../recover/quarantine.js";
import { readJournaledLogs, removeJournaledLogs } from "./journaled-logs.js";
import { whyForeign, type SegmentWrite } from "./replaced-segment-detection.js";
import { decodeJournal, isAnyCorrupt, type FoundJournal, type Redo } from "./journal-format.js";
import { readAroundErrors } from "../files/unreadable-sectors.js";

const CONCURRENT_FILES = 8;

/** A segment's path, relative to the log directory, and the writes to replay into the segment. */
type Segment = readonly [path: string, writes: readonly SegmentWrite[]];

type Half = FoundJournal & { readonly path: string };

/** Replays a log directory's journal, if it has one. @throws DiskFault; the call can be retried after "full" */
export async function redoJournal({ disk, logger }: Pick<World, "disk" | "logger">, directory: string): Promise<void> {
  const halves = await readHalves({ disk, logger }, directory);
  const path = halves[0]?.path;
  const hasReservation = await disk.exists(`${directory}/${JOURNAL_SPACE}`);
  const journalIds = halves.flatMap(({ journalId }) => journalId ?? []);
  const listed = await readJournaledLogs(disk, directory, journalIds);
  if (mayLackFrames(halves, hasReservation)) {
    const present = await listPartitionDirectories(disk, directory);
    await markDiscarded(disk, directory, listed === null ? "all" : present.filter((key) => listed.has(key)));
  }
  if (hasReservation || path !== undefined) await unlinkDurably(disk, `${directory}/${JOURNAL_SPACE}`);
  // The previous process may have crashed before its removal of the journal was durable.
  if (path === undefined) return finish(disk, directory);
  const redos = halves.flatMap((half) => half.redos);
  const isCorrupt = isAnyCorrupt(halves);
  const all = [...groupBy(redos, (redo) => redo.path)].map(([segment, own]): Segment => [segment, joined(own)]);
  const newest = newestSegments(all);
  const replaced = await findReplaced(disk, directory, all, { isCorrupt, newest });
  const segments = all.filter(([segment]) => !replaced.has(parentDirectory(segment)));
  // A crash cannot make a journaled segment disappear: its directory entry is synced before it is journaled, and its
  // log leaves the journal before deleting it. Log recovery detects a missing older segment, but not the newest.
  for (const group of inGroups(segments))
    for (const missing of await redoSegments(disk, directory, group))
      if (newest.has(missing)) replaced.set(parentDirectory(missing), `${missing}: the segment is missing`);
  if (!isCorrupt && replaced.size === 0) {
    logger.info({ path, segments: segments.length }, "journal replayed");
    for (const half of halves.toReversed()) await unlinkDurably(disk, half.path);
    return finish(disk, directory);
  }
  // A corrupt journal does not show which logs lost bytes, so all that it may have contained are marked as incomplete.
  for (const partitionDir of await listPartitionDirectories(disk, directory))
    if ((isCorrupt && listed?.has(partitionDir) !== false) || replaced.has(partitionDir))
      await writeMarkerFile(disk, `${directory}/${partitionDir}`, LOST);
  const keptName = (halfPath: string) => unusedName(disk, `${halfPath}.${isCorrupt ? "damaged" : "unreplayed"}`);
  const kept = await keptName(path);
  if (isCorrupt)
    logger.error(
      { path: kept },
      "journal is corrupt: replicas in this log directory may be missing their newest records and will fetch them from other replicas",
    );
  for (const [log, detail] of replaced)
    logger.error(
      { path: kept, log, detail },
      "partition directory was replaced or removed since the journal was written: skipping replay; the replica may be missing its newest records and will fetch them from other replicas",
    );
  for (const half of halves.toReversed()) {
    await disk.rename(half.path, await keptName(half.path)).catch((error: unknown) => {
      if (!(error instanceof DiskFault && error.code === "missing")) throw error;
    });
    await disk.syncDirectory(directory);
  }
  await finish(disk, directory);
}

/** The list goes last, because a replay that is repeated without it would put all logs in doubt. */
async function finish(disk: Disk, directory: string): Promise<void> {
  await removeJournaledLogs(disk, directory);
  await disk.syncDirectory(directory);
}

/**
 * Whether the newest frames may be missing. A power loss tears only a frame that was never acknowledged, but a damaged
 * frame looks the same. The space reservation is created after the two halves, and removed before them. A file
 * that ends with an intact frame is normal, because a frame may extend the file or fill it.
 */
function mayLackFrames(halves: readonly Half[], hasReservation: boolean): boolean {
  const readable = halves.filter(({ generationNumber }) => generationNumber >= 0);
  if (hasReservation && readable.length < JOURNAL_HALVES.length) return true;
  return readable.some(({ isTorn }) => isTorn);
}

async function readHalves({ disk, logger }: Pick<World, "disk" | "logger">, directory: string) {
  const halves: Half[] = [];
  for (const name of JOURNAL_HALVES) {
    const path = `${directory}/${name}`;
    const bytes = await readAroundErrors(disk, path, { needsData: true });
    if (bytes === null) continue;
    const found = decodeJournal(asBuffer(bytes));
    if (found.corrected.length > 0)
      logger.warn({ path, positions: found.corrected }, "corrected corrupt bytes in the journal using its checksums");
    halves.push({ ...found, path });
  }
  return halves;
}

/** Merges the adjacent writes of one segment. All writes are appends, so position order is also write order. */
function joined(redos: readonly Redo[]): readonly SegmentWrite[] {
  const writes: { readonly position: number; readonly parts: Buffer[]; end: number }[] = [];
  for (const { position, bytes } of redos.toSorted((a, b) => a.position - b.position)) {
    let last = writes.at(-1);
    if (last?.end !== position) writes.push((last = { position, parts: [], end: position }));
    last.parts.push(bytes);
    last.end += bytes.length;
  }
  return writes.map(({ position, parts }) => ({ position, bytes: Buffer.concat(parts) }));
}

function* inGroups(segments: readonly Segment[]): Iterable<readonly Segment[]> {
  for (let i = 0; i < segments.length; i += CONCURRENT_FILES) yield segments.slice(i, i + CONCURRENT_FILES);
}

/** The path of each log's newest journaled segment. */
function newestSegments(segments: readonly Segment[]): ReadonlySet<string> {
  const paths = segments.map(([segment]) => segment).sort();
  return new Set(new Map(paths.map((segment) => [parentDirectory(segment), segment])).values());
}

/**
 * Finds partition directories that were replaced or removed externally. If only an older segment is missing or too
 * short, that file is damaged, and the log's newest records are replayed.
 * @returns a description of the mismatch for each replaced directory
 */
async function findReplaced(
  disk: Disk,
  directory: string,
  segments: readonly Segment[],
  journal: Pick<FoundJournal, "isCorrupt"> & { readonly newest: ReadonlySet<string> },
): Promise<Map<string, string>> {
  const check = async ([segment, writes]: Segment) => {
    const isOlder = !journal.newest.has(segment);
    const file = openUnlessMissing(disk, `${directory}/${segment}`, { readOnly: true });
    if (file === null && isOlder) return [];
    const known = { isCorrupt: journal.isCorrupt || isOlder };
    const why =
      file === null ? "the segment is missing" : await whyForeign(file, writes, known).finally(() => file.close());
    return why === null ? [] : [[parentDirectory(segment), `${segment}: ${why}`] as const];
  };
  const found: (readonly [string, string])[] = [];
  for (const group of inGroups(segments)) found.push(...(await Promise.all(group.map(check))).flat());
  return new Map(found);
}

/** @returns the segments that are missing, even if they were removed only after `findReplaced` */
async function redoSegments(disk: Disk, directory: string, segments: readonly Segment[]): Promise<readonly string[]> {
  const missing: string[] = [];
  const files: DiskFile[] = [];
  try {
    for (const [segment, writes] of segments) {
      const file = openUnlessMissing(disk, `${directory}/${segment}`);
      if (file === null) {
        missing.push(segment);
        continue;
      }
      files.push(file);
      for (const { position, bytes } of writes) file.writeAt(position, [bytes]);
    }
    await Promise.all(files.map((file) => file.sync()));
    return missing;
  } finally {
    for (const file of files) file.close();
  }
}
