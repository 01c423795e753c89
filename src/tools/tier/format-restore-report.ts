/** Formats the result of `kontiki tier restore`. */
import { counted } from "../../platform/base/plurals.js";
import { table } from "../../platform/base/terminal-table.js";
import { named } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { timeText } from "../../platform/format/times.js";
import type { StoredPartition, TierReports } from "../../client/admin/tier-restore.js";

/** Plain data: `--json` prints it. */
export interface RestoredTopic {
  topic: string;
  readonly prefix: string;
  /** What was done, or what a dry run would do. */
  action: "none" | "create" | "repair";
  created?: TierReports["create"];
  partitions: readonly StoredPartition[];
  readonly errors: string[];
  /** The omitted segments, which fail the command although the rest is restored. */
  readonly warnings: string[];
}

const NOT_RESTORED: readonly string[] = [
  "The bucket does not have:",
  "  - records from each END onward. Unless a broker still has them, new records reuse their offsets",
  "  - the rest of transactions that continued after an END, or in another topic",
  '  - groups and their offsets, users, ACLs, quotas, schemas and untiered topics: see "kontiki restore --help"',
];

const INHERITED =
  "A created topic reads the stored objects where they are, and writes only under this cluster's prefix. If their cluster runs 0.7.0 or later, it keeps them until this cluster no longer needs them, or has been stopped for a week. After a rehearsal, delete the restored topics.";

/** Does not prevent the restore, because a cluster that stops during an upload leaves the same objects. */
export const unlistedWarning = (prefix: string, { partition, unlistedEnd = 0 }: StoredPartition): string =>
  `${prefix}/${partition}/ has segments up to offset ${unlistedEnd - 1} that no usable manifest lists, so a restore omits them. If the newest manifest is lost, put it back, and restore again before producers start. If their upload was interrupted, continue without them, and add --discard to "kontiki tier claim"`;

export function repairObstacles({ topic, partitions }: RestoredTopic): readonly string[] {
  const diverged = partitions.flatMap(({ state, partition }) => (state === "diverged" ? partition : []));
  const obstacles: string[] = [];
  if (diverged.length > 0)
    obstacles.push(
      `cannot repair ${named("partition", diverged)}: this cluster has acknowledged other records at offsets that the bucket has. To read the bucket's records, restore the topic into a new cluster. To discard them, run "kontiki tier claim --discard"`,
    );
  if (partitions.some(({ state }) => state === "absent"))
    obstacles.push(
      `the bucket has more partitions than the topic: run "kontiki topics alter ${topic} --partitions ${partitions.length}", and repeat the command`,
    );
  return obstacles;
}

function topicText(report: RestoredTopic, dryRun: boolean): string {
  const { topic, prefix, action, created, partitions, errors, warnings } = report;
  const done = `${dryRun ? "would be " : ""}${action === "create" ? "created" : "repaired"} from ${prefix}`;
  const rows = partitions.map(({ partition, state, start, end, bytes, described }) => [
    ...[partition, state, start, end, sizeText(bytes)],
    described === null ? "-" : timeText(described.writtenMs),
  ]);
  const isCurrent = partitions.every(({ state }) => state === "current");
  const settings = Object.entries(created?.settings ?? {}).map((setting) => setting.join("="));
  return [
    `${topic}: ${action !== "none" ? done : errors.length === 0 ? "nothing to restore" : "not restored"}`,
    ...(created === undefined ? [] : [`${counted(created.replicas, "replica")}, ${settings.join(", ")}`]),
    ...(isCurrent ? [] : [table(["PARTITION", "WAS", "START", "END", "SIZE", "WRITTEN"], rows)]),
    ...partitions.flatMap(({ partition, problems, partialTransactions: count }) =>
      [...problems, ...(count === 0 ? [] : [`${counted(count, "transaction")} continued after END`])].map(
        (line) => `partition ${partition}: ${line}`,
      ),
    ),
    ...[...warnings, ...errors].map((error) => `error: ${error}`),
  ].join("\n");
}

export function restoreText(topics: readonly RestoredTopic[], dryRun: boolean): string {
  const changes = topics.some(({ action }) => action !== "none");
  return [
    ...topics.map((topic) => topicText(topic, dryRun)),
    ...(changes ? [NOT_RESTORED.join("\n")] : []),
    ...(topics.some(({ action }) => action === "create") ? [INHERITED] : []),
    changes && !dryRun
      ? 'Restart the producers. Once no other cluster will use these objects again, run "kontiki tier claim" to resume their deletion.'
      : "nothing was changed",
  ].join("\n\n");
}
