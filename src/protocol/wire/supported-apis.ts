/** The APIs that a broker supports and lists in ApiVersions, in order of their keys. */
import { ProduceRequest, ProduceResponse } from "./messages/00-produce.js";
import { FetchRequest, FetchResponse } from "./messages/01-fetch.js";
import { ListOffsetsRequest, ListOffsetsResponse } from "./messages/02-list-offsets.js";
import { MetadataRequest, MetadataResponse } from "./messages/03-metadata.js";
import { OffsetCommitRequest, OffsetCommitResponse } from "./messages/08-offset-commit.js";
import { OffsetFetchRequest, OffsetFetchResponse } from "./messages/09-offset-fetch.js";
import { FindCoordinatorRequest, FindCoordinatorResponse } from "./messages/10-find-coordinator.js";
import { JoinGroupRequest, JoinGroupResponse } from "./messages/11-join-group.js";
import { HeartbeatRequest, HeartbeatResponse } from "./messages/12-heartbeat.js";
import { LeaveGroupRequest, LeaveGroupResponse } from "./messages/13-leave-group.js";
import { SyncGroupRequest, SyncGroupResponse } from "./messages/14-sync-group.js";
import { DescribeGroupsRequest, DescribeGroupsResponse } from "./messages/15-describe-groups.js";
import { ListGroupsRequest, ListGroupsResponse } from "./messages/16-list-groups.js";
import { SaslHandshakeRequest, SaslHandshakeResponse } from "./messages/17-sasl-handshake.js";
import { ApiVersionsRequest, ApiVersionsResponse } from "./messages/18-api-versions.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "./messages/19-create-topics.js";
import { DeleteTopicsRequest, DeleteTopicsResponse } from "./messages/20-delete-topics.js";
import { DeleteRecordsRequest, DeleteRecordsResponse } from "./messages/21-delete-records.js";
import { InitProducerIdRequest, InitProducerIdResponse } from "./messages/22-init-producer-id.js";
import { OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse } from "./messages/23-offset-for-leader-epoch.js";
import { AddPartitionsToTxnRequest, AddPartitionsToTxnResponse } from "./messages/24-add-partitions-to-txn.js";
import { AddOffsetsToTxnRequest, AddOffsetsToTxnResponse } from "./messages/25-add-offsets-to-txn.js";
import { EndTxnRequest, EndTxnResponse } from "./messages/26-end-txn.js";
import { WriteTxnMarkersRequest, WriteTxnMarkersResponse } from "./messages/27-write-txn-markers.js";
import { TxnOffsetCommitRequest, TxnOffsetCommitResponse } from "./messages/28-txn-offset-commit.js";
import { DescribeAclsRequest, DescribeAclsResponse } from "./messages/29-describe-acls.js";
import { CreateAclsRequest, CreateAclsResponse } from "./messages/30-create-acls.js";
import { DeleteAclsRequest, DeleteAclsResponse } from "./messages/31-delete-acls.js";
import { DescribeConfigsRequest, DescribeConfigsResponse } from "./messages/32-describe-configs.js";
import { AlterConfigsRequest, AlterConfigsResponse } from "./messages/33-alter-configs.js";
import { AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse } from "./messages/34-alter-replica-log-dirs.js";
import { DescribeLogDirsRequest, DescribeLogDirsResponse } from "./messages/35-describe-log-dirs.js";
import { SaslAuthenticateRequest, SaslAuthenticateResponse } from "./messages/36-sasl-authenticate.js";
import { CreatePartitionsRequest, CreatePartitionsResponse } from "./messages/37-create-partitions.js";
import { DeleteGroupsRequest, DeleteGroupsResponse } from "./messages/42-delete-groups.js";
import { ElectLeadersRequest, ElectLeadersResponse } from "./messages/43-elect-leaders.js";
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from "./messages/44-incremental-alter-configs.js";
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from "./messages/45-alter-partition-reassignments.js";
import {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from "./messages/46-list-partition-reassignments.js";
import { OffsetDeleteRequest, OffsetDeleteResponse } from "./messages/47-offset-delete.js";
import { DescribeClientQuotasRequest, DescribeClientQuotasResponse } from "./messages/48-describe-client-quotas.js";
import { AlterClientQuotasRequest, AlterClientQuotasResponse } from "./messages/49-alter-client-quotas.js";
import {
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse,
} from "./messages/50-describe-user-scram-credentials.js";
import {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from "./messages/51-alter-user-scram-credentials.js";
import { DescribeQuorumRequest, DescribeQuorumResponse } from "./messages/55-describe-quorum.js";
import { DescribeClusterRequest, DescribeClusterResponse } from "./messages/60-describe-cluster.js";
import { DescribeProducersRequest, DescribeProducersResponse } from "./messages/61-describe-producers.js";
import { UnregisterBrokerRequest, UnregisterBrokerResponse } from "./messages/64-unregister-broker.js";
import { DescribeTransactionsRequest, DescribeTransactionsResponse } from "./messages/65-describe-transactions.js";
import { ListTransactionsRequest, ListTransactionsResponse } from "./messages/66-list-transactions.js";
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from "./messages/68-consumer-group-heartbeat.js";
import { ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse } from "./messages/69-consumer-group-describe.js";
import {
  GetTelemetrySubscriptionsRequest,
  GetTelemetrySubscriptionsResponse,
} from "./messages/71-get-telemetry-subscriptions.js";
import { PushTelemetryRequest, PushTelemetryResponse } from "./messages/72-push-telemetry.js";
import { ListConfigResourcesRequest, ListConfigResourcesResponse } from "./messages/74-list-config-resources.js";
import {
  DescribeTopicPartitionsRequest,
  DescribeTopicPartitionsResponse,
} from "./messages/75-describe-topic-partitions.js";
import { ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse } from "./messages/76-share-group-heartbeat.js";
import { ShareGroupDescribeRequest, ShareGroupDescribeResponse } from "./messages/77-share-group-describe.js";
import { ShareFetchRequest, ShareFetchResponse } from "./messages/78-share-fetch.js";
import { ShareAcknowledgeRequest, ShareAcknowledgeResponse } from "./messages/79-share-acknowledge.js";
import { AddRaftVoterRequest, AddRaftVoterResponse } from "./messages/80-add-raft-voter.js";
import { RemoveRaftVoterRequest, RemoveRaftVoterResponse } from "./messages/81-remove-raft-voter.js";
import {
  InitializeShareGroupStateRequest,
  InitializeShareGroupStateResponse,
} from "./messages/83-initialize-share-group-state.js";
import { ReadShareGroupStateRequest, ReadShareGroupStateResponse } from "./messages/84-read-share-group-state.js";
import { WriteShareGroupStateRequest, WriteShareGroupStateResponse } from "./messages/85-write-share-group-state.js";
import { DeleteShareGroupStateRequest, DeleteShareGroupStateResponse } from "./messages/86-delete-share-group-state.js";
import {
  ReadShareGroupStateSummaryRequest,
  ReadShareGroupStateSummaryResponse,
} from "./messages/87-read-share-group-state-summary.js";
import { StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse } from "./messages/88-streams-group-heartbeat.js";
import { StreamsGroupDescribeRequest, StreamsGroupDescribeResponse } from "./messages/89-streams-group-describe.js";
import {
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse,
} from "./messages/90-describe-share-group-offsets.js";
import {
  AlterShareGroupOffsetsRequest,
  AlterShareGroupOffsetsResponse,
} from "./messages/91-alter-share-group-offsets.js";
import {
  DeleteShareGroupOffsetsRequest,
  DeleteShareGroupOffsetsResponse,
} from "./messages/92-delete-share-group-offsets.js";
import { AppendCopiedRequest, AppendCopiedResponse } from "./internal/append-mirrored-batches-api.js";
import {
  ExportCredentialsRequest,
  ExportCredentialsResponse,
  HoldCommitsRequest,
  HoldCommitsResponse,
  ImportCredentialsRequest,
  ImportCredentialsResponse,
} from "./internal/backup-restore-apis.js";
import { DescribeEventsRequest, DescribeEventsResponse } from "./internal/describe-events.js";
import { DescribeCoordinationRequest, DescribeCoordinationResponse } from "./internal/describe-raft-zookeeper-api.js";
import { DescribeRebalancesRequest, DescribeRebalancesResponse } from "./internal/describe-rebalances.js";
import { DescribeActivityRequest, DescribeActivityResponse } from "./internal/describe-cluster-stats-api.js";
import {
  CheckBucketRequest,
  CheckBucketResponse,
  DescribeTierRequest,
  DescribeTierResponse,
} from "./internal/describe-tier.js";
import { DescribeReplicationRequest, DescribeReplicationResponse } from "./internal/describe-replication.js";
import { DescribeMetricsRequest, DescribeMetricsResponse } from "./internal/describe-metrics.js";
import { FetchForRepairRequest, FetchForRepairResponse } from "./internal/fetch-for-repair.js";
import { CallRegistryRequest, CallRegistryResponse } from "./internal/schema-registry-tunnel-api.js";
import { DescribeHeldRequest, DescribeHeldResponse } from "./internal/describe-inflight-share-records.js";
import { DismissGivenUpRequest, DismissGivenUpResponse } from "./internal/undeliverable-share-record-counts.js";
import { ReplaceLogDirRequest, ReplaceLogDirResponse } from "./internal/replace-log-dir.js";
import { RestoreTierRequest, RestoreTierResponse } from "./internal/restore-tier-api.js";
import { GiveUpPartitionRequest, GiveUpPartitionResponse } from "./internal/force-partition-recovery-api.js";
import { TraceSlowRequest, TraceSlowResponse } from "./internal/trace-slow-requests.js";
import type { Infer, Input, Message } from "./message.js";

function api<const Name extends string, Q, R>(name: Name, request: Q, response: R) {
  return { name, request, response };
}

export const APIS = [
  api("Produce", ProduceRequest, ProduceResponse),
  api("Fetch", FetchRequest, FetchResponse),
  api("ListOffsets", ListOffsetsRequest, ListOffsetsResponse),
  api("Metadata", MetadataRequest, MetadataResponse),
  api("OffsetCommit", OffsetCommitRequest, OffsetCommitResponse),
  api("OffsetFetch", OffsetFetchRequest, OffsetFetchResponse),
  api("FindCoordinator", FindCoordinatorRequest, FindCoordinatorResponse),
  api("JoinGroup", JoinGroupRequest, JoinGroupResponse),
  api("Heartbeat", HeartbeatRequest, HeartbeatResponse),
  api("LeaveGroup", LeaveGroupRequest, LeaveGroupResponse),
  api("SyncGroup", SyncGroupRequest, SyncGroupResponse),
  api("DescribeGroups", DescribeGroupsRequest, DescribeGroupsResponse),
  api("ListGroups", ListGroupsRequest, ListGroupsResponse),
  api("SaslHandshake", SaslHandshakeRequest, SaslHandshakeResponse),
  api("ApiVersions", ApiVersionsRequest, ApiVersionsResponse),
  api("CreateTopics", CreateTopicsRequest, CreateTopicsResponse),
  api("DeleteTopics", DeleteTopicsRequest, DeleteTopicsResponse),
  api("DeleteRecords", DeleteRecordsRequest, DeleteRecordsResponse),
  api("InitProducerId", InitProducerIdRequest, InitProducerIdResponse),
  api("OffsetForLeaderEpoch", OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse),
  api("AddPartitionsToTxn", AddPartitionsToTxnRequest, AddPartitionsToTxnResponse),
  api("AddOffsetsToTxn", AddOffsetsToTxnRequest, AddOffsetsToTxnResponse),
  api("EndTxn", EndTxnRequest, EndTxnResponse),
  api("WriteTxnMarkers", WriteTxnMarkersRequest, WriteTxnMarkersResponse),
  api("TxnOffsetCommit", TxnOffsetCommitRequest, TxnOffsetCommitResponse),
  api("DescribeAcls", DescribeAclsRequest, DescribeAclsResponse),
  api("CreateAcls", CreateAclsRequest, CreateAclsResponse),
  api("DeleteAcls", DeleteAclsRequest, DeleteAclsResponse),
  api("DescribeConfigs", DescribeConfigsRequest, DescribeConfigsResponse),
  api("AlterConfigs", AlterConfigsRequest, AlterConfigsResponse),
  api("AlterReplicaLogDirs", AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse),
  api("DescribeLogDirs", DescribeLogDirsRequest, DescribeLogDirsResponse),
  api("SaslAuthenticate", SaslAuthenticateRequest, SaslAuthenticateResponse),
  api("CreatePartitions", CreatePartitionsRequest, CreatePartitionsResponse),
  api("DeleteGroups", DeleteGroupsRequest, DeleteGroupsResponse),
  api("ElectLeaders", ElectLeadersRequest, ElectLeadersResponse),
  api("IncrementalAlterConfigs", IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse),
  api("AlterPartitionReassignments", AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse),
  api("ListPartitionReassignments", ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse),
  api("OffsetDelete", OffsetDeleteRequest, OffsetDeleteResponse),
  api("DescribeClientQuotas", DescribeClientQuotasRequest, DescribeClientQuotasResponse),
  api("AlterClientQuotas", AlterClientQuotasRequest, AlterClientQuotasResponse),
  api("DescribeUserScramCredentials", DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse),
  api("AlterUserScramCredentials", AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse),
  api("DescribeQuorum", DescribeQuorumRequest, DescribeQuorumResponse),
  api("DescribeCluster", DescribeClusterRequest, DescribeClusterResponse),
  api("DescribeProducers", DescribeProducersRequest, DescribeProducersResponse),
  api("UnregisterBroker", UnregisterBrokerRequest, UnregisterBrokerResponse),
  api("DescribeTransactions", DescribeTransactionsRequest, DescribeTransactionsResponse),
  api("ListTransactions", ListTransactionsRequest, ListTransactionsResponse),
  api("ConsumerGroupHeartbeat", ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse),
  api("ConsumerGroupDescribe", ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse),
  api("GetTelemetrySubscriptions", GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse),
  api("PushTelemetry", PushTelemetryRequest, PushTelemetryResponse),
  api("ListConfigResources", ListConfigResourcesRequest, ListConfigResourcesResponse),
  api("DescribeTopicPartitions", DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse),
  api("ShareGroupHeartbeat", ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse),
  api("ShareGroupDescribe", ShareGroupDescribeRequest, ShareGroupDescribeResponse),
  api("ShareFetch", ShareFetchRequest, ShareFetchResponse),
  api("ShareAcknowledge", ShareAcknowledgeRequest, ShareAcknowledgeResponse),
  api("AddRaftVoter", AddRaftVoterRequest, AddRaftVoterResponse),
  api("RemoveRaftVoter", RemoveRaftVoterRequest, RemoveRaftVoterResponse),
  api("InitializeShareGroupState", InitializeShareGroupStateRequest, InitializeShareGroupStateResponse),
  api("ReadShareGroupState", ReadShareGroupStateRequest, ReadShareGroupStateResponse),
  api("WriteShareGroupState", WriteShareGroupStateRequest, WriteShareGroupStateResponse),
  api("DeleteShareGroupState", DeleteShareGroupStateRequest, DeleteShareGroupStateResponse),
  api("ReadShareGroupStateSummary", ReadShareGroupStateSummaryRequest, ReadShareGroupStateSummaryResponse),
  api("StreamsGroupHeartbeat", StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse),
  api("StreamsGroupDescribe", StreamsGroupDescribeRequest, StreamsGroupDescribeResponse),
  api("DescribeShareGroupOffsets", DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse),
  api("AlterShareGroupOffsets", AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse),
  api("DeleteShareGroupOffsets", DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse),
] as const;
export type ApiName = (typeof APIS)[number]["name"];

/** Kontiki-specific APIs for its own commands. ApiVersions omits them, because they could confuse other clients. */
const OWN_APIS = [
  api("TraceSlow", TraceSlowRequest, TraceSlowResponse),
  api("DescribeCoordination", DescribeCoordinationRequest, DescribeCoordinationResponse),
  api("AppendCopied", AppendCopiedRequest, AppendCopiedResponse),
  api("ReplaceLogDir", ReplaceLogDirRequest, ReplaceLogDirResponse),
  api("GiveUpPartition", GiveUpPartitionRequest, GiveUpPartitionResponse),
  api("RestoreTier", RestoreTierRequest, RestoreTierResponse),
  api("HoldCommits", HoldCommitsRequest, HoldCommitsResponse),
  api("ExportCredentials", ExportCredentialsRequest, ExportCredentialsResponse),
  api("ImportCredentials", ImportCredentialsRequest, ImportCredentialsResponse),
  api("DescribeMetrics", DescribeMetricsRequest, DescribeMetricsResponse),
  api("DescribeHeld", DescribeHeldRequest, DescribeHeldResponse),
  api("DismissGivenUp", DismissGivenUpRequest, DismissGivenUpResponse),
  api("DescribeEvents", DescribeEventsRequest, DescribeEventsResponse),
  api("DescribeRebalances", DescribeRebalancesRequest, DescribeRebalancesResponse),
  api("DescribeActivity", DescribeActivityRequest, DescribeActivityResponse),
  api("DescribeReplication", DescribeReplicationRequest, DescribeReplicationResponse),
  api("DescribeTier", DescribeTierRequest, DescribeTierResponse),
  api("CheckBucket", CheckBucketRequest, CheckBucketResponse),
  api("CallRegistry", CallRegistryRequest, CallRegistryResponse),
  api("FetchForRepair", FetchForRepairRequest, FetchForRepairResponse),
] as const;
export type OwnApiName = (typeof OWN_APIS)[number]["name"];

const ALL: readonly ((typeof APIS)[number] | (typeof OWN_APIS)[number])[] = [...APIS, ...OWN_APIS];
export const API_NAMES: ReadonlyMap<number, string> = new Map(ALL.map(({ name, request }) => [request.key, name]));

type AnyName = ApiName | OwnApiName;
type Api<Name extends AnyName> = Extract<(typeof ALL)[number], { readonly name: Name }>;

/** The messages of one API. */
export interface Messages<Name extends AnyName> {
  readonly request: Message<Infer<Api<Name>["request"]>, Input<Api<Name>["request"]>>;
  readonly response: Message<Infer<Api<Name>["response"]>, Input<Api<Name>["response"]>>;
}

export function messagesOf<Name extends AnyName>(name: Name): Messages<Name> {
  // `Messages<Name>` is derived from this entry.
  return ALL.find((one) => one.name === name) as unknown as Messages<Name>;
}

/**
 * Older librdkafka breaks compressed produce unless 0 is advertised (KAFKA-18659), though 3 is the oldest that is
 * supported.
 */
const PRODUCE_KEY = 0;

export const ADVERTISED: readonly { readonly key: number; readonly min: number; readonly max: number }[] = APIS.map(
  ({ request }) => ({
    key: request.key,
    min: request.key === PRODUCE_KEY ? 0 : request.versions[0],
    max: request.versions[1],
  }),
);
