/**
 * Classifies a log directory's free disk space into levels. No I/O: disk-space-monitor.ts takes the measurements.
 *
 *   free   ──── ample ────┤ 2 × reserve ├──── near ────┤ reserve ├──── reserve ────┤ reserve / 4 ├──── none ──── 0
 *
 *   near      early deletion starts, and files are removed without waiting for `file.delete.delay.ms`
 *   reserve   writes to user topics are rejected, but internal topics continue
 *   none      internal topics are rejected too; only the metadata log and small files can be written
 */
export type SpaceLevel = "ample" | "near" | "reserve" | "none";

export interface DiskSpaceState {
  readonly level: SpaceLevel;
  /** The free space at the last measurement, minus the bytes appended since. */
  readonly freeBytes: number;
  readonly totalBytes: number;
  readonly reserveBytes: number;
  /** With at least this much free space, the level is "ample" regardless of the previous level. */
  readonly nearBytes: number;
  /** Calls `listener` soon after each level change, never from within an append. @returns an unsubscribe function */
  onChange(listener: () => void): () => void;
  /** Measures the disk now. An idle directory with ample space is not measured automatically. */
  measure(): Promise<void>;
}

export interface Reserve {
  /** The reserved fraction of the disk, from 0 to 1. With 0, writes continue until the disk is completely full. */
  readonly share: number;
  /** Caps the reserve (default: 1 GiB), so that a large disk with many GB free still accepts writes. */
  readonly maxBytes?: number;
}

export const DEFAULT_RESERVE: Reserve = { share: 0.05 };

const RESERVE_MAX_BYTES = 2 ** 30;
/** The minimum reserve, enough for a few requests. On a tiny disk, the minimum is an eighth of its size. */
const RESERVE_MIN_BYTES = 16 * 2 ** 20;
/** The levels from worst to best. Each applies while free space is below its multiple of the reserve. */
const LEVELS = [
  { level: "none", below: 1 / 4 },
  { level: "reserve", below: 1 },
  { level: "near", below: 2 },
] as const;
/** Hysteresis: the level improves only when free space exceeds its bound by this fraction of the reserve. */
const MARGIN = 1 / 8;

export function reserveBytesOf(totalBytes: number, { share, maxBytes = RESERVE_MAX_BYTES }: Reserve): number {
  if (share <= 0) return 0;
  const minBytes = Math.min(RESERVE_MIN_BYTES, totalBytes / 8);
  return Math.floor(Math.max(minBytes, Math.min(totalBytes * share, maxBytes)));
}

export function nearBytesOf(reserveBytes: number): number {
  return Math.ceil(reserveBytes * (LEVELS[2].below + MARGIN));
}

export function levelOf(space: Pick<DiskSpaceState, "level" | "freeBytes" | "reserveBytes">): SpaceLevel {
  let isOrWasWorse = false;
  for (const { level, below } of LEVELS) {
    isOrWasWorse ||= level === space.level;
    if (space.freeBytes < space.reserveBytes * (below + (isOrWasWorse ? MARGIN : 0))) return level;
  }
  return "ample";
}

/** The bytes that can be written before the level worsens, or Infinity at the worst level. */
export function bytesToNextLevel(space: Pick<DiskSpaceState, "level" | "freeBytes" | "reserveBytes">): number {
  const at = space.level === "ample" ? LEVELS.length : LEVELS.findIndex(({ level }) => level === space.level);
  const next = LEVELS[at - 1];
  return next === undefined ? Infinity : space.freeBytes - space.reserveBytes * next.below;
}
