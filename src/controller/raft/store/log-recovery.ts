/**
 * Recovers the Raft log. A torn tail, which was never acknowledged, is truncated. An invalid record counts as
 * corruption if it is at or below the durable index, or if another file follows. The affected files are then kept under
 * another name for an operator, and the member may lack acknowledged entries. Recovery is idempotent, even if it
 * crashes partway.
 *
 * A power loss can keep a later page of an unsynced write and drop an earlier one. A valid record after the invalid one
 * therefore counts as corruption only if the durable index itself may be too low.
 */
import { writeFileAtomically } from "../../../platform/world/atomic-file.js";
import type { World } from "../../../platform/world/world.js";
import type { SegmentFile } from "./log-files.js";
import { decodeSegmentHead, laterRecordFrom, recordsOf, SEGMENT_HEAD_BYTES, type SegmentHead } from "./store-format.js";
import { ORIGIN, type Entry, type Index, type LogPoint } from "../types.js";

export interface RecoveredLog {
  readonly base: LogPoint;
  readonly entries: Entry[];
  readonly segments: SegmentFile[];
  readonly chain: number;
  /** A description of the corruption, or null if the log is intact. */
  readonly corruption: string | null;
}

interface Reading {
  base: LogPoint;
  last: LogPoint;
  chain: number;
  readonly entries: Entry[];
  readonly segments: SegmentFile[];
}

/**
 * @param marked the durable index
 * @param isExact whether no entry after the durable index can have been acknowledged
 */
export async function recoverLog(
  world: World,
  directory: string,
  marked: Index,
  note: (corruption: string) => Promise<void>,
  isExact = false,
): Promise<RecoveredLog> {
  const names = (await world.disk.list(directory))
    .filter((entry) => entry.kind === "file" && /^\d{20}\.log$/.test(entry.name))
    .map((entry) => entry.name);
  const log: Reading = { base: ORIGIN, last: ORIGIN, chain: 0, entries: [], segments: [] };
  let corruption: string | null = null;
  for (const [i, name] of names.entries()) {
    const path = `${directory}/${name}`;
    const read = await world.disk.readFile(path);
    if (read === null) continue;
    const bytes = Buffer.from(read.buffer, read.byteOffset, read.byteLength);
    const first = Number(name.slice(0, 20));
    const isTorn = (at: number, last: Index) =>
      i === names.length - 1 && last >= marked && (isExact || !laterRecordFrom(bytes, at, last));
    const head = decodeSegmentHead(bytes);
    if (head === null && isTorn(0, first - 1)) {
      world.logger.warn({ file: path, bytes: bytes.length }, "removed an incomplete new log file");
      await world.disk.unlink(path);
      break;
    }
    if (head === null || !follows(log, head, first)) {
      corruption = `${path} is not contiguous with the preceding entry ${log.last.index}`;
      await note(corruption);
      await setAside(world, directory, names.slice(i));
      break;
    }
    const end = readRecords(world, path, bytes, head, log);
    rewriteUnsynced(log.segments.at(-1), bytes, marked);
    if (end < bytes.length) {
      const torn = isTorn(end, log.last.index);
      if (torn)
        world.logger.warn(
          { file: path, position: end, bytes: bytes.length - end, last: log.last.index },
          "truncated an incomplete write at the end of the metadata log",
        );
      else {
        corruption = `${path} is corrupt at byte ${end}, after entry ${log.last.index}`;
        await note(corruption);
        await setAside(world, directory, names.slice(i + 1));
        await writeFileAtomically(world.disk, `${path}.damaged`, bytes);
      }
      log.segments.at(-1)?.file.truncate(end);
      if (!torn) break;
    }
    await world.clock.yield();
  }
  // This member must not vote or lead before the recovered log is durable.
  for (const segment of log.segments) await segment.file.sync();
  await world.disk.syncDirectory(directory);
  return { base: log.base, entries: log.entries, segments: log.segments, chain: log.chain, corruption };
}

function follows(log: Reading, head: SegmentHead, named: Index): boolean {
  if (head.first !== named || head.first < 1) return false;
  if (log.segments.length > 0)
    return head.first === log.last.index + 1 && head.chain === log.chain && head.previousTerm === log.last.term;
  log.base = log.last = { index: head.first - 1, term: head.previousTerm };
  log.chain = head.chain;
  return true;
}

/** @returns the end of the intact records */
function readRecords(world: World, path: string, bytes: Buffer, head: SegmentHead, log: Reading): number {
  const segment: SegmentFile = {
    first: head.first,
    path,
    file: world.disk.open(path),
    positions: [],
    end: SEGMENT_HEAD_BYTES,
  };
  log.segments.push(segment);
  for (const { entry, end, chain } of recordsOf(bytes, head)) {
    if (entry.index !== log.last.index + 1 || entry.term < log.last.term) break;
    segment.positions.push(segment.end);
    segment.end = end;
    log.entries.push(entry);
    log.last = { index: entry.index, term: entry.term };
    log.chain = chain;
  }
  return segment.end;
}

/**
 * After a failed sync, records beyond the durable index may only be in the page cache, on pages that the kernel has
 * marked clean: another sync would succeed without writing them. So they are rewritten before the next sync.
 */
function rewriteUnsynced(segment: SegmentFile | undefined, bytes: Uint8Array, marked: Index): void {
  if (segment === undefined) return;
  const known = marked - segment.first + 1;
  const from = known <= 0 ? 0 : (segment.positions[known] ?? segment.end);
  if (from < segment.end) segment.file.writeAt(from, [bytes.subarray(from, segment.end)]);
}

/** Renames the files, from the last one back, so that a crash leaves no gap. */
async function setAside(world: World, directory: string, names: readonly string[]): Promise<void> {
  for (const name of [...names].reverse()) {
    await world.disk.rename(`${directory}/${name}`, `${directory}/${name}.damaged`);
    await world.disk.syncDirectory(directory);
  }
}
