/** Formats a copy's progress line and final summary. */
import { counted, thousands } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/terminal-table.js";
import type { DiskSpaceResult } from "../disks/copy-restore-space-check.js";
import type { CommandResult } from "../common/command-result.js";
import { durationText } from "../../platform/format/durations.js";
import { someNames } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { grantAdvice } from "../../client/cluster/error-responses.js";
import type { Permission } from "../../client/cluster/request-failure-causes.js";
import type { StaleKeys } from "./compare-compacted-keys.js";
import { type CopiedGroup, isSetBack, type OffsetChange } from "./copy-group-offsets.js";
import type { PartitionCopy } from "./partition-copy.js";
import type { Needs } from "./size-estimate.js";
import { type TransactionalIds, transactionalIdsText } from "./source-transactional-ids.js";
import type { CopiedTopic, TopicPlan } from "./prepare-target-topics.js";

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
  if (all.some((one) => one.waitsFor > 0))
    return `${Math.floor((100 * done) / (done + left))} %: ${copied}; waiting for disk space`;
  return `${Math.floor((100 * done) / (done + left))} %: ${copied}; ${durationText((spentMs * left) / done)} left`;
}

/** Summarizes the copied records if copying the group offsets fails, in which case there is no report. */
export function arrivedText(all: readonly PartitionCopy[]): string {
  const behind = sum(all, behindOf);
  const records = thousands(sum(all, (one) => one.records));
  const rest = behind === 0 ? "" : `, except for ${counted(behind, "offset")} at the end of the source's logs`;
  return `the records were copied (${records} in this run)${rest}; run the command again to copy the group offsets`;
}

export interface Outcome {
  readonly topics: readonly CopiedTopic[];
  readonly partitions: readonly PartitionCopy[];
  readonly groups: readonly CopiedGroup[];
  readonly rewind: readonly OffsetChange[];
  readonly hiddenGroups: readonly string[];
  /** The permission that the user lacks to list all of the source's groups, or null. */
  readonly groupListingRight: Permission | null;
  readonly staleKeys: readonly StaleKeys[];
  readonly transactionalIds: TransactionalIds;
  /** Features in the copied `_schemas` topic that Kontiki's registry does not support. */
  readonly unservedSchemas?: readonly string[];
  /** Source topics that match --all-topics or a pattern, but have not been copied. */
  readonly newTopics: readonly string[];
  /** Topics that have more partitions in the source. */
  readonly outgrown: readonly string[];
  /** Copied topics whose records are being deleted because their disk is almost full. */
  readonly pressed: readonly string[];
  /** Why the source's end offsets may be outdated. */
  readonly unverifiedLeaders?: string | null;
  readonly skipMissing: boolean;
  readonly spentMs: number;
}

/** @param mustBeComplete whether an incomplete copy exits with code 1 */
export function resultOf(outcome: Outcome, mustBeComplete: boolean): CommandResult {
  const { groups, rewind, hiddenGroups, newTopics, skipMissing, spentMs, unservedSchemas = [] } = outcome;
  const topics = outcome.topics.map((topic) => {
    const own = outcome.partitions.filter((one) => one.of === topic);
    return {
      topic: topic.name,
      created: topic.isCreated,
      records: sum(own, (one) => one.records),
      bytes: sum(own, (one) => one.bytes),
      behind: sum(own, behindOf),
      missing: sum(own, (one) => one.missing + (skipMissing ? Math.max(0, one.start - one.sourceStart) : 0)),
      partitions: own.map(({ partition, from, start, end, sourceStart, sourceEnd }) => ({
        partition,
        from,
        start,
        end,
        sourceStart,
        sourceEnd,
      })),
    };
  });
  const open = [...leftToDo(outcome), ...(outcome.unverifiedLeaders == null ? [] : [outcome.unverifiedLeaders])];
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
  const expired = outcome.partitions.filter(({ loss }) => loss === "expired").map(({ key }) => key);
  const exceptions = [
    ...(missing === 0 ? [] : [`${counted(missing, "offset")} skipped`]),
    ...(expired.length === 0
      ? []
      : [`records beyond the source's retention have already been deleted from ${someNames(expired)}`]),
    ...(unservedSchemas.length === 0 ? [] : ["Kontiki's registry cannot serve all of the schemas"]),
  ];
  const result =
    open.length > 0
      ? `not complete yet, run the command again:\n${open.map((line) => `  ${line}`).join("\n")}`
      : ["the target has all that the source has", ...exceptions].join("; ");
  const parts = [
    table(["TOPIC", "PARTITIONS", "RECORDS", "SIZE", "BEHIND"], topicRows),
    ...(groups.length === 0 ? [] : [table(["GROUP", "OFFSETS", "STATE"], groupRows)]),
    ...rewindText(rewind, "rewound"),
    ...transactionalIdsText(outcome.transactionalIds),
    `copied ${counted(records, "record")} in ${(spentMs / 1_000).toFixed(1)} s; ${result}`,
  ];
  return {
    text: parts.join("\n\n"),
    data: {
      complete: open.length === 0,
      records,
      durationMs: Math.round(spentMs),
      topics,
      groups,
      rewind,
      hiddenGroups,
      newTopics,
      open,
      expired,
      unservedSchemas,
      transactionalIds: outcome.transactionalIds,
    },
    exitCode: mustBeComplete && open.length > 0 ? 1 : 0,
  };
}

