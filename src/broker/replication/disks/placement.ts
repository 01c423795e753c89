/** Chooses the log directory of a new replica. Pure. */
import type { RoomLevel } from "../../log/directory/room.js";

export interface Candidate {
  /** Open there, or being opened. */
  readonly logs: number;
  readonly freeBytes: number;
  readonly level: RoomLevel;
  readonly isCordoned: boolean;
}

/**
 * Directories get logs in proportion to their free room. The one with most room alone would get all partitions of a new topic, which are empty at first. One that is cordoned or
 * has no room is taken only if all are.
 */
export function place<One extends Candidate>(candidates: readonly One[]): One | null {
  const rank = ({ level, isCordoned }: One) =>
    (level === "none" ? 4 : level === "reserve" ? 2 : 0) + Number(isCordoned);
  const load = ({ logs, freeBytes }: One) => (logs + 1) / Math.max(1, freeBytes);
  return candidates.toSorted((a, b) => rank(a) - rank(b) || load(a) - load(b))[0] ?? null;
}
