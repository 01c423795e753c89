/** What a copy shows while it runs, and at its end. */
import { counted, thousands } from "../../base/counted.js";
import { table } from "../../base/table.js";
import type { CommandResult } from "../output/result.js";
import { durationText, sizeText, someNames } from "../output/sizes.js";
import type { CopiedGroup } from "./groups.js";
import type { PartitionCopy } from "./partition.js";
import type { CopiedTopic } from "./topics.js";

const sum = <T>(ones: readonly T[], of: (one: T) => number) => ones.reduce((total, one) => total + of(one), 0);
const figure = (n: number) => ({ figure: thousands(n) });
const behindOf = (one: PartitionCopy) => Math.max(0, one.sourceEnd - one.end);

export function progressText(all: readonly PartitionCopy[], spentMs: number, follow: boolean): string {
  const known = all.filter((one) => one.from !== null);
  if (known.length < all.length) return `looking up offsets: ${known.length} of ${counted(all.length, "partition")}`;
  const bytes = sum(all, (one) => one.bytes);
  const records = sum(all, (one) => one.records);
  const copied = `${counted(records, "record")}, ${sizeText(bytes)}, ${sizeText(Math.round((1_000 * bytes) / spentMs))}/s`;
  if (follow) return `${copied}; ${counted(sum(all, behindOf), "offset")} behind`;
  const done = sum(all, (one) => one.end - (one.from ?? 0));
  const left = sum(all, (one) => Math.max(0, one.goal - one.end));
  if (done === 0) return copied;
  return `${Math.floor((100 * done) / (done + left))} %: ${copied}; ${durationText((spentMs * left) / done)} left`;
}

export interface Outcome {
  readonly topics: readonly CopiedTopic[];
  readonly partitions: readonly PartitionCopy[];
  readonly groups: readonly CopiedGroup[];
  readonly spentMs: number;
}

/** @param mustBeComplete otherwise the exit code is 1 */
export function resultOf(outcome: Outcome, mustBeComplete: boolean): CommandResult {
  const { groups, spentMs } = outcome;
  const topics = outcome.topics.map((topic) => {
    const own = outcome.partitions.filter((one) => one.of === topic);
    return {
      topic: topic.name,
      created: topic.isCreated,
      records: sum(own, (one) => one.records),
      bytes: sum(own, (one) => one.bytes),
      behind: sum(own, behindOf),
      missing: sum(own, (one) => one.missing),
      partitions: own.map(({ partition, from, end, sourceEnd }) => ({ partition, from, end, sourceEnd })),
    };
  });
  const open = leftToDo(outcome);
  const missing = sum(topics, (one) => one.missing);
  const records = sum(topics, (one) => one.records);
  const topicRows = topics.map((one) => [
    one.topic,
    one.partitions.length,
    figure(one.records),
    { figure: sizeText(one.bytes) },
    figure(one.behind),
  ]);
  const groupRows = groups.map(({ group, offsets, state }) => [group, offsets.length, state]);
  const verdict =
    open.length > 0
      ? `not complete yet, run it again:\n${open.map((line) => `  ${line}`).join("\n")}`
      : `the target has all that the source has${missing === 0 ? "" : `; ${counted(missing, "offset")} skipped`}`;
  const parts = [
    table(["TOPIC", "PARTITIONS", "RECORDS", "SIZE", "BEHIND"], topicRows),
    ...(groups.length === 0 ? [] : [table(["GROUP", "OFFSETS", "STATE"], groupRows)]),
    `copied ${counted(records, "record")} in ${(spentMs / 1_000).toFixed(1)} s; ${verdict}`,
  ];
  return {
    text: parts.join("\n\n"),
    data: { complete: open.length === 0, records, durationMs: Math.round(spentMs), topics, groups },
    exitCode: mustBeComplete && open.length > 0 ? 1 : 0,
  };
}

function leftToDo({ partitions, groups }: Outcome): readonly string[] {
  const keys = (holds: (one: PartitionCopy) => boolean) => partitions.filter(holds).map(({ key }) => key);
  const named = (state: CopiedGroup["state"]) => groups.filter((one) => one.state === state).map((one) => one.group);
  const lines = [
    ["the source has more records in", keys((one) => one.end < one.sourceStable)],
    ["an open transaction holds back records in", keys((one) => one.sourceStable < one.sourceEnd)],
    [
      "the target's retention has deleted records that the source has, or is about to; raise it and copy into a new topic, or accept that with --skip-missing:",
      keys((one) => one.isShortened),
    ],
    ["consumers still read from the source in", named("active")],
    ["the source has later offsets for", named("behind")],
  ] as const;
  return lines.filter(([, names]) => names.length > 0).map(([what, names]) => `${what} ${someNames(names)}`);
}
