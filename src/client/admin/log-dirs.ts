/** The log directories of one broker, each usually a disk, and the replicas in them. */
import { errorName, type ErrorName } from "../../protocol/wire/errors.js";
import { ReplaceLogDirRequest, ReplaceLogDirResponse } from "../../protocol/wire/internal/replace-log-dir.js";
import {
  AlterReplicaLogDirsRequest,
  AlterReplicaLogDirsResponse,
} from "../../protocol/wire/messages/34-alter-replica-log-dirs.js";
import { DescribeLogDirsRequest, DescribeLogDirsResponse } from "../../protocol/wire/messages/35-describe-log-dirs.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { partitionKey, type TopicPartition } from "../cluster/topic-partition.js";
import { byTopic, type Result, resultOf } from "./results.js";

const LEVELS = ["ample", "near", "reserve", "none"] as const;

/** Only Kontiki's brokers report `level`, `reserveBytes`, `failure` and `deletedEarly`. */
export interface LogDir {
  readonly path: string;
  /** KAFKA_STORAGE_ERROR if the directory has failed. */
  readonly error: ErrorName;
  readonly failure: string | null;
  /** The three sizes are -1 if unknown. */
  readonly totalBytes: number;
  readonly freeBytes: number;
  readonly reserveBytes: number;
  /** The level of free disk space, relative to the reserve. */
  readonly level: (typeof LEVELS)[number] | "unknown";
  /** Whether the directory is excluded from the placement of new partitions. */
  readonly isCordoned: boolean;
  /** Includes stray replicas, which the broker has renamed. */
  readonly replicas: readonly ReplicaLog[];
  /** Records that were deleted within the last day because disk space was low. */
  readonly deletedEarly: readonly EarlyDeletion[];
  /** Set if the directory was migrated in place from Kafka, and Kafka's files have not been deleted yet. */
  readonly keepsKafkaFiles?: true;
}

/** Only Kontiki brokers report the last six fields. */
export interface ReplicaLog extends TopicPartition {
  readonly bytes: number;
  /** Whether this is a future replica, which will replace the replica in another directory. */
  readonly isFuture: boolean;
  /** Null unless the topic is compacted. */
  readonly compaction: Compaction | null;
  /** The first offset with a corrupt record. */
  readonly damagedFrom: number | null;
  /** Present while the replica's producer state is incomplete: the brokers, or the bucket, that it waits for. */
  readonly awaitsProducersFrom?: readonly (number | "bucket")[];
  /** Why the replica's last move to another directory failed. */
  readonly moveFailure: string | null;
  /** The partition's size in the bucket. Present only for a tiered topic. */
  readonly remoteBytes?: number;
  /** The part of `bytes` that is also in the bucket. The broker deletes it when disk space is low. */
  readonly uploadedBytes?: number;
}

export interface Compaction {
  readonly cleanBytes: number;
  readonly dirtyBytes: number;
  /** Bytes that may not be compacted yet, and why. */
  readonly heldBytes: number;
  readonly heldBy: string;
  /** Why the last compaction failed. */
  readonly failed: string | null;
}

export interface EarlyDeletion extends TopicPartition {
  /** The range of deleted offsets. `to` is exclusive. */
  readonly from: number;
  readonly to: number;
  readonly records: number;
  readonly bytes: number;
  /** How long ago the first and the last segment were deleted. */
  readonly firstAgeMs: number;
  readonly lastAgeMs: number;
}

/** A broker's background scrub, and its repairs of corrupt replicas. */
export interface Scrub {
  readonly isEnabled: boolean;
  /** The progress of the current pass. Null between passes. */
  readonly percent: number | null;
  /** The last completed pass, and how long ago it ended. */
  readonly last: { readonly ageMs: number; readonly bytes: number; readonly tookMs: number } | null;
  /** Both count from the broker's startup. */
  readonly repairs: number;
  readonly failedRepairs: number;
}

export interface LogDirs extends Result {
  readonly dirs: readonly LogDir[];
  /** Absent if the broker is older than 0.6.0, or is not Kontiki. */
  readonly scrub?: Scrub;
}

export const canDescribeLogDirs = (broker: KafkaClient): boolean => broker.speaks(DescribeLogDirsRequest);

/**
 * Whether the broker supports the API and the user is authorized. Checking first avoids a denial in the broker's log.
 */
export async function mayDescribeLogDirs(broker: KafkaClient): Promise<boolean> {
  return canDescribeLogDirs(broker) && broker.may("describe");
}

/** @param partitions the partitions to list, or null for all. @returns an empty `dirs` if the request fails */
export async function describeLogDirs(
  broker: KafkaClient,
  partitions: readonly TopicPartition[] | null = null,
): Promise<LogDirs> {
  const nested = partitions && byTopic(partitions, ({ partition }) => partition);
  const response = await broker.ask(DescribeLogDirsRequest, DescribeLogDirsResponse, {
    topics: nested && nested.map(({ name, partitions }) => ({ topic: name, partitions })),
  });
  const [scrub] = response.scrub.map(scrubOf);
  return { ...resultOf(response), dirs: response.results.map(logDirOf), ...(scrub && { scrub }) };
}

