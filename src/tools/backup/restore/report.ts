/** What a restore says at its end. */
import { counted, thousands } from "../../../platform/base/counted.js";
import { table } from "../../../platform/base/table.js";
import { timeText } from "../../../platform/format/times.js";
import { lossTable, type TopicLoss } from "../../common/loss.js";
import { someNames } from "../../../platform/format/lists.js";
import { sizeText } from "../../../platform/format/sizes.js";
import { sum } from "../manifest.js";
import { seconds } from "../report.js";
import { chunksOf } from "./committed.js";
import type { GroupState } from "./groups.js";
import { deletedText } from "./in-the-way.js";
import type { Plan } from "./plan.js";

export interface Restored {
  /** That this run has appended, by topic. */
  readonly records: ReadonlyMap<string, number>;
  readonly problems: readonly string[];
  readonly groups: readonly {
    readonly group: string;
    readonly offsets: number;
    readonly state: GroupState | undefined;
  }[];
}

export const stateText = ({ manifest: { header }, untilMs }: Plan): string =>
  `as of ${timeText(Math.min(header.pointMs, untilMs))} from backup ${header.id}`;

/** @param done null: a dry run. @param deleted by --replace */
export function restoreResult(
  plan: Plan,
  done: Restored | null,
  {
    notes,
    deleted,
    spentMs,
  }: { readonly notes: readonly string[]; readonly deleted: readonly TopicLoss[]; readonly spentMs: number },
) {
  const { id, pointMs } = plan.manifest.header;
  const atMs = Math.min(pointMs, plan.untilMs);
  const topics = plan.topics.map(({ name, stored, action, cuts }) => ({
    topic: name,
    from: stored.name,
    action,
    records: done?.records.get(name) ?? null,
    bytes: sum(cuts.flatMap(chunksOf), (one) => one.bytes),
    partitions: cuts.map(({ log: { partition, start }, end, leftOut }) => ({
      partition,
      start,
      end,
      leftOut: leftOut.records,
    })),
  }));
  const groups =
    done?.groups ?? plan.groups.map(({ group, offsets }) => ({ group, offsets: offsets.length, state: undefined }));
  const cluster = plan.cluster.map(({ part, added, kept }) => ({ part, added, kept }));
  const active = groups.filter(({ state }) => state === "active").map(({ group }) => group);
  const problems = [
    ...(done?.problems ?? []),
    ...(active.length === 0 ? [] : [`consumers have joined ${someNames(active)}: stop them, and run this again`]),
  ];
  const records = sum(topics, (one) => one.records ?? 0);
  const state = stateText(plan);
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
    ...(deleted.length === 0
      ? []
      : [
          `${done === null ? "would delete" : "deleted"} ${deletedText(deleted)}${deleted.length === 1 ? "" : `:\n${lossTable(deleted)}`}`,
        ]),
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
      deleted,
      groups,
      cluster,
      notes,
      problems,
    },
    exitCode: problems.length === 0 ? 0 : 1,
  };
}
