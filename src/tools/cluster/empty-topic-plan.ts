/** Computes and formats which records `kontiki topics empty` deletes. Performs no I/O. */
import { counted, thousands } from "../../platform/base/plurals.js";
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { table } from "../../platform/base/terminal-table.js";
import { named, someNames } from "../../platform/format/lists.js";
import { isDate, type Moment, parseTime } from "../../platform/format/times.js";
import { UsageError } from "../../client/cluster/errors.js";

/** Where a partition's log starts and ends. */
export interface LogOffsets {
  readonly partition: number;
  readonly start: number;
  /** The first offset of the oldest open transaction, or else `end`. */
  readonly stable: number;
  readonly end: number;
}

export interface PartitionCut {
  readonly partition: number;
  readonly start: number;
  readonly end: number;
  /** The records below this offset are deleted, so the log starts here afterwards. */
  readonly before: number;
  /** `before - start`. The actual record count may be lower because of compaction and transaction markers. */
  readonly records: number;
  /** The number of requested offsets that are kept because of an open transaction. */
  readonly spared: number;
}

/** A group that has not yet consumed all records to be deleted. */
export interface GroupBehind {
  readonly group: string;
  readonly records: number;
}

/** Plain data with fixed offsets, so records produced after planning are never deleted. */
export interface EmptyPlan {
  readonly name: string;
  readonly id: Uuid;
  readonly partitions: readonly PartitionCut[];
  readonly records: number;
  readonly groups: readonly GroupBehind[];
  /** Warnings to show before confirmation, as sentences without a trailing period. */
  readonly notes: readonly string[];
}

/** Reads `--before`. A bare number is always an offset. @throws UsageError */
export function offsetOrTime(given: string): number | Moment {
  const text = given.trim();
  const read = /^\d{1,15}$/.test(text) ? Number(text) : parseTime(text);
  if (read !== null && (typeof read === "number" || isDate("agoMs" in read ? read.agoMs : read.sinceMs))) return read;
  throw new UsageError("must be an offset, or a time such as 2026-12-31, 2026-12-31T23:59Z, -7d or @1798761599");
}

/**
 * Never deletes past the last stable offset. Otherwise an open transaction could commit with some of its records
 * missing.
 *
 * @param wanted the first offset to keep
 */
export function cutOf({ partition, start, stable, end }: LogOffsets, wanted: number): PartitionCut {
  const asked = Math.max(start, Math.min(wanted, end));
  const before = Math.max(start, Math.min(asked, stable));
  return { partition, start, end, before, records: before - start, spared: asked - before };
}

/** @param committed the group's offsets in the topic, by partition */
export function unreadIn(cuts: readonly PartitionCut[], committed: ReadonlyMap<number, number>): number {
  const unread = ({ partition, start, before }: PartitionCut) =>
    Math.max(0, before - Math.max(start, committed.get(partition) ?? before));
  return cuts.reduce((sum, cut) => sum + unread(cut), 0);
}

export function sparedNotes(cuts: readonly PartitionCut[]): readonly string[] {
  const open = cuts.filter(({ spared }) => spared > 0).map(({ partition }) => partition);
  if (open.length === 0) return [];
  return [
    `a transaction is open in ${named("partition", open)}: its first record and all later records are kept; "kontiki transactions list" shows the transaction`,
  ];
}

export function behindNotes(groups: readonly GroupBehind[]): readonly string[] {
  if (groups.length === 0) return [];
  const names = someNames(groups.map(({ group, records }) => `${group} (${thousands(records)})`));
  const [subject, its] = groups.length === 1 ? ["has", "its"] : ["have", "their"];
  return [
    `${counted(groups.length, "group")} ${subject} not read all of these records: ${names}; ${its} consumers will resume according to their auto.offset.reset`,
  ];
}

export function cutsTable(cuts: readonly PartitionCut[]): string {
  return table(
    ["PARTITION", "START", "END", "NEW START", "RECORDS DELETED"],
    cuts.map(({ partition, start, end, before, records }) => [
      ...[partition, start, end, before],
      { figure: thousands(records) },
    ]),
  );
}
