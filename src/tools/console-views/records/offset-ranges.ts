/** Reads the offset range of each partition of a topic, and resolves a query's starting offsets. */
import { counted } from "../../../platform/base/plurals.js";
import { someNames } from "../../../platform/format/lists.js";
import { timeOf } from "../../../platform/format/times.js";
import type { Direction } from "../../../protocol/reports/record-view-types.js";
import type { StartAt } from "../../common/parse-option-values.js";
import type { CursorPosition } from "./cursor.js";
import { rankOf } from "./scan-batch.js";
import type { TopicReader } from "./topic-reader.js";

/** Up to this many partitions are all fetched to determine the merge order, without timestamp lookups. */
const FEW_PARTITIONS = 32;

export interface OffsetRange {
  readonly start: number;
  readonly end: number;
  /** The number of offsets after `end` that an open transaction hides. */
  readonly held: number;
}

export type OffsetRanges = ReadonlyMap<number, OffsetRange>;

/** Omits partitions that could not be read. */
export async function offsetRangesOf(reader: TopicReader, partitions: readonly number[]): Promise<OffsetRanges> {
  const starts = await reader.offsets(partitions, "earliest");
  const ends = await reader.offsets(partitions, "latest");
  const all = reader.isCommitted ? await reader.offsets(partitions, "latest", { isCommitted: false }) : ends;
  const extents = new Map<number, OffsetRange>();
  for (const partition of partitions) {
    const [start, end, last] = [starts, ends, all].map((found) => found.get(partition)?.offset);
    if (start === undefined || end === undefined || last === undefined) continue;
    extents.set(partition, { start: Math.min(start, end), end, held: last - end });
  }
  return extents;
}

/**
 * Reports offsets hidden by open transactions. Records produced between two ListOffsets requests also cause a gap, so a
 * partition is reported only if its last stable offset is still unchanged.
 */
export async function heldNotes(reader: TopicReader, extents: OffsetRanges): Promise<readonly string[]> {
  const suspects = [...extents].filter(([, { held }]) => held > 0);
  const partitions = suspects.map(([partition]) => partition);
  const ends = await reader.offsets(partitions, "latest", { isOptional: true });
  const held = suspects.filter(([partition, { end }]) => ends.get(partition)?.offset === end);
  if (held.length === 0) return [];
  const count = held.reduce((sum, [, one]) => sum + one.held, 0);
  const names = someNames(held.map(([partition]) => String(partition)));
  const where = `partition${held.length === 1 ? "" : "s"} ${names}`;
  return [`An open transaction hides ${counted(count, "offset")} of ${where}: "Include uncommitted" shows them.`];
}

/**
 * Resolves `from` to an offset in each partition. As in `kontiki consume`, a number beyond every end offset is treated
 * as a timestamp if it is a plausible one.
 */
export async function beginnings(
  reader: TopicReader,
  extents: OffsetRanges,
  from: StartAt,
): Promise<Map<number, number>> {
  const each = (at: (extent: OffsetRange, partition: number) => number) =>
    new Map([...extents].map(([partition, extent]) => [partition, at(extent, partition)]));
  if (typeof from === "string") return each(({ start, end }) => (from === "beginning" ? start : end));
  const { clock } = reader.leaders.first.connectOptions;
  let sinceMs: number | null;
  if (typeof from === "number") {
    sinceMs = [...extents.values()].some(({ end }) => end >= from) ? null : timeOf(from);
    if (sinceMs === null) return each(() => from);
  } else sinceMs = "agoMs" in from ? clock.wallMs() - from.agoMs : from.sinceMs;
  const found = await reader.offsets([...extents.keys()], sinceMs);
  return each(({ end }, partition) => {
    const offset = found.get(partition)?.offset ?? -1;
    return offset < 0 ? end : offset;
  });
}

/**
 * With many partitions, uses timestamp lookups to determine the merge order, so that a page needs to fetch only a few
 * partitions.
 */
export async function withBounds(
  reader: TopicReader,
  direction: Direction,
  positions: ReadonlyMap<number, CursorPosition>,
  extents: OffsetRanges,
): Promise<ReadonlyMap<number, CursorPosition>> {
  const isOlder = direction === "older";
  const unknown = [...positions].filter(([partition, { at, bound }]) => {
    const { start = 0, end = 0 } = extents.get(partition) ?? {};
    return bound === -Infinity && (isOlder ? at > start : at === start && at < end);
  });
  if (unknown.length <= FEW_PARTITIONS) return positions;
  const partitions = unknown.map(([partition]) => partition);
  const found = await reader.offsets(partitions, isOlder ? "max-timestamp" : 0, { isOptional: true });
  const bounded = unknown.map(([partition, { at }]): [number, CursorPosition] => {
    return [partition, { at, bound: rankOf(direction, found.get(partition)?.timestamp ?? -1) }];
  });
  return new Map([...positions, ...bounded]);
}