function scrubOf(one: DescribeLogDirsResponse["scrub"][number]): Scrub {
  const last = { ageMs: Number(one.lastAgeMs), bytes: Number(one.lastBytes), tookMs: Number(one.lastTookMs) };
  return {
    isEnabled: one.isEnabled,
    percent: one.percent < 0 ? null : one.percent,
    last: last.ageMs < 0 ? null : last,
    repairs: Number(one.repairs),
    failedRepairs: Number(one.failedRepairs),
  };
}

type DescribedDir = DescribeLogDirsResponse["results"][number];

function logDirOf(dir: DescribedDir): LogDir {
  return {
    path: dir.logDir,
    error: errorName(dir.errorCode),
    failure: dir.failure,
    totalBytes: Number(dir.totalBytes),
    freeBytes: Number(dir.usableBytes),
    reserveBytes: Number(dir.reserveBytes),
    level: LEVELS.find((level) => level === dir.level) ?? "unknown",
    isCordoned: dir.isCordoned,
    ...(dir.keepsKafkaFiles ? { keepsKafkaFiles: true } : {}),
    replicas: dir.topics.flatMap(({ name, partitions }) => partitions.map((log) => replicaLogOf(name, log))),
    deletedEarly: dir.deletedEarly.map(({ topic, partition, from, to, records, bytes, firstAgeMs, lastAgeMs }) => ({
      ...{ topic, partition, from: Number(from), to: Number(to), records: Number(records), bytes: Number(bytes) },
      ...{ firstAgeMs: Number(firstAgeMs), lastAgeMs: Number(lastAgeMs) },
    })),
  };
}

function replicaLogOf(topic: string, log: DescribedDir["topics"][number]["partitions"][number]): ReplicaLog {
  const [compaction = null] = log.compaction.map(({ cleanBytes, dirtyBytes, heldBytes, heldBy, failed }) => ({
    cleanBytes: Number(cleanBytes),
    dirtyBytes: Number(dirtyBytes),
    heldBytes: Number(heldBytes),
    heldBy,
    failed,
  }));
  return {
    topic,
    partition: log.partitionIndex,
    bytes: Number(log.partitionSize),
    isFuture: log.isFutureKey,
    compaction,
    damagedFrom: log.damagedFrom < 0n ? null : Number(log.damagedFrom),
    ...(log.awaitsProducersFrom.length > 0 && {
      awaitsProducersFrom: log.awaitsProducersFrom.map((id) => (id < 0 ? "bucket" : id)),
    }),
    moveFailure: log.moveFailure,
    ...(log.remoteBytes >= 0n && { remoteBytes: Number(log.remoteBytes), uploadedBytes: Number(log.uploadedBytes) }),
  };
}

/** The bytes that only the disks have, which a new replica must copy. */
export const diskOnlyBytes = ({ bytes, uploadedBytes = 0 }: ReplicaLog): number => Math.max(0, bytes - uploadedBytes);

/** The size in both tiers, which `retention.bytes` limits. */
export const retainedBytes = (log: ReplicaLog): number => diskOnlyBytes(log) + (log.remoteBytes ?? 0);

export const uploadedBytesOf = (logs: readonly ReplicaLog[]): number =>
  logs.reduce((sum, { uploadedBytes = 0 }) => sum + uploadedBytes, 0);

/** The size of each partition in these directories, by `partitionKey`. */
export function partitionSizes(
  dirs: readonly LogDir[],
  sizeOf = (log: ReplicaLog) => log.bytes,
): ReadonlyMap<string, number> {
  const sizes = new Map<string, number>();
  for (const { replicas } of dirs)
    for (const replica of replicas) if (!replica.isFuture) sizes.set(partitionKey(replica), sizeOf(replica));
  return sizes;
}

/**
 * Whether the broker renamed the replica as a stray, because the cluster metadata does not assign it to this broker.
 */
export const isStray = ({ topic }: ReplicaLog): boolean => /\.[0-9a-f]{32}-stray$/.test(topic);

/**
 * Starts moving replicas to another log directory of their broker. Specifying the current directory cancels a move.
 *
 * @param options `bytesPerSecond` is a Kontiki extension. If null, only the broker's setting throttles the moves.
 */
export async function alterReplicaLogDirs(
  broker: KafkaClient,
  partitions: readonly TopicPartition[],
  { path, bytesPerSecond = null }: { readonly path: string; readonly bytesPerSecond?: number | null },
): Promise<readonly (TopicPartition & Result)[]> {
  const { results } = await broker.ask(AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, {
    dirs: [{ path, topics: byTopic(partitions, ({ partition }) => partition) }],
    bytesPerSecond: BigInt(bytesPerSecond ?? -1),
  });
  return results.flatMap(({ topicName: topic, partitions }) =>
    partitions.map((result) => ({ topic, partition: result.partitionIndex, ...resultOf(result) })),
  );
}

export interface ReplacedLogDir extends Result {
  /** `replicas` will be fetched again from their leaders, and `leaderless` have no leader to fetch from. */
  readonly replicas: readonly TopicPartition[];
  readonly leaderless: readonly TopicPartition[];
}

/** A Kontiki-specific API that makes the broker use an empty disk that has replaced a failed one. */
export async function replaceLogDir(broker: KafkaClient, path: string): Promise<ReplacedLogDir | null> {
  const response = await broker.askOwn(ReplaceLogDirRequest, ReplaceLogDirResponse, { path });
  return response && { ...resultOf(response), replicas: response.replicas, leaderless: response.leaderless };
}
