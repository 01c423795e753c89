/** Computes the new offsets for `kontiki groups reset`, and parses the files that repeat or undo a reset. */
import { decodeText } from "../../platform/base/detect-text-encoding.js";
import { UsageError } from "../../client/cluster/errors.js";
import { numberRanges } from "../../platform/format/lists.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import type { Bounds } from "./lag.js";

/** A whole topic or some of its partitions, written in the style of kafka-consumer-groups.sh: `orders:0,1,4-7`. */
export interface TopicChoice {
  readonly topic: string;
  /** Null selects all partitions. */
  readonly partitions: readonly number[] | null;
}

/** @throws UsageError */
export function topicChoice(text: string): TopicChoice {
  const [, topic = "", ranges] = /^([^:]+)(?::([^:]*))?$/.exec(text) ?? [];
  const partitions = ranges === undefined ? null : numberRanges(ranges);
  if (topic === "" || (ranges !== undefined && partitions === null))
    throw new UsageError("must be a topic, or some of its partitions, such as orders:0 or orders:0,2-5");
  return { topic, partitions };
}

export type Goal = "earliest" | "latest" | "since" | { readonly offset: number } | { readonly shift: number };

/**
 * Returns the new offset, clamped to the partition's offset range.
 * @throws UsageError if there is no committed offset to shift
 */
export function resetOffset(goal: Goal, { start, end, since }: Bounds, committed: number | null): number {
  if (goal === "earliest") return start;
  if (goal === "latest") return end;
  if (goal === "since") return Math.max(start, since);
  const wanted = askedOffset(goal, committed);
  if (wanted === null) throw new UsageError("--shift-by requires a committed offset in each partition");
  return Math.min(Math.max(wanted, start), end);
}

/** Returns the requested offset before clamping, or null if the goal does not specify an offset. */
export function askedOffset(goal: Goal, committed: number | null): number | null {
  if (typeof goal === "string") return null;
  return "offset" in goal ? goal.offset : committed === null ? null : committed + goal.shift;
}

export interface Change extends TopicPartition {
  /** Null: nothing was committed. */
  readonly before: number | null;
  /** Null: the committed offset is deleted. */
  readonly after: number | null;
}

/** Target offsets by `partitionKey`. Null deletes the committed offset. */
export type Wanted = ReadonlyMap<string, number | null>;

/**
 * Reads offsets from the output of an earlier reset, with or without `--json`, or of `kafka-consumer-groups.sh
 * --export`.
 *
 * @param side "before" undoes the reset
 * @throws UsageError
 */
export function readPlan(file: string, bytes: Uint8Array, group: string, side: "before" | "after"): Wanted {
  const { text } = decodeText(bytes);
  const changes = text.trimStart().startsWith("{") ? fromJson(file, text, group) : fromLines(text);
  if (changes.length === 0)
    throw new UsageError(`${file} has no offsets: specify the output of an earlier "kontiki groups reset"`);
  if (side === "before" && changes.some((one) => one.before === undefined))
    throw new UsageError(`${file} does not contain the offsets from before the reset; use --from-file to apply it`);
  return new Map(changes.map((one) => [partitionKey(one), one[side] ?? null]));
}

type Read = TopicPartition & { readonly before?: number | null; readonly after: number | null };

function fromJson(file: string, text: string, group: string): readonly Read[] {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new UsageError(`${file} is incomplete: it is not valid JSON`);
  }
  const { group: whose, partitions } = value as { readonly group?: unknown; readonly partitions?: unknown };
  if (whose !== group) throw new UsageError(`${file} is for group ${String(whose)}, not for ${group}`);
  if (!Array.isArray(partitions) || !partitions.every(isRead))
    throw new UsageError(`${file} is not the output of "kontiki groups reset --json"`);
  return partitions;
}

const isOffset = (value: unknown): boolean => value === null || (Number.isSafeInteger(value) && Number(value) >= 0);

function isRead(value: unknown): value is Read {
  if (typeof value !== "object" || value === null) return false;
  const { topic, partition, before, after } = value as { readonly [key: string]: unknown };
  return typeof topic === "string" && isOffset(partition) && partition !== null && isOffset(before) && isOffset(after);
}

/**
 * Parses rows of Kontiki's table (`orders 0 12 0`) or of Kafka's CSV export (`orders,0,12`, optionally preceded by the
 * group). Other lines are ignored.
 */
function fromLines(text: string): readonly Read[] {
  const offset = (cell = "-") => (cell === "-" ? null : Number(cell));
  return text.split(/\r?\n/).flatMap((line): Read[] => {
    const [, topic, partition, before, after] = /^(\S+) +(\d+) +(\d+|-) +(\d+|-)(?: |$)/.exec(line.trim()) ?? [];
    if (topic !== undefined)
      return [{ topic, partition: Number(partition), before: offset(before), after: offset(after) }];
    const [, name, index, exported] = /^(?:"?[^",]*"?,)?"?([^",\s]+)"?,(\d+),(\d+)$/.exec(line.trim()) ?? [];
    return name === undefined ? [] : [{ topic: name, partition: Number(index), after: Number(exported) }];
  });
}
