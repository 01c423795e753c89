/** Which segments are linked, and whether the rest has room. */
import { sizeText } from "../../../platform/format/sizes.js";
import { parentFolder } from "../../../platform/world/atomic-file.js";
import type { Disk } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import type { Refusal } from "../types.js";
import type { FoundSegment } from "./log-walk.js";
import { INDEX_INTERVAL_BYTES } from "./segment-indexes.js";
import type { SurveyedFolder } from "./survey-folder.js";
import type { FoundLog } from "./survey-log.js";

const BLOCK_BYTES = 4096;
/** The folder itself, its topic id and its mark. */
const BLOCKS_OF_A_LOG = 3;
const BLOCKS_OF_A_SEGMENT = 4;
const INDEX_ENTRIES_BYTES = 20;

/** No follower truncates below the high watermark, unless an election was unclean. Then the node copies the file first. */
export function mayLink(segment: FoundSegment, committed: number): boolean {
  return segment.next <= committed && segment.bytes === segment.file.bytes;
}

/** @param committed segments up to this offset are linked */
export function bytesToWrite(log: FoundLog, committed: number): number {
  const small = log.files.reduce((sum, { bytes }) => sum + bytes.length + BLOCK_BYTES, BLOCKS_OF_A_LOG * BLOCK_BYTES);
  return log.segments.reduce((sum, segment) => {
    const indexes = Math.ceil(segment.bytes / INDEX_INTERVAL_BYTES) * INDEX_ENTRIES_BYTES;
    return sum + indexes + BLOCKS_OF_A_SEGMENT * BLOCK_BYTES + (mayLink(segment, committed) ? 0 : segment.bytes);
  }, small);
}

/** Reads only, so it cannot know whether the file system links: the build tries that, and checks the room again. */
export function roomRefusals(
  { disk }: Pick<World, "disk">,
  found: SurveyedFolder,
  into: string,
): Promise<readonly Refusal[]> {
  const links = disk.link !== undefined;
  const bytes = found.logs.reduce((sum, log) => sum + bytesToWrite(log, links ? log.highWatermark : -1), 0);
  return lackOfRoom(disk, into, { bytes, links });
}

export async function lackOfRoom(
  disk: Disk,
  into: string,
  needs: { readonly bytes: number; readonly links: boolean },
): Promise<readonly Refusal[]> {
  let existing = into;
  while (existing !== parentFolder(existing) && !(await disk.exists(existing))) existing = parentFolder(existing);
  const free = await disk.freeBytes(existing);
  if (needs.bytes <= free) return [];
  const remedy = needs.links
    ? "Free some space or enlarge the disk. After an orderly stop of Kafka less has to be copied"
    : "All segments have to be copied, since they cannot be linked: that takes one file system with hard links, and the right to write Kafka's files. Provide that, or enlarge the disk";
  return [
    { code: "no-room", message: `${into} needs ${sizeText(needs.bytes)}, and ${sizeText(free)} are free. ${remedy}` },
  ];
}
