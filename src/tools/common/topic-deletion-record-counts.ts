/** Counts the records that deleting a topic destroys, for the confirmation prompt and the result message. */
import { counted, thousands } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/terminal-table.js";
import { listOffsetsAtLeaders } from "../../client/admin/list-offsets.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { currentLeaders } from "../../client/cluster/stale-metadata-checks.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";

/** Also printed by `--json`. */
export interface TopicLoss {
  readonly topic: string;
  readonly partitions: number;
  /**
   * The sum of log end offset minus log start offset. The actual count may be lower because of compaction and
   * transaction markers.
   */
  readonly records: number;
  /** The number of partitions whose leader did not respond. They are excluded from `records`. */
  readonly uncountedPartitions: number;
}

/** Returns counts in the order of `topics`, omitting topics that do not exist or that this user may not describe. */
export async function countRecords(cluster: ClusterClient, topics: readonly string[]): Promise<readonly TopicLoss[]> {
  if (topics.length === 0) return [];
  const partitions = await currentLeaders(cluster, topics);
  const starts = await listOffsetsAtLeaders(cluster, partitions, "earliest");
  // Avoid a second timeout on an unresponsive leader.
  const started = partitions.filter((one) => starts.has(partitionKey(one)));
  const ends = await listOffsetsAtLeaders(cluster, started, "latest");
  const byTopic = groupBy(partitions, ({ topic }) => topic);
  return topics.flatMap((topic) => {
    const keys = byTopic.get(topic)?.map(partitionKey);
    if (keys === undefined) return [];
    const counts = keys.map((key) => (ends.get(key) ?? NaN) - (starts.get(key) ?? NaN)).filter((one) => one >= 0);
    const records = counts.reduce((sum, one) => sum + one, 0);
    return [{ topic, partitions: keys.length, records, uncountedPartitions: keys.length - counts.length }];
  });
}

/** Formats a count such as `1,200 records`, and mentions partitions that could not be counted. */
export function lossText(losses: readonly Pick<TopicLoss, "records" | "uncountedPartitions">[]): string {
  const records = losses.reduce((sum, one) => sum + one.records, 0);
  const uncounted = losses.reduce((sum, one) => sum + one.uncountedPartitions, 0);
  const known = counted(records, "record");
  if (uncounted === 0) return known;
  const unknown = `an unknown number of records in ${counted(uncounted, "partition")} whose leader does not respond`;
  return records === 0 ? unknown : `${known}, and ${unknown}`;
}

export function lossTable(losses: readonly TopicLoss[]): string {
  const figure = ({ records, uncountedPartitions }: TopicLoss) =>
    uncountedPartitions === 0 ? thousands(records) : records === 0 ? "unknown" : `${thousands(records)} or more`;
  return table(
    ["TOPIC", "PARTITIONS", "RECORDS"],
    losses.map((one) => [one.topic, one.partitions, { figure: figure(one) }]),
  );
}
