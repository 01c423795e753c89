/**
 * How much room the disk of a log directory has, as a level. Pure; room-watch.ts measures.
 *
 *   free   ──── ample ────┤ 2 × reserve ├──── near ────┤ reserve ├──── reserve ────┤ reserve / 4 ├──── none ──── 0
 *
 *   near      retention under pressure deletes, and files are removed without `file.delete.delay.ms`
 *   reserve   clients' topics are refused; internal topics go on
 *   none      these are refused too: only the metadata log and small files still have room
 */
export type RoomLevel = "ample" | "near" | "reserve" | "none";

export interface Room {
  readonly level: RoomLevel;
  /** By the last measurement, less what the logs have taken since. */
  readonly freeBytes: number;
  readonly totalBytes: number;
  readonly reserveBytes: number;
  /** With so much free, the level is "ample" whatever it was before. */
  readonly nearBytes: number;
  /** Calls `listener` soon after each change of the level, never from within an append. @returns what ends that */
  onChange(listener: () => void): () => void;
  /** Brings the numbers up to date: an idle directory with ample room does not look at its disk. */
  measure(): Promise<void>;
}

export interface Reserve {
  /** Of the disk, from 0 to 1. With 0, writes go on until the disk refuses them. */
  readonly share: number;
  /** Default: 1 GiB, so that a large disk with many GB free takes writes however full it is. */
  readonly maxBytes?: number;
}

export const DEFAULT_RESERVE: Reserve = { share: 0.05 };

const RESERVE_MAX_BYTES = 2 ** 30;
/** A few requests must fit; of a tiny disk it is an eighth. */
const RESERVE_MIN_BYTES = 16 * 2 ** 20;
/** From the worst to the best: each ends at this multiple of the reserve. */
const LEVELS = [
  { level: "none", below: 1 / 4 },
  { level: "reserve", below: 1 },
  { level: "near", below: 2 },
] as const;
/** A level is left only this much of the reserve above its bound, so that it does not change with each batch. */
const MARGIN = 1 / 8;

export function reserveBytesOf(totalBytes: number, { share, maxBytes = RESERVE_MAX_BYTES }: Reserve): number {
  if (share <= 0) return 0;
  const least = Math.min(RESERVE_MIN_BYTES, totalBytes / 8);
  return Math.floor(Math.max(least, Math.min(totalBytes * share, maxBytes)));
}

export function nearBytesOf(reserveBytes: number): number {
  return Math.ceil(reserveBytes * (LEVELS[2].below + MARGIN));
}

export function levelOf(room: Pick<Room, "level" | "freeBytes" | "reserveBytes">): RoomLevel {
  let isOrWasWorse = false;
  for (const { level, below } of LEVELS) {
    isOrWasWorse ||= level === room.level;
    if (room.freeBytes < room.reserveBytes * (below + (isOrWasWorse ? MARGIN : 0))) return level;
  }
  return "ample";
}

/** Bytes that can be written before the level falls; Infinity at the lowest. */
export function bytesToNextLevel(room: Pick<Room, "level" | "freeBytes" | "reserveBytes">): number {
  const at = room.level === "ample" ? LEVELS.length : LEVELS.findIndex(({ level }) => level === room.level);
  const next = LEVELS[at - 1];
  return next === undefined ? Infinity : room.freeBytes - room.reserveBytes * next.below;
}
