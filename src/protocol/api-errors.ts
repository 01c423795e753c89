/**
 * Which errors a response may carry, by API and version: no others than Apache Kafka answers there, since clients give up over one that they do not expect.
 * Tests hold our broker's responses against it, and `kontiki/testing` the errors that it is asked to inject.
 */
import type { ApiName } from "./apis.js";
import type { ErrorName } from "./errors.js";

type Entry = ErrorName | { readonly error: ErrorName; readonly since?: number; readonly until?: number };

const since = (version: number, error: ErrorName): Entry => ({ error, since: version });
const until = (version: number, error: ErrorName): Entry => ({ error, until: version });

/** Of the coordinator: all clients look for it again, or ask again later. */
const NOT_HERE = ["NOT_COORDINATOR", "COORDINATOR_NOT_AVAILABLE", "COORDINATOR_LOAD_IN_PROGRESS"] as const;
const GROUP = ["GROUP_AUTHORIZATION_FAILED", "INVALID_GROUP_ID", ...NOT_HERE] as const;
const MEMBER = ["UNKNOWN_MEMBER_ID", "FENCED_INSTANCE_ID"] as const;
const TOPIC = ["UNKNOWN_TOPIC_OR_PARTITION", "TOPIC_AUTHORIZATION_FAILED"] as const;
const LEADER = [
  "NOT_LEADER_OR_FOLLOWER",
  "FENCED_LEADER_EPOCH",
  "UNKNOWN_LEADER_EPOCH",
  "KAFKA_STORAGE_ERROR",
] as const;
/** Of whatever the controller decides. */
const DECIDED = ["REQUEST_TIMED_OUT", "INVALID_REQUEST", "CLUSTER_AUTHORIZATION_FAILED"] as const;
const RULES = [...DECIDED, "SECURITY_DISABLED", "UNSUPPORTED_VERSION"] as const;
const CONFIGS = [...DECIDED, ...TOPIC, "GROUP_AUTHORIZATION_FAILED", "INVALID_TOPIC_EXCEPTION"] as const;
const VOTERS = [
  ...DECIDED,
  "UNSUPPORTED_VERSION",
  "INCONSISTENT_CLUSTER_ID",
  "DUPLICATE_VOTER",
  "VOTER_NOT_FOUND",
] as const;
const TRANSACTION = [
  ...NOT_HERE,
  "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
  "INVALID_REQUEST",
  "CONCURRENT_TRANSACTIONS",
] as const;
const fenced = (version: number) => [until(version - 1, "INVALID_PRODUCER_EPOCH"), since(version, "PRODUCER_FENCED")];

