/** What `--delete-topics` destroys, and whether that looks intended. */
import type { ClusterFile } from "../cluster-file/cluster-file.js";
import { type Change, mayBeMisspelled } from "../cluster-file/plan.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { countRecords, lossText, type TopicLoss } from "../common/loss.js";

/** `deleted` has every topic that the changes delete, also one that could not be counted. */
export async function withRecordCounts(cluster: ClusterClient, planned: readonly Change[]) {
  const names = planned.filter(({ kind }) => kind === "delete-topic").map(({ name }) => name);
  const counts = new Map((await countRecords(cluster, names)).map((one) => [one.topic, one]));
  const deleted: TopicLoss[] = [];
  const changes = planned.map((change): Change => {
    if (change.kind !== "delete-topic") return change;
    const { name: topic, partitions } = change;
    const { records = 0, uncountedPartitions = partitions } = counts.get(topic) ?? {};
    deleted.push({ topic, partitions, records, uncountedPartitions });
    return { ...change, records, uncountedPartitions };
  });
  return { changes, deleted };
}

const isEmpty = ({ records, uncountedPartitions }: TopicLoss): boolean => records + uncountedPartitions === 0;

/** A misspelled topic may exist already, by an earlier run or a client's first use. What gives it away then is that it is empty, and the other is not. */
export async function misspellings(
  cluster: ClusterClient,
  file: ClusterFile,
  deleted: readonly TopicLoss[],
): Promise<readonly string[]> {
  const suspects = deleted
    .filter((loss) => !isEmpty(loss))
    .map((loss) => ({ loss, similar: file.topics.filter(({ name }) => mayBeMisspelled(name, loss.topic)) }));
  const names = new Set(suspects.flatMap(({ similar }) => similar.map(({ name }) => name)));
  const counts = await countRecords(cluster, [...names]);
  const inUse = new Set(counts.filter(({ records }) => records > 0).map(({ topic }) => topic));
  return suspects.flatMap(({ loss, similar }) => {
    const typed = similar.find(({ name }) => !inUse.has(name));
    if (typed === undefined) return [];
    return `topic ${loss.topic} is deleted with ${lossText([loss])}, and ${typed.name} has none; did you mean ${loss.topic}?`;
  });
}
