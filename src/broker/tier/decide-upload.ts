/** Decides what the leader of a tiered partition writes next. No I/O. */
import { hasRecords, pendingFrom, type TierRow } from "../../controller/metadata/tier-table.js";
import type { ObjectsState } from "./objects-state.js";
import type { LocalSegment } from "./segment-rules.js";

export interface UploadFacts {
  readonly row: TierRow;
  readonly objects: ObjectsState;
  /** Reads have found a page lost. The checks of `objects` cover only the pages of local segments. */
  readonly hasLostPage: boolean;
  /** The last rewrite has found that records are lost too. */
  readonly isRebuildStopped: boolean;
  readonly leaderEpoch: number;
  readonly logStart: number;
  /** This leader has committed a manifest with the current start and topic settings. */
  readonly isDescribed: boolean;
  readonly firstDue: LocalSegment | undefined;
}

/**
 * - "extend": a manifest that adds the segments that are due, if any.
 * - "rewrite": a manifest with the same end, which replaces lost objects.
 * - "await-roll": a segment is due, but its producer snapshot is not written yet.
 */
export type UploadStep = "extend" | "rewrite" | "await-roll" | "none";

export function decideUpload(facts: UploadFacts): UploadStep {
  const { row, objects, hasLostPage, isRebuildStopped, leaderEpoch, logStart, isDescribed, firstDue } = facts;
  if (logStart > pendingFrom(row)) return "extend"; // a later manifest may fill the gap
  // New segments do not depend on an old page, so they must not fill the disk while an operator decides.
  const rebuildsPage = hasLostPage && !(isRebuildStopped && firstDue !== undefined);
  if ((objects.name === "lost" || rebuildsPage) && hasRecords(row)) return "rewrite";
  // A new generation in each leader epoch turns the previous leader's unfinished upload into garbage.
  if (row.leaderEpoch !== leaderEpoch || !isDescribed) return "extend";
  return firstDue === undefined ? "none" : firstDue.indexed ? "extend" : "await-roll";
}