// prettier-ignore
const OUR_ERRORS: { readonly [api in ApiName]: readonly Entry[] } = {
  Produce: [...TOPIC, "NOT_LEADER_OR_FOLLOWER", "REQUEST_TIMED_OUT", "NOT_ENOUGH_REPLICAS", "NOT_ENOUGH_REPLICAS_AFTER_APPEND", "MESSAGE_TOO_LARGE", "RECORD_LIST_TOO_LARGE", "CORRUPT_MESSAGE", "INVALID_RECORD", "INVALID_TIMESTAMP", "INVALID_TOPIC_EXCEPTION", "INVALID_REQUIRED_ACKS", "UNSUPPORTED_COMPRESSION_TYPE", "OUT_OF_ORDER_SEQUENCE_NUMBER", "UNKNOWN_PRODUCER_ID", "INVALID_PRODUCER_EPOCH", "INVALID_PRODUCER_ID_MAPPING", "INVALID_TXN_STATE", "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", since(4, "KAFKA_STORAGE_ERROR"), since(11, "TRANSACTION_ABORTABLE"), since(12, "CONCURRENT_TRANSACTIONS"), since(13, "UNKNOWN_TOPIC_ID")],
  Fetch: [...TOPIC, ...LEADER, "OFFSET_OUT_OF_RANGE", "CORRUPT_MESSAGE", "CLUSTER_AUTHORIZATION_FAILED", since(7, "FETCH_SESSION_ID_NOT_FOUND"), since(7, "INVALID_FETCH_SESSION_EPOCH"), since(13, "UNKNOWN_TOPIC_ID"), since(13, "FETCH_SESSION_TOPIC_ID_ERROR")],
  ListOffsets: [...TOPIC, ...LEADER, "INVALID_REQUEST", "UNSUPPORTED_VERSION", "CORRUPT_MESSAGE", until(4, "LEADER_NOT_AVAILABLE"), since(5, "OFFSET_NOT_AVAILABLE")],
  Metadata: [...TOPIC, "LEADER_NOT_AVAILABLE", "INVALID_TOPIC_EXCEPTION", "INVALID_REPLICATION_FACTOR", "INVALID_REQUEST", since(6, "LISTENER_NOT_FOUND"), since(10, "UNKNOWN_TOPIC_ID")],
  OffsetCommit: [...GROUP, ...TOPIC, ...MEMBER, "ILLEGAL_GENERATION", "REBALANCE_IN_PROGRESS", "OFFSET_METADATA_TOO_LARGE", "INVALID_COMMIT_OFFSET_SIZE", until(8, "UNSUPPORTED_VERSION"), since(9, "STALE_MEMBER_EPOCH"), since(9, "GROUP_ID_NOT_FOUND"), since(10, "UNKNOWN_TOPIC_ID")],
  // Without COORDINATOR_NOT_AVAILABLE, which Java consumers before 3.9 take for the end here.
  OffsetFetch: ["GROUP_AUTHORIZATION_FAILED", "NOT_COORDINATOR", "COORDINATOR_LOAD_IN_PROGRESS", ...TOPIC, since(7, "UNSTABLE_OFFSET_COMMIT"), since(9, "UNKNOWN_MEMBER_ID"), since(9, "STALE_MEMBER_EPOCH"), since(10, "UNKNOWN_TOPIC_ID")],
  FindCoordinator: ["GROUP_AUTHORIZATION_FAILED", "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", "COORDINATOR_NOT_AVAILABLE", "INVALID_REQUEST"],
  JoinGroup: [...GROUP, ...MEMBER, "INVALID_SESSION_TIMEOUT", "INCONSISTENT_GROUP_PROTOCOL", "GROUP_MAX_SIZE_REACHED", "REBALANCE_IN_PROGRESS", "ILLEGAL_GENERATION", since(4, "MEMBER_ID_REQUIRED")],
  Heartbeat: [...GROUP, ...MEMBER, "ILLEGAL_GENERATION", "REBALANCE_IN_PROGRESS"],
  LeaveGroup: [...GROUP, ...MEMBER],
  // Without COORDINATOR_LOAD_IN_PROGRESS, which Java consumers take for the end here.
  SyncGroup: ["GROUP_AUTHORIZATION_FAILED", "INVALID_GROUP_ID", "NOT_COORDINATOR", "COORDINATOR_NOT_AVAILABLE", ...MEMBER, "ILLEGAL_GENERATION", "REBALANCE_IN_PROGRESS", "INCONSISTENT_GROUP_PROTOCOL"],
  DescribeGroups: [...GROUP, since(6, "GROUP_ID_NOT_FOUND")],
  ListGroups: NOT_HERE,
  SaslHandshake: ["UNSUPPORTED_SASL_MECHANISM", "ILLEGAL_SASL_STATE"],
  ApiVersions: ["UNSUPPORTED_VERSION", "INVALID_REQUEST"],
  CreateTopics: [...DECIDED, "TOPIC_AUTHORIZATION_FAILED", "TOPIC_ALREADY_EXISTS", "INVALID_TOPIC_EXCEPTION", "INVALID_PARTITIONS", "INVALID_REPLICATION_FACTOR", "INVALID_REPLICA_ASSIGNMENT", "INVALID_CONFIG", "POLICY_VIOLATION", since(6, "THROTTLING_QUOTA_EXCEEDED")],
  DeleteTopics: [...DECIDED, ...TOPIC, "TOPIC_DELETION_DISABLED", since(5, "THROTTLING_QUOTA_EXCEEDED"), since(6, "UNKNOWN_TOPIC_ID")],
  DeleteRecords: [...TOPIC, "NOT_LEADER_OR_FOLLOWER", "KAFKA_STORAGE_ERROR", "OFFSET_OUT_OF_RANGE", "POLICY_VIOLATION", "REQUEST_TIMED_OUT"],
  OffsetForLeaderEpoch: [...TOPIC, ...LEADER],
  InitProducerId: [...TRANSACTION, ...fenced(4), "CLUSTER_AUTHORIZATION_FAILED", "INVALID_TRANSACTION_TIMEOUT"],
  AddPartitionsToTxn: [...TRANSACTION, ...fenced(2), ...TOPIC, "CLUSTER_AUTHORIZATION_FAILED", "OPERATION_NOT_ATTEMPTED", "INVALID_PRODUCER_ID_MAPPING", until(4, "INVALID_TXN_STATE"), since(5, "TRANSACTION_ABORTABLE")],
  AddOffsetsToTxn: [...TRANSACTION, ...fenced(2), "GROUP_AUTHORIZATION_FAILED", "INVALID_PRODUCER_ID_MAPPING"],
  EndTxn: [...TRANSACTION, ...fenced(2), "INVALID_PRODUCER_ID_MAPPING", "INVALID_TXN_STATE"],
  WriteTxnMarkers: ["CLUSTER_AUTHORIZATION_FAILED", "UNKNOWN_TOPIC_OR_PARTITION", "NOT_LEADER_OR_FOLLOWER", "NOT_ENOUGH_REPLICAS", "NOT_ENOUGH_REPLICAS_AFTER_APPEND", "REQUEST_TIMED_OUT", "KAFKA_STORAGE_ERROR", "INVALID_PRODUCER_EPOCH", "TRANSACTION_COORDINATOR_FENCED"],
  // Clients before version 2 fail on a coordinator that is loading (KAFKA-7296).
  TxnOffsetCommit: [...TOPIC, "GROUP_AUTHORIZATION_FAILED", "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", "INVALID_GROUP_ID", "NOT_COORDINATOR", "COORDINATOR_NOT_AVAILABLE", "OFFSET_METADATA_TOO_LARGE", "INVALID_COMMIT_OFFSET_SIZE", "INVALID_PRODUCER_EPOCH", "INVALID_PRODUCER_ID_MAPPING", since(2, "COORDINATOR_LOAD_IN_PROGRESS"), since(3, "ILLEGAL_GENERATION"), since(3, "UNKNOWN_MEMBER_ID"), since(3, "FENCED_INSTANCE_ID"), until(3, "INVALID_TXN_STATE"), since(4, "TRANSACTION_ABORTABLE"), since(5, "CONCURRENT_TRANSACTIONS")],
  DescribeAcls: RULES,
  CreateAcls: RULES,
  DeleteAcls: RULES,
  DescribeConfigs: CONFIGS,
  AlterConfigs: [...CONFIGS, "INVALID_CONFIG"],
  AlterReplicaLogDirs: ["CLUSTER_AUTHORIZATION_FAILED", "LOG_DIR_NOT_FOUND", "KAFKA_STORAGE_ERROR", "REPLICA_NOT_AVAILABLE", "UNKNOWN_TOPIC_OR_PARTITION", "INVALID_REPLICA_ASSIGNMENT"],
  DescribeLogDirs: ["CLUSTER_AUTHORIZATION_FAILED", "KAFKA_STORAGE_ERROR"],
  SaslAuthenticate: ["SASL_AUTHENTICATION_FAILED", "ILLEGAL_SASL_STATE"],
  CreatePartitions: [...DECIDED, ...TOPIC, "INVALID_PARTITIONS", "INVALID_REPLICA_ASSIGNMENT", "INVALID_REPLICATION_FACTOR", "REASSIGNMENT_IN_PROGRESS", since(3, "THROTTLING_QUOTA_EXCEEDED")],
  DeleteGroups: [...GROUP, "GROUP_ID_NOT_FOUND", "NON_EMPTY_GROUP"],
  ElectLeaders: [...DECIDED, ...TOPIC, "ELECTION_NOT_NEEDED", "PREFERRED_LEADER_NOT_AVAILABLE", "ELIGIBLE_LEADERS_NOT_AVAILABLE"],
  IncrementalAlterConfigs: [...CONFIGS, "INVALID_CONFIG"],
  AlterPartitionReassignments: [...DECIDED, ...TOPIC, "INVALID_REPLICA_ASSIGNMENT", "INVALID_REPLICATION_FACTOR", "NO_REASSIGNMENT_IN_PROGRESS"],
  ListPartitionReassignments: DECIDED,
  OffsetDelete: [...GROUP, ...TOPIC, "GROUP_ID_NOT_FOUND", "NON_EMPTY_GROUP", "GROUP_SUBSCRIBED_TO_TOPIC"],
  DescribeClientQuotas: RULES,
  AlterClientQuotas: RULES,
  DescribeUserScramCredentials: [...RULES, "RESOURCE_NOT_FOUND", "DUPLICATE_RESOURCE"],
  AlterUserScramCredentials: [...RULES, "RESOURCE_NOT_FOUND", "DUPLICATE_RESOURCE", "UNACCEPTABLE_CREDENTIAL", "UNSUPPORTED_SASL_MECHANISM"],
  DescribeQuorum: [...DECIDED, "UNKNOWN_TOPIC_OR_PARTITION", "UNSUPPORTED_VERSION"],
  DescribeCluster: [...DECIDED, since(1, "MISMATCHED_ENDPOINT_TYPE"), since(1, "UNSUPPORTED_ENDPOINT_TYPE")],
  DescribeProducers: [...TOPIC, "INVALID_TOPIC_EXCEPTION", "NOT_LEADER_OR_FOLLOWER"],
  UnregisterBroker: [...DECIDED, "BROKER_ID_NOT_REGISTERED", "UNSUPPORTED_VERSION", "POLICY_VIOLATION"], // the last for a broker that lives: see docs/operations.md
  DescribeTransactions: [...NOT_HERE, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", "INVALID_REQUEST", "TRANSACTIONAL_ID_NOT_FOUND"],
  ListTransactions: [...NOT_HERE, "INVALID_REGULAR_EXPRESSION"],
  ConsumerGroupHeartbeat: [...GROUP, ...MEMBER, "TOPIC_AUTHORIZATION_FAILED", "INVALID_REQUEST", "UNSUPPORTED_VERSION", "FENCED_MEMBER_EPOCH", "UNRELEASED_INSTANCE_ID", "UNSUPPORTED_ASSIGNOR", "GROUP_MAX_SIZE_REACHED", "GROUP_ID_NOT_FOUND", since(1, "INVALID_REGULAR_EXPRESSION")],
  ConsumerGroupDescribe: [...GROUP, "TOPIC_AUTHORIZATION_FAILED", "GROUP_ID_NOT_FOUND", "UNSUPPORTED_VERSION"],
  ListConfigResources: ["CLUSTER_AUTHORIZATION_FAILED", "UNSUPPORTED_VERSION"],
  DescribeTopicPartitions: [...TOPIC, "INVALID_REQUEST", "INVALID_TOPIC_EXCEPTION", "LEADER_NOT_AVAILABLE", "LISTENER_NOT_FOUND"],
  AddRaftVoter: VOTERS,
  RemoveRaftVoter: VOTERS,
};

/** What brokers of Apache Kafka answer besides, in 4.3 or before, and its clients handle. Ours never does. */
// prettier-ignore
const KAFKA_ONLY: { readonly [api in ApiName]?: readonly Entry[] } = {
  Produce: ["LEADER_NOT_AVAILABLE", "NETWORK_EXCEPTION", "DUPLICATE_SEQUENCE_NUMBER", "UNSUPPORTED_FOR_MESSAGE_FORMAT", "CLUSTER_AUTHORIZATION_FAILED"],
  Fetch: ["REPLICA_NOT_AVAILABLE", "OFFSET_NOT_AVAILABLE", until(9, "UNSUPPORTED_COMPRESSION_TYPE"), since(13, "INCONSISTENT_TOPIC_ID")],
  ListOffsets: ["LEADER_NOT_AVAILABLE", "REPLICA_NOT_AVAILABLE", "UNSUPPORTED_FOR_MESSAGE_FORMAT", since(10, "REQUEST_TIMED_OUT")],
  Metadata: [since(13, "REBOOTSTRAP_REQUIRED")],
  OffsetCommit: ["REQUEST_TIMED_OUT"],
  OffsetFetch: ["COORDINATOR_NOT_AVAILABLE"],
  CreateTopics: ["NOT_CONTROLLER"],
  DeleteTopics: ["NOT_CONTROLLER"],
  DeleteRecords: ["LEADER_NOT_AVAILABLE"],
  OffsetForLeaderEpoch: ["REPLICA_NOT_AVAILABLE"],
  AddOffsetsToTxn: ["INVALID_TXN_STATE", since(4, "TRANSACTION_ABORTABLE")],
  EndTxn: [since(4, "TRANSACTION_ABORTABLE")],
  TxnOffsetCommit: ["REQUEST_TIMED_OUT", "UNSUPPORTED_FOR_MESSAGE_FORMAT"],
  CreateAcls: ["NOT_CONTROLLER"],
  DeleteAcls: ["NOT_CONTROLLER"],
  AlterConfigs: ["NOT_CONTROLLER", "POLICY_VIOLATION"],
  AlterReplicaLogDirs: ["INVALID_TOPIC_EXCEPTION"], // for a name that is too long for its future folder
  CreatePartitions: ["NOT_CONTROLLER", "POLICY_VIOLATION"],
  ElectLeaders: ["NOT_CONTROLLER"],
  IncrementalAlterConfigs: ["NOT_CONTROLLER", "POLICY_VIOLATION"],
  AlterPartitionReassignments: ["NOT_CONTROLLER"],
  ListPartitionReassignments: ["NOT_CONTROLLER"],
  AlterUserScramCredentials: ["NOT_CONTROLLER"],
  UnregisterBroker: ["NOT_CONTROLLER"],
};

/** The errors that our broker may answer. */
export function ourErrors(api: ApiName, version: number): readonly ErrorName[] {
  return inVersion(OUR_ERRORS[api], version);
}

/** The errors that a client has to expect of any broker. */
export function possibleErrors(api: ApiName, version: number): readonly ErrorName[] {
  return inVersion([...OUR_ERRORS[api], ...(KAFKA_ONLY[api] ?? [])], version);
}

function inVersion(entries: readonly Entry[], version: number): readonly ErrorName[] {
  const errors = entries.flatMap((entry) => {
    if (typeof entry === "string") return [entry];
    return version >= (entry.since ?? 0) && version <= (entry.until ?? Infinity) ? [entry.error] : [];
  });
  return [...new Set<ErrorName>([...errors, "UNKNOWN_SERVER_ERROR"])];
}
