/** Reads the brokers and partitions with their sizes, as input for planning reassignments. */
import { describeLogDirs, type LogDir, partitionSizes } from "../../client/admin/log-dirs.js";
import { listPartitionReassignments, type Reassignment } from "../../client/admin/reassignments.js";
import { hasFailed, type Result } from "../../client/admin/results.js";
import { describeTopics } from "../../client/admin/topics.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import type { KafkaClient } from "../../client/cluster/single-broker-client.js";
import { errorOf, rejectionOf } from "../../client/cluster/error-responses.js";
import { byPartition, partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { isRetriable, remedyFor } from "../../client/connection/retriable.js";
import type { CandidateBroker, Disk, PlacedPartition } from "./cluster-model.js";

export interface BrokerState extends CandidateBroker {
  readonly isUp: boolean;
  /** A cordoned broker receives no new partitions. */
  readonly isCordoned: boolean;
  /** Whether it is down, does not respond, or has an offline log directory. */
  readonly isDegraded?: boolean;
}

export interface PartitionState extends PlacedPartition {
  readonly leader: number;
  readonly isUnderReplicated?: boolean;
  /** Brokers that a reassignment adds and removes; both empty if none is under way. */
  readonly adding: readonly number[];
  readonly removing: readonly number[];
}

export interface ClusterState {
  readonly brokers: readonly BrokerState[];
  readonly partitions: readonly PartitionState[];
}

/** Filters out moves of partitions that have no leader or are already being reassigned. */
export function possibleMoves<M extends TopicPartition>(
  moves: readonly M[],
  { partitions }: Pick<ClusterState, "partitions">,
): readonly M[] {
  const idle = partitions.filter(
    ({ leader, adding, removing }) => leader >= 0 && adding.length + removing.length === 0,
  );
  const keys = new Set(idle.map(partitionKey));
  return moves.filter((move) => keys.has(partitionKey(move)));
}

/**
 * Retries a request while the controller returns retriable errors.
 * @param resultsOf extracts all results from a response
 */
export function untilDecided<T>(
  cluster: ClusterClient,
  request: (client: KafkaClient) => Promise<T>,
  resultsOf: (response: T) => readonly Result[],
): Promise<T> {
  return cluster.anyBroker(async (client) => {
    const response = await request(client);
    // Partition-level errors, which would normally cause a leader lookup, are not retried.
    const passing = resultsOf(response).find(({ error }) => isRetriable(error) && remedyFor(error) !== "find-leader");
    if (passing !== undefined) throw errorOf("the controller does not respond", { error: passing.error });
    return response;
  });
}

export async function clusterState(cluster: ClusterClient): Promise<ClusterState> {
  const { brokers: listed } = (await cluster.describe()).cluster;
  const topics = await cluster.anyBroker((client) => describeTopics(client, null));
  const reassignments = new Map((await movingPartitions(cluster)).map((move) => [partitionKey(move), move]));
  const bytes = new Map<string, number>();
  const brokers = await Promise.all(
    listed.map(async ({ brokerId: id, rack, isFenced }): Promise<BrokerState> => {
      const described = isFenced ? null : await cluster.tryBroker(id, describeLogDirs);
      const directories = described?.dirs.filter(({ error }) => error === "NONE") ?? [];
      for (const [key, size] of partitionSizes(directories)) bytes.set(key, Math.max(size, bytes.get(key) ?? 0));
      const isKnown = directories.length > 0 && directories.every((dir) => dir.totalBytes > 0);
      const totalBytes = directories.reduce((sum, dir) => sum + dir.totalBytes, 0);
      const freeBytes = directories.reduce((sum, dir) => sum + dir.freeBytes, 0);
      return {
        id,
        rack,
        disk: isKnown ? { totalBytes, usedBytes: totalBytes - freeBytes } : null,
        logDirs: directories.filter((dir) => !dir.isCordoned).map(diskOf),
        isDegraded: directories.length !== described?.dirs.length,
        isUp: !isFenced,
        isCordoned: directories.length > 0 && directories.every((dir) => dir.isCordoned),
      };
    }),
  );
  const partitions = topics
    .flatMap((topic) => topic.partitions)
    .map(({ topic, partition, leader, replicas, isr }): PartitionState => {
      const key = partitionKey({ topic, partition });
      const { adding = [], removing = [] } = reassignments.get(key) ?? {};
      const staying = replicas.filter((id) => !removing.includes(id));
      const health = { leader, isUnderReplicated: isr.length < replicas.length };
      return { topic, partition, ...health, adding, removing, replicas: staying, bytes: bytes.get(key) ?? 0 };
    });
  return { brokers: brokers.sort((a, b) => a.id - b.id), partitions: partitions.sort(byPartition) };
}

export function diskOf(dir: LogDir): Disk {
  const { path, totalBytes, freeBytes, reserveBytes } = dir;
  return { path, totalBytes, usedBytes: totalBytes - freeBytes, reserveBytes, sizes: partitionSizes([dir]) };
}

/** Reassignments that are under way. */
export async function movingPartitions(cluster: ClusterClient): Promise<readonly Reassignment[]> {
  const listed = await untilDecided(cluster, listPartitionReassignments, (result) => [result]);
  if (hasFailed(listed)) throw rejectionOf("cannot list the moves in progress", { error: listed.error });
  return listed.reassignments;
}

/** Returns a broker's online log directories, or an empty list if it does not respond. */
export async function logDirectories(cluster: ClusterClient, id: number): Promise<readonly LogDir[]> {
  return (await cluster.tryBroker(id, describeLogDirs))?.dirs.filter(({ error }) => error === "NONE") ?? [];
}