function rewindText(changes: readonly OffsetChange[], verb: string): readonly string[] {
  if (changes.length === 0) return [];
  const cell = (offset: number | null) => ({ figure: String(offset ?? "-") });
  const rows = changes.map((one) => [one.group, one.topic, one.partition, cell(one.old), cell(one.new)]);
  const count = counted(changes.filter(isSetBack).length, "offset");
  return [`${table(["GROUP", "TOPIC", "PARTITION", "OLD", "NEW"], rows)}\n${count} ${verb}`];
}

function leftToDo(outcome: Outcome): readonly string[] {
  const { topics, partitions, groups, newTopics, outgrown, pressed, skipMissing } = outcome;
  const keys = (holds: (one: PartitionCopy) => boolean) => partitions.filter(holds).map(({ key }) => key);
  const named = (state: CopiedGroup["state"]) => groups.filter((one) => one.state === state).map((one) => one.group);
  const losses = [
    [
      "retention in the target has deleted, or is about to delete, records that the source still has; raise the retention or free disk space and then copy into a new topic, or accept the loss with --skip-missing:",
      keys(({ loss }) => loss === "deleted" || loss === "expiring"),
    ],
    [
      "the target is deleting records because a disk is almost full; free disk space, or accept the loss with --skip-missing:",
      pressed,
    ],
    [
      "these topics are compacted in the target but not in the source; copy into a new topic, or accept the loss with --skip-missing:",
      topics.filter((one) => one.isCompactedOnlyThere).map(({ name }) => name),
    ],
  ] as const;
  const lines = [
    ["the source has more records in", keys((one) => one.end < one.sourceStable)],
    ["an open transaction holds back records in", keys((one) => one.sourceStable < one.sourceEnd)],
    ["the source has new topics:", newTopics],
    ["the source has more partitions in", outgrown],
    ...(skipMissing ? [] : losses),
    [
      "the target has keys that the source has deleted, because their tombstones expired before they were copied; delete these topics in the target, and copy them again:",
      outcome.staleKeys.map(({ key, count }) => `${key} (${counted(count, "key")})`),
    ],
    [
      "this user may not describe these groups in the source; allow it, or select the groups with --group or --no-groups:",
      outcome.hiddenGroups,
    ],
    ["consumers still read from the source in", named("active")],
    ["the source has later offsets for", named("behind")],
    [
      "these groups would skip records, because their offsets are ahead in the target; rewind them with --group and --rewind, or select only the other groups with --group:",
      named("ahead"),
    ],
  ] as const;
  const right = outcome.groupListingRight;
  return [
    ...lines.filter(([, names]) => names.length > 0).map(([what, names]) => `${what} ${someNames(names)}`),
    ...(right === null
      ? []
      : [`this user may not list all of the source's groups${grantAdvice(right)}, or use --group or --no-groups`]),
  ];
}

/** Formats the output of --dry-run. */
export function planResult(
  plans: readonly TopicPlan[],
  { incoming, behind }: Needs,
  diskSpace: DiskSpaceResult,
  rewind: readonly OffsetChange[],
  transactionalIds: TransactionalIds,
): CommandResult {
  const byTopic = groupBy(incoming ?? [], ({ topic }) => topic);
  const topics = plans.map(({ name, partitions, settings }) => ({
    topic: name,
    partitions,
    exists: settings === null,
    behind: behind.get(name) ?? null,
    bytes: incoming && sum(byTopic.get(name) ?? [], (one) => one.bytes),
  }));
  const rows = topics.map((one) => [
    one.topic,
    one.partitions,
    one.exists ? "exists" : "new",
    one.behind === null ? { figure: "?" } : figure(one.behind),
    { figure: one.bytes === null ? "?" : sizeText(one.bytes) },
  ]);
  const result = {
    enough: "the target has enough disk space",
    unknown: "the target's free disk space is unknown",
    short: "the copy would fail the disk space check",
  }[diskSpace.is];
  const why = diskSpace.is === "enough" ? null : diskSpace.text;
  return {
    text: [
      table(["TOPIC", "PARTITIONS", "TARGET", "BEHIND", "SIZE"], rows),
      ...rewindText(rewind, "would be rewound"),
      ...transactionalIdsText(transactionalIds),
      `nothing was changed; ${result}`,
    ].join("\n\n"),
    data: { dryRun: true, topics, rewind, room: diskSpace.is, why, transactionalIds },
    exitCode: diskSpace.is === "short" ? 1 : 0,
  };
}
