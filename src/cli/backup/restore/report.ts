/** What a restore says at its end. */
import { counted, thousands } from "../../../base/counted.js";
import { table } from "../../../base/table.js";
import { timeText } from "../../options.js";
import { sizeText, someNames } from "../../output/sizes.js";
import { sum } from "../manifest.js";
import { seconds } from "../report.js";
import { chunksOf } from "./committed.js";
import type { GroupState } from "./groups.js";
import type { Plan } from "./plan.js";

export interface Restored {
  /** That this run has appended, by topic. */
  readonly records: ReadonlyMap<string, number>;
  /** Partitions whose first records were deleted meanwhile. */
  readonly shortened: readonly string[];
  /** Of settings of groups. */
  readonly refusals: readonly string[];
  readonly groups: readonly {
    readonly group: string;
    readonly offsets: number;
    readonly state: GroupState | undefined;
  }[];
}

/** @param done null: a dry run */
export function restoreResult(plan: Plan, done: Restored | null, notes: readonly string[], spentMs: number) {
  const { id, pointMs } = plan.manifest.header;
  const atMs = Math.min(pointMs, plan.untilMs);
  const topics = plan.topics.map(({ name, stored, action, cuts }) => ({
    topic: name,
    from: stored.name,
    action,
    records: done?.records.get(name) ?? null,
    bytes: sum(cuts.flatMap(chunksOf), (one) => one.bytes),
    partitions: cuts.map(({ log: { partition, start }, end }) => ({ partition, start, end })),
  }));
  const groups =
    done?.groups ?? plan.groups.map(({ group, offsets }) => ({ group, offsets: offsets.length, state: undefined }));
  const cluster = plan.cluster.map(({ part, added, kept }) => ({ part, added, kept }));
  const active = groups.filter(({ state }) => state === "active").map(({ group }) => group);
  const problems = [
    ...(done?.refusals ?? []),
    ...(active.length === 0 ? [] : [`consumers have joined ${someNames(active)}: stop them, and run this again`]),
    ...(done === null || done.shortened.length === 0
      ? []
      : [`restored records of ${someNames(done.shortened)} were deleted meanwhile`]),
  ];
  const records = sum(topics, (one) => one.records ?? 0);
  const state = `as of ${timeText(atMs)} from backup ${id}`;
  const tableOf = (head: readonly string[], rows: Parameters<typeof table>[1]) =>
    rows.length === 0 ? [] : [table(head, rows)];
  const parts = [
    ...tableOf(
      ["TOPIC", "ACTION", "PARTITIONS", "RECORDS", "SIZE"],
      topics.map((one) => [
        one.topic,
        one.action,
        one.partitions.length,
        { figure: one.records === null ? "-" : thousands(one.records) },
        { figure: sizeText(one.bytes) },
      ]),
    ),
    ...tableOf(
      ["GROUP", "OFFSETS", "STATE"],
      groups.map((one) => [one.group, one.offsets, one.state ?? "-"]),
    ),
    ...tableOf(
      ["CLUSTER", "ADDED", "THERE ALREADY"],
      cluster.map(({ part, added, kept }) => [part, added, kept]),
    ),
    [
      done === null
        ? `would restore this ${state}; nothing was changed`
        : `restored ${counted(records, "record")} ${state}, in ${seconds(spentMs)}`,
      ...notes.map((one) => `note: ${one}`),
      ...problems.map((one) => `not complete: ${one}`),
    ].join("\n"),
  ];
  const complete = done !== null && problems.length === 0;
  return {
    text: parts.join("\n\n"),
    data: {
      complete,
      backup: id,
      atMs,
      records,
      durationMs: Math.round(spentMs),
      topics,
      groups,
      cluster,
      notes,
      problems,
    },
    exitCode: problems.length === 0 ? 0 : 1,
  };
}
