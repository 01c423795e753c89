/** Decides which segments are hard-linked, and checks that there is enough disk space for the rest. */
import { DEFAULT_RESERVE, reserveBytesOf } from "../../../broker/log/directory/free-space-levels.js";
import { ENTRY_BYTES } from "../../../broker/log/producers/aborted-transaction-index-format.js";
import { sizeText } from "../../../platform/format/sizes.js";
import { parentDirectory } from "../../../platform/world/atomic-file.js";
import { spaceOf, type Disk, type DiskSpace } from "../../../platform/world/disk.js";
import type { Findings, Rejection } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";
import type { FoundSegment } from "./batch-scanner.js";
import { INDEX_INTERVAL_BYTES } from "./segment-indexer.js";
import { mapConcurrently } from "./map-concurrently.js";
import type { ScannedDirectory } from "./scan-directory.js";
import type { FoundLog } from "./scan-log.js";

const BLOCK_BYTES = 4096;
/** The partition's directory, its topic id file and its compaction mark. */
const BLOCKS_OF_A_LOG = 3;
const BLOCKS_OF_A_SEGMENT = 4;
const INDEX_ENTRIES_BYTES = 20;
/** The directory, the topic id, the compaction mark, and the new segment with its indexes. */
const FILES_OF_A_LOG = 6;
/** Checkpoints, the journal, the metadata log and temporary files. */
const FILES_OF_A_NODE = 64;
const LOGS_AT_ONCE = 8;

/** Followers truncate below the high watermark only after an unclean election, and then copy the linked file first. */
export function mayLink(segment: FoundSegment, committed: number): boolean {
  return segment.next <= committed && segment.bytes === segment.file.bytes && segment.epochFalls === undefined;
}

export interface DiskNeeds {
  /** The disk space that the build takes. */
  bytes: number;
  /** The new files and directories, each of which takes an inode. */
  files: number;
  links: number;
  linkedBytes: number;
  /** The size of the copied segments, and the largest usual size of the indexes. */
  copiedBytes: number;
  /** The segments that are copied only because the file system does not link them. */
  unlinkableBytes: number;
}

/** @param logs segments up to `committed` are linked; -1 if the file system has no hard links */
export async function diskNeeds(
  disk: Disk,
  logs: readonly { readonly log: FoundLog; readonly committed: number }[],
  into: string,
): Promise<DiskNeeds> {
  const existing = await nearestExisting(disk, into);
  const needs = { bytes: 0, files: 0, links: 0, linkedBytes: 0, copiedBytes: 0, unlinkableBytes: 0 };
  await mapConcurrently(logs, LOGS_AT_ONCE, async ({ log, committed }) => {
    needs.bytes += log.files.reduce(
      (sum, { bytes }) => sum + bytes.length + BLOCK_BYTES,
      BLOCKS_OF_A_LOG * BLOCK_BYTES,
    );
    needs.files += FILES_OF_A_LOG + log.files.length;
    for (const segment of log.segments) {
      const isPossible = committed >= 0 && (await disk.mayLink?.(segment.file.path, existing)) !== false;
      const isLinked = isPossible && mayLink(segment, committed);
      const indexes = Math.ceil(segment.bytes / INDEX_INTERVAL_BYTES) * INDEX_ENTRIES_BYTES;
      const copied = indexes + segment.aborted.length * ENTRY_BYTES + (isLinked ? 0 : segment.bytes);
      needs.bytes += copied + BLOCKS_OF_A_SEGMENT * BLOCK_BYTES;
      needs.copiedBytes += copied;
      needs.files += segment.aborted.length > 0 ? 4 : 2;
      needs[isLinked ? "links" : "files"]++;
      if (isLinked) needs.linkedBytes += segment.bytes;
      if (!isPossible) needs.unlinkableBytes += segment.bytes;
    }
  });
  return needs;
}

/** Writes nothing, so it may not detect a file system without hard links. The build tests a link and checks again. */
export function expectedNeeds(disk: Disk, found: ScannedDirectory, into: string): Promise<DiskNeeds> {
  const logs = found.logs.map((log) => ({ log, committed: disk.link === undefined ? -1 : log.linkedTo }));
  return diskNeeds(disk, logs, into);
}

export async function diskSpaceRejections(disk: Disk, into: string, needs: DiskNeeds): Promise<readonly Rejection[]> {
  return (await spaceFindings(disk, [{ into, needs }])).refusals;
}

/** Adds up the needs of log directories that share a file system. */
export async function spaceFindings(
  disk: Disk,
  directories: readonly { readonly into: string; readonly needs: DiskNeeds }[],
): Promise<Findings> {
  const devices = new Map<string, { paths: readonly string[]; needs: DiskNeeds; space: DiskSpace }>();
  for (const { into, needs } of directories) {
    const existing = await nearestExisting(disk, into);
    const device = (await disk.deviceOf?.(existing)) ?? into;
    const others = devices.get(device);
    devices.set(device, {
      paths: [...(others?.paths ?? []), into],
      needs: others === undefined ? needs : sumOf(others.needs, needs),
      space: await spaceOf(disk, existing),
    });
  }
  const all = [...devices.values()].map(({ paths, needs, space }) =>
    checkSpace(`${paths.length > 1 ? "the file system of " : ""}${paths.join(", ")}`, needs, space),
  );
  return { refusals: all.flatMap(({ refusals: rejections }) => rejections), notes: all.flatMap(({ notes }) => notes) };
}

function sumOf(a: DiskNeeds, b: DiskNeeds): DiskNeeds {
  const sum = { ...a };
  for (const key of Object.keys(sum) as (keyof DiskNeeds)[]) sum[key] += b[key];
  return sum;
}

export function checkSpace(into: string, needs: DiskNeeds, space: DiskSpace): Findings {
  const { freeBytes, totalBytes, freeFiles = Infinity } = space;
  const reject = (message: string) => ({ refusals: [{ code: "no-room", message }], notes: [] });
  const copying = `${sizeText(needs.unlinkableBytes)} of segments must be copied: hard links require the same mount and write permission on Kafka's files`;
  if (needs.bytes > freeBytes) {
    const remedy =
      needs.unlinkableBytes > 0
        ? `${copying}. Meet those requirements, or enlarge the disk`
        : "Free some disk space or enlarge the disk. Less data has to be copied after a clean shutdown of Kafka";
    return reject(`${into} requires ${sizeText(needs.bytes)}, but only ${sizeText(freeBytes)} are free. ${remedy}`);
  }
  const inodes = needs.files + needs.links + FILES_OF_A_NODE; // tmpfs counts a link as an inode
  if (inodes > freeFiles)
    return reject(
      `${into} requires ${inodes} inodes, but only ${freeFiles} are free. Delete files or enlarge the file system`,
    );

  const notes = needs.unlinkableBytes > 0 ? [`${into}: ${copying}`] : [];
  const writable = Math.max(0, freeBytes - needs.bytes - reserveBytesOf(totalBytes, DEFAULT_RESERVE));
  if (writable < needs.linkedBytes)
    notes.push(
      `${into} has space for ${sizeText(writable)} of new records, and retention cannot free Kafka's ${sizeText(needs.linkedBytes)} until you run "kontiki takeover finish". Run that command ${WARNING.beforeDiskIsFull}, or writes will be rejected`,
    );
  return { refusals: [], notes };
}

async function nearestExisting(disk: Disk, path: string): Promise<string> {
  let existing = path;
  while (existing !== parentDirectory(existing) && !(await disk.exists(existing))) existing = parentDirectory(existing);
  return existing;
}
