/** Formats the summary that a restore prints when it finishes. */
import { counted, thousands } from "../../../platform/base/plurals.js";
import { table } from "../../../platform/base/terminal-table.js";
import { timeText } from "../../../platform/format/times.js";
import { lossTable, type TopicLoss } from "../../common/topic-deletion-record-counts.js";
import { someNames } from "../../../platform/format/lists.js";
import { sizeText } from "../../../platform/format/sizes.js";
import { partitionKey } from "../../../client/cluster/topic-partition.js";
import { type Chunk, sum } from "../manifest.js";
import { seconds } from "../format-backup-summary.js";
import { restoreAgain } from "./suggested-commands.js";
import type { LocatedRestoreOptions } from "./types.js";
import { chunksOf, chunksToRead } from "./committed-batches.js";
import type { GroupState } from "./group-offsets-and-settings.js";
import { deletedText } from "./conflicting-topics.js";
import type { Plan } from "./plan-restore.js";

export interface Restored {
  /** The number of records that this run appended, by topic. */
  readonly records: ReadonlyMap<string, number>;
  /** End offsets by `partitionKey`. With --standby, a partition may end earlier than in the backup. */
  readonly ends: ReadonlyMap<string, { readonly offset: number }>;
  readonly problems: readonly string[];
  readonly groups: readonly {
    readonly group: string;
    readonly offsets: number;
    readonly state: GroupState | undefined;
  }[];
}

export const stateText = ({ manifest: { header }, untilMs }: Plan): string =>
  `as of ${timeText(Math.min(header.pointMs, untilMs))} from backup ${header.id}`;

interface Circumstances {
  readonly notes: readonly string[];
  /** The topics that --replace deletes. */
  readonly deleted: readonly TopicLoss[];
  readonly options: LocatedRestoreOptions;
  readonly spentMs: number;
}

/** @param done null for a dry run */
export function restoreResult(
  plan: Plan,
  done: Restored | null,
  { deleted, options, spentMs, ...given }: Circumstances,
) {
  const notes = [...given.notes, ...(done === null ? [] : differenceNotes(plan, done, options))];
  const { id, pointMs } = plan.manifest.header;
  const atMs = Math.min(pointMs, plan.untilMs);
  const topics = plan.topics.map(({ name, stored, action, cuts }) => ({
    topic: name,
    from: stored.name,
    action,
    records: done?.records.get(name) ?? null,
    bytes: sum(cuts.flatMap(chunksOf), (one) => one.bytes),
    read: sizeOf(cuts.flatMap(chunksToRead)),
    partitions: cuts.map(({ log: { partition, start }, end, leftOut }) => ({
      partition,
      start,
      end: done?.ends.get(partitionKey({ topic: name, partition }))?.offset ?? end,
      leftOut: leftOut.records,
    })),
  }));
  const groups =
    done?.groups ?? plan.groups.map(({ group, offsets }) => ({ group, offsets: offsets.length, state: undefined }));
  const cluster = plan.cluster.map(({ part, added, kept, changed, removed }) => ({
    part,
    added,
    kept,
    ...(changed === undefined ? {} : { changed, removed }),
  }));
  const followed = (verb: string, names: readonly string[]) => names.map((name) => `${verb} ${name}`);
  const changes = plan.cluster.flatMap(({ changed = [], removed = [] }) => [
    ...followed(done === null ? "would change" : "changed", changed),
    ...followed(done === null ? "would remove" : "removed", removed),
  ]);
  const cuts = plan.topics.flatMap((topic) => topic.cuts);
  const [read, all] = [sizeOf(cuts.flatMap(chunksToRead)), sizeOf(cuts.flatMap(chunksOf))];
  const reading =
    read.files === all.files
      ? `${counted(read.files, "data file")}, ${sizeText(read.bytes)}`
      : `${thousands(read.files)} of ${counted(all.files, "data file")}, ${sizeText(read.bytes)} of ${sizeText(all.bytes)}: the cluster already has the rest`;
  const active = groups.filter(({ state }) => state === "active").map(({ group }) => group);
  const problems = [
    ...plan.problems,
    ...(done?.problems ?? []),
    ...(active.length === 0
      ? []
      : [`consumers have joined ${someNames(active)}: stop them, and run this command again`]),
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
    ...(changes.length === 0 ? [] : [changes.join("\n")]),
    ...(deleted.length === 0
      ? []
      : [
          `${done === null ? "would delete" : "deleted"} ${deletedText(deleted)}${deleted.length === 1 ? "" : `:\n${lossTable(deleted)}`}`,
        ]),
    [
      ...(done === null ? [`would read ${reading}`] : read.files < all.files ? [`read ${reading}`] : []),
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
      read,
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

const sizeOf = (chunks: readonly Chunk[]) => ({ files: chunks.length, bytes: sum(chunks, (one) => one.bytes) });

/** Describes intentional differences between the cluster and the backup. */
function differenceNotes(
  { topics, manifest }: Plan,
  { ends, groups }: Restored,
  options: LocatedRestoreOptions,
): readonly string[] {
  const waiting = topics.flatMap(({ name, cuts }) =>
    cuts.flatMap(({ log: { partition }, end }) => {
      const key = partitionKey({ topic: name, partition });
      const offset = ends.get(key)?.offset ?? end;
      return offset < end ? `${key} (at offset ${offset} of ${end})` : [];
    }),
  );
  const command = restoreAgain(options, { backup: manifest.header.id, standby: false, replace: false });
  const kept = groups.filter(({ state }) => state === "kept").map(({ group }) => group);
  return [
    ...(waiting.length === 0
      ? []
      : [
          `stopped before an open transaction: ${someNames(waiting)}; before clients use this cluster, run ${command} to add the committed records that follow`,
        ]),
    ...(kept.length === 0
      ? []
      : [`committed offsets that are ahead of the backup are only rewound with --standby: group ${someNames(kept)}`]),
  ];
}
