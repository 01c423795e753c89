/** Brokers and partitions with their sizes, from which moves of replicas are planned. */
import type { CandidateBroker, PlacedPartition } from "./placement.js";
import { isRetriable, remedyFor } from "../../client/connection/retriable.js";
import { errorName } from "../../protocol/wire/errors.js";
import { DescribeLogDirsRequest, DescribeLogDirsResponse } from "../../protocol/wire/messages/35-describe-log-dirs.js";
import {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from "../../protocol/wire/messages/46-list-partition-reassignments.js";
import type { Message } from "../../protocol/wire/schema.js";
import { byPartition, partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { Retriable, UserError } from "../../client/cluster/errors.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";

const ADMIN_MS = 30_000;

export interface BrokerState extends CandidateBroker {
  readonly isUp: boolean;
  /** Takes no new partitions. */
  readonly isCordoned: boolean;
}

export interface PartitionState extends PlacedPartition {
  readonly leader: number;
  /** Brokers that a reassignment adds and removes; both empty if none is under way. */
  readonly adding: readonly number[];
  readonly removing: readonly number[];
}

export interface ClusterState {
  readonly brokers: readonly BrokerState[];
  readonly partitions: readonly PartitionState[];
}

/** Without moves of partitions that have no leader, or a reassignment under way. */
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

/** Retries until the response has no retriable error. @param errorsOf the errors in a response */
export function requestDecided<Q, QIn extends object, R, RIn>(
  cluster: ClusterClient,
  request: Message<Q, QIn>,
  response: Message<R, RIn>,
  value: QIn,
  errorsOf: (answer: R) => readonly number[],
): Promise<R> {
  return cluster.anyBroker(async (client) => {
    const answer = await client.ask(request, response, value);
    const passing = errorsOf(answer)
      .map(errorName)
      .find((error) => isRetriable(error) && remedyFor(error) !== "find-leader"); // errors of a partition are final here
    if (passing !== undefined) throw new Retriable(`the controller does not answer: ${passing}`);
    return answer;
  });
}

export async function clusterState(cluster: ClusterClient): Promise<ClusterState> {
  const { brokers: listed } = (await cluster.describe()).cluster;
  const { topics } = await cluster.anyBroker((client) => client.metadata(null));
  const reassignments = new Map((await movingPartitions(cluster)).map((one) => [partitionKey(one), one]));
  const bytes = new Map<string, number>();
  const brokers = await Promise.all(
    listed.map(async ({ brokerId: id, rack, isFenced }): Promise<BrokerState> => {
      const directories = isFenced ? [] : await logDirectories(cluster, id);
      for (const [key, size] of partitionSizes(directories)) bytes.set(key, Math.max(size, bytes.get(key) ?? 0));
      const isKnown = directories.length > 0 && directories.every((one) => one.totalBytes >= 0n);
      const totalBytes = directories.reduce((sum, one) => sum + Number(one.totalBytes), 0);
      const freeBytes = directories.reduce((sum, one) => sum + Number(one.usableBytes), 0);
      return {
        id,
        rack,
        disk: isKnown ? { totalBytes, usedBytes: totalBytes - freeBytes } : null,
        isUp: !isFenced,
        isCordoned: directories.length > 0 && directories.every((one) => one.isCordoned),
      };
    }),
  );
  const partitions = topics.flatMap(({ name, partitions: some }) =>
    some.map((one): PartitionState => {
      const where = { topic: name ?? "", partition: one.partitionIndex };
      const { adding = [], removing = [] } = reassignments.get(partitionKey(where)) ?? {};
      return {
        ...where,
        leader: one.leaderId,
        adding,
        removing,
        replicas: one.replicaNodes.filter((id) => !removing.includes(id)),
        bytes: bytes.get(partitionKey(where)) ?? 0,
      };
    }),
  );
  return { brokers: brokers.sort((a, b) => a.id - b.id), partitions: partitions.sort(byPartition) };
}

/** Reassignments that are under way. */
export async function movingPartitions(
  cluster: ClusterClient,
): Promise<readonly Pick<PartitionState, "topic" | "partition" | "adding" | "removing">[]> {
  const answer = await requestDecided(
    cluster,
    ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsResponse,
    { timeoutMs: ADMIN_MS, topics: null },
    ({ errorCode }) => [errorCode],
  );
  if (answer.errorCode !== 0) throw new UserError(`cannot list the moves in progress: ${errorName(answer.errorCode)}`);
  return answer.topics.flatMap(({ name, partitions }) =>
    partitions.map((one) => ({
      topic: name,
      partition: one.partitionIndex,
      adding: one.addingReplicas,
      removing: one.removingReplicas,
    })),
  );
}

/** The log directories of a broker; none if it does not answer. */
export async function logDirectories(cluster: ClusterClient, id: number): Promise<DescribeLogDirsResponse["results"]> {
  const answer = await cluster.tryBroker(id, (broker) =>
    broker.ask(DescribeLogDirsRequest, DescribeLogDirsResponse, { topics: null }),
  );
  return answer?.results.filter((one) => one.errorCode === 0) ?? [];
}

/** Size of each partition in these directories, by `topic-partition`. */
export function partitionSizes(directories: DescribeLogDirsResponse["results"]): ReadonlyMap<string, number> {
  const sizes = new Map<string, number>();
  for (const { name: topic, partitions } of directories.flatMap(({ topics }) => topics))
    for (const { partitionIndex: partition, partitionSize, isFutureKey } of partitions)
      if (!isFutureKey) sizes.set(partitionKey({ topic, partition }), Number(partitionSize));
  return sizes;
}
