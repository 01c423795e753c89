/** Describes the metadata quorum and changes its voters (KIP-595, KIP-853). Any broker forwards these requests. */
import type { Uuid } from "../../platform/base/branded-id-types.js";
import type { BrokerReport } from "../../protocol/reports/raft-zookeeper-status.js";
import {
  DescribeCoordinationRequest,
  DescribeCoordinationResponse,
} from "../../protocol/wire/internal/describe-raft-zookeeper-api.js";
import { DescribeQuorumRequest, DescribeQuorumResponse } from "../../protocol/wire/messages/55-describe-quorum.js";
import { AddRaftVoterRequest, AddRaftVoterResponse } from "../../protocol/wire/messages/80-add-raft-voter.js";
import { RemoveRaftVoterRequest, RemoveRaftVoterResponse } from "../../protocol/wire/messages/81-remove-raft-voter.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { rejectionOf } from "../cluster/error-responses.js";
import { type Result, resultOf } from "./results.js";

export interface Quorum {
  readonly leader: number;
  readonly term: number;
  /** The high watermark of the metadata log. */
  readonly committed: number;
  readonly voters: readonly QuorumReplica[];
  readonly observers: readonly QuorumReplica[];
  /** The listeners of each controller, by node id. */
  readonly listeners: ReadonlyMap<number, readonly Listener[]>;
}

export interface QuorumReplica {
  readonly id: number;
  readonly directory: Uuid;
  readonly end: number;
  /** Both times use the leader's wall clock, and are null if the event has not occurred since the leader's election. */
  readonly lastFetchMs: number | null;
  readonly lastCaughtUpMs: number | null;
}

export interface Listener {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/** False for a cluster that ZooKeeper or another service coordinates. */
export const hasQuorum = (client: KafkaClient): boolean => client.speaks(DescribeQuorumRequest);

/** @returns a null quorum on error, or while there is no leader */
export async function describeQuorum(client: KafkaClient): Promise<Result & { readonly quorum: Quorum | null }> {
  const response = await client.ask(DescribeQuorumRequest, DescribeQuorumResponse, {
    topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }],
  });
  const log = response.topics[0]?.partitions[0];
  if (response.errorCode !== 0 || log === undefined) return { ...resultOf(response), quorum: null };
  if (log.errorCode !== 0 || log.leaderId < 0) return { ...resultOf(log), quorum: null };
  const timeOf = (ms: bigint) => (ms < 0n ? null : Number(ms));
  const replicaOf = (replica: (typeof log.observers)[number]): QuorumReplica => ({
    id: replica.replicaId,
    directory: replica.replicaDirectoryId,
    end: Number(replica.logEndOffset),
    lastFetchMs: timeOf(replica.lastFetchTimestamp),
    lastCaughtUpMs: timeOf(replica.lastCaughtUpTimestamp),
  });
  const quorum = {
    leader: log.leaderId,
    term: log.leaderEpoch,
    committed: Number(log.highWatermark),
    voters: log.currentVoters.map(replicaOf),
    observers: log.observers.map(replicaOf),
    listeners: new Map(response.nodes.map(({ nodeId, listeners }) => [nodeId, listeners])),
  };
  return { ...resultOf(log), quorum };
}

type Voter = Pick<QuorumReplica, "id" | "directory">;

/** @param timeoutMs how long the node may take to catch up */
export async function addRaftVoter(
  client: KafkaClient,
  { id, directory, listeners }: Voter & { readonly listeners: readonly Listener[] },
  timeoutMs: number,
): Promise<Result> {
  const request = { clusterId: null, voterId: id, voterDirectoryId: directory, listeners, timeoutMs };
  return resultOf(await client.ask(AddRaftVoterRequest, AddRaftVoterResponse, request));
}

/** In Kontiki, this request can also remove a stopped learner. */
export async function removeRaftVoter(client: KafkaClient, { id, directory }: Voter): Promise<Result> {
  const request = { clusterId: null, voterId: id, voterDirectoryId: directory };
  return resultOf(await client.ask(RemoveRaftVoterRequest, RemoveRaftVoterResponse, request));
}

/**
 * A Kontiki-specific API that returns the quorum's roles, terms and votes, or the broker's view of ZooKeeper.
 *
 * @param options without `asksCoordinator` the broker reports only on itself
 * @throws UserError
 */
export async function describeCoordination(
  broker: KafkaClient,
  options: { readonly asksCoordinator: boolean },
): Promise<BrokerReport | null> {
  const response = await broker.askOwn(DescribeCoordinationRequest, DescribeCoordinationResponse, options);
  if (response === null) return null;
  if (response.errorCode !== 0) throw rejectionOf("cannot describe the coordinator", { errorCode: response.errorCode });
  // A Kontiki broker wrote this JSON, so the cast is safe.
  return response.report && (JSON.parse(Buffer.from(response.report).toString()) as BrokerReport);
}
