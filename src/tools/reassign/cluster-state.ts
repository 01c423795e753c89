/** Reads the brokers and partitions with their sizes, as input for planning reassignments. */
import {
  describeLogDirs,
  diskOnlyBytes,
  type LogDir,
  partitionSizes,
  retainedBytes,
  uploadedBytesOf,
} from "../../client/admin/log-dirs.js";
import { listPartitionReassignments, type Reassignment } from "../../client/admin/reassignments.js";
import { hasFailed, type Result } from "../../client/admin/results.js";
import { describeTopics } from "../../client/admin/topics.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { errorOf, rejectionOf } from "../../client/cluster/error-responses.js";
import { byPartition, partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { isRetriable, remedyFor } from "../../client/connection/retriable.js";
import {
  type CandidateBroker,
  type Disk,
  isAlike,
  MAX_DISK_USAGE,
  type Move,
  type PlacedPartition,
} from "./cluster-model.js";
import { sumOf } from "./even-out.js";

export interface BrokerState extends CandidateBroker {
  readonly host?: string;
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

export const isSameSet = (a: readonly number[], b: readonly number[] = []): boolean =>
  a.length === b.length && a.every((id) => b.includes(id));

/** Filters out planned moves whose partition has changed since, or whose targets no longer accept replicas. */
export function currentMoves(moves: readonly Move[], { brokers, partitions }: ClusterState): readonly Move[] {
  const byKey = new Map(partitions.map((one) => [partitionKey(one), one]));
  const open = new Map(brokers.filter(({ isUp, isCordoned }) => isUp && !isCordoned).map((one) => [one.id, one]));
  return moves.filter((move) => {
    const now = byKey.get(partitionKey(move));
    if (move.targets === undefined) return true;
    return (
      now !== undefined &&
      now.topicId === (move.topicId ?? now.topicId) &&
      isSameSet(beforeOf(now), move.before) &&
      isSameSet(now.adding, move.adding) &&
      isSameSet(now.removing, move.removing) &&
      move.replicas.every((id) => now.replicas.includes(id) || open.has(id)) &&
      move.targets.every(({ broker, path }) => open.get(broker)?.logDirs?.some((dir) => dir.path === path))
    );
  });
}

/** The replicas of a partition before the move in progress, if there is one. */
export function beforeOf(one: Pick<PartitionState, "replicas" | "adding" | "removing">): readonly number[] {
  return [...one.replicas.filter((id) => !one.adding.includes(id)), ...one.removing];
}

/**
 * The brokers on this broker's file system, including itself. The protocol does not identify file systems, so these are
 * the brokers on its host whose disks are alike, if the used space can contain all their replicas.
 */
export function sharingDisk({ id, host, disk }: BrokerState, brokers: readonly BrokerState[]): readonly number[] {
  if (disk === null) return [id];
  const alike = brokers.filter((one) => one.host === host && one.disk !== null && isAlike(one.disk, disk));
  const dirs = alike.flatMap(({ logDirs = [] }) => logDirs);
  const bytes = sumOf(dirs, ({ sizes }) => sumOf([...(sizes?.values() ?? [])], Number));
  return bytes > 0 && bytes <= disk.usedBytes ? alike.map((one) => one.id) : [id];
}

/**
 * Retries a request while the controller returns retriable errors.
 * @param what begins the error message. The controller may have responded, with the reason why it has to wait.
 * @param resultsOf extracts all results from a response
 */
export function untilDecided<T>(
  cluster: ClusterClient,
  what: string,
  request: (client: KafkaClient) => Promise<T>,
  resultsOf: (response: T) => readonly Result[],
): Promise<T> {
  return cluster.anyBroker(async (client) => {
    const response = await request(client);
    // Partition-level errors, which would normally cause a leader lookup, are not retried.
    const passing = resultsOf(response).find(({ error }) => isRetriable(error) && remedyFor(error) !== "find-leader");
    if (passing !== undefined) throw errorOf(what, passing);
    return response;
  });
}

export async function clusterState(cluster: ClusterClient, maxUsage = MAX_DISK_USAGE): Promise<ClusterState> {
  const { brokers: listed } = (await cluster.describe()).cluster;
  const topics = await cluster.anyBroker((client) => describeTopics(client, null));
  const reassignments = new Map((await movingPartitions(cluster)).map((move) => [partitionKey(move), move]));
  const bytes = new Map<string, number>();
  const tiered = new Map<string, { readonly tieredBytes: number }>();
  const brokers = await Promise.all(
    listed.map(async ({ brokerId: id, host, rack, isFenced }): Promise<BrokerState> => {
      const described = isFenced ? null : await cluster.tryBroker(id, describeLogDirs);
      const directories = described?.dirs.filter(({ error }) => error === "NONE") ?? [];
      for (const [key, size] of partitionSizes(directories, diskOnlyBytes))
        bytes.set(key, Math.max(size, bytes.get(key) ?? 0));
      for (const log of directories.flatMap(({ replicas }) => replicas))
        if (log.remoteBytes !== undefined) tiered.set(partitionKey(log), { tieredBytes: retainedBytes(log) });
      const isKnown = directories.length > 0 && directories.every((dir) => dir.totalBytes > 0);
      const totalBytes = directories.reduce((sum, dir) => sum + dir.totalBytes, 0);
      const freeBytes = directories.reduce((sum, dir) => sum + dir.freeBytes, 0);
      return {
        id,
        host,
        rack,
        disk: isKnown ? { totalBytes, usedBytes: totalBytes - freeBytes } : null,
        logDirs: directories.filter((dir) => !dir.isCordoned).map((dir) => ({ ...diskOf(dir), maxUsage })),
        isDegraded: directories.length !== described?.dirs.length,
        isUp: !isFenced,
        isCordoned: directories.length > 0 && directories.every((dir) => dir.isCordoned),
      };
    }),
  );
  const partitions = topics
    .flatMap((topic) => topic.partitions.map((one) => ({ ...one, topicId: topic.id })))
    .map(({ topic, topicId, partition, leader, replicas, isr }): PartitionState => {
      const key = partitionKey({ topic, partition });
      const { adding = [], removing = [] } = reassignments.get(key) ?? {};
      const staying = replicas.filter((id) => !removing.includes(id));
      const health = { leader, isUnderReplicated: isr.length < replicas.length };
      const size = { bytes: bytes.get(key) ?? 0, ...tiered.get(key) };
      return { topic, topicId, partition, ...health, adding, removing, replicas: staying, ...size };
    });
  return { brokers: brokers.sort((a, b) => a.id - b.id), partitions: partitions.sort(byPartition) };
}

function diskOf(dir: LogDir): Disk {
  const { path, totalBytes, freeBytes, reserveBytes } = dir;
  const [sizes, uploadedBytes] = [partitionSizes([dir], diskOnlyBytes), uploadedBytesOf(dir.replicas)];
  return { path, totalBytes, usedBytes: totalBytes - freeBytes, reserveBytes, sizes, uploadedBytes };
}

/** Reassignments that are under way. */
export async function movingPartitions(cluster: ClusterClient): Promise<readonly Reassignment[]> {
  const what = "cannot list the moves in progress";
  const listed = await untilDecided(cluster, what, listPartitionReassignments, (result) => [result]);
  if (hasFailed(listed)) throw rejectionOf(what, { error: listed.error });
  return listed.reassignments;
}

/** Returns a broker's online log directories, or an empty list if it does not respond. */
export async function logDirectories(cluster: ClusterClient, id: number): Promise<readonly LogDir[]> {
  return (await cluster.tryBroker(id, describeLogDirs))?.dirs.filter(({ error }) => error === "NONE") ?? [];
}
