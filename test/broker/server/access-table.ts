/**
 * The permissions that each API needs, as in Apache Kafka 4.3. An API without a row does not compile, and
 * access-table.cluster.test.ts tests every row over the wire, with and without the permissions. The handlers in
 * src/broker/server/api check them with `context.may`, in the order listed.
 */
import type { ApiName } from "../../../src/protocol/wire/supported-apis.js";
import type { Operation, ResourceType } from "../../../src/protocol/security/acl/operation-and-resource-codes.js";

export type Right = `${Operation} ${ResourceType}`;

export interface Need {
  readonly right: Right;
  /** Alternative permissions: any one of them is sufficient. */
  readonly or?: readonly Right[];
  /**
   * Paths of the request fields that name the resource. The first path that exists in the request version applies. If
   * that field is null, no permission is needed.
   */
  readonly named?: readonly [string, ...string[]];
  /** A resource that is not named in the request. */
  readonly found?: string;
  /** The permission is needed only if the request has these field values. */
  readonly where?: { readonly [member: string]: string | number | boolean | null | readonly [] };
  /** Inclusive. */
  readonly versions?: readonly [first: number, last: number];
  /** Without the permission, the resource is omitted from the response and no error is returned. */
  readonly hides?: true;
  /** Needed only if the topic is auto-created. */
  readonly creates?: true;
}

/** Served before authentication, or without any confidential data. */
const NO_RIGHT: readonly Need[] = [];

const GROUP_READ = [{ right: "read group", named: ["groupId"] }] as const;
const CLUSTER_ALTER = [{ right: "alter cluster" }] as const;
const CLUSTER_ACTION = [{ right: "cluster-action cluster" }] as const;
const CLUSTER_DESCRIBE = [{ right: "describe cluster" }] as const;

/**
 * Permissions for the config APIs, by Kafka's resource type code. Broker and client metrics configs need permissions on
 * the cluster.
 */
function ofSettings(operation: "describe-configs" | "alter-configs"): readonly Need[] {
  const named = ["resources.resourceName"] as const;
  return [
    { right: `${operation} topic`, named, where: { "resources.resourceType": 2 } },
    { right: `${operation} group`, named, where: { "resources.resourceType": 32 } },
    { right: `${operation} cluster`, where: { "resources.resourceType": 4, "resources.resourceName": "1" } },
    { right: `${operation} cluster`, where: { "resources.resourceType": 16, "resources.resourceName": "metrics" } },
  ];
}

/**
 * Other brokers of this cluster need a session token instead of permissions. The token allows replica Fetch,
 * WriteTxnMarkers, AddPartitionsToTxn version 4 and later, the five share state APIs, and listing and describing all
 * transactions.
 */
export const ACCESS: { readonly [api in ApiName]: readonly Need[] } = {
  Produce: [
    { right: "write transactional-id", named: ["transactionalId"] },
    { right: "write topic", named: ["topicData.name", "topicData.topicId"] },
  ],
  Fetch: [{ right: "read topic", named: ["topics.topic", "topics.topicId"] }],
  ListOffsets: [{ right: "describe topic", named: ["topics.name"] }],
  Metadata: [
    { right: "describe topic", named: ["topics.name"] },
    { right: "describe topic", where: { topics: null }, versions: [1, 13], hides: true },
    {
      right: "create topic",
      or: ["create cluster"],
      named: ["topics.name"],
      where: { allowAutoTopicCreation: true },
      creates: true,
    },
  ],
  OffsetCommit: [...GROUP_READ, { right: "read topic", named: ["topics.name", "topics.topicId"] }],
  OffsetFetch: [
    { right: "describe group", named: ["groupId", "groups.groupId"] },
    { right: "describe topic", named: ["topics.name", "groups.topics.name", "groups.topics.topicId"] },
  ],
  FindCoordinator: [
    { right: "describe group", named: ["key", "coordinatorKeys"], where: { keyType: 0 } },
    { right: "describe transactional-id", named: ["key", "coordinatorKeys"], where: { keyType: 1 }, versions: [1, 6] },
    {
      right: "cluster-action cluster",
      where: { keyType: 2, coordinatorKeys: "g:AAAAAAAAAAAAAAAAAAAAAg:0" },
      versions: [6, 6],
    },
  ],
  JoinGroup: GROUP_READ,
  Heartbeat: GROUP_READ,
  LeaveGroup: GROUP_READ,
  SyncGroup: GROUP_READ,
  DescribeGroups: [{ right: "describe group", named: ["groups"] }],
  ListGroups: [{ right: "describe group", or: ["describe cluster"], hides: true }],
  SaslHandshake: NO_RIGHT,
  ApiVersions: NO_RIGHT,
  CreateTopics: [
    { right: "create topic", or: ["create cluster"], named: ["topics.name"], creates: true },
    // needed only to return the topic's configs, not to create the topic
    { right: "describe-configs topic", named: ["topics.name"], versions: [5, 7], creates: true },
  ],
  DeleteTopics: [{ right: "delete topic", or: ["delete cluster"], named: ["topicNames", "topics.name"] }], // which implies DESCRIBE
  DeleteRecords: [{ right: "delete topic", named: ["topics.name"] }],
  InitProducerId: [
    { right: "write transactional-id", named: ["transactionalId"] },
    // WRITE on any topic is sufficient (KIP-679)
    { right: "idempotent-write cluster", or: ["write topic"], where: { transactionalId: null } },
  ],
  OffsetForLeaderEpoch: [{ right: "describe topic", or: ["cluster-action cluster"], named: ["topics.topic"] }],
  AddPartitionsToTxn: [
    { right: "write transactional-id", named: ["v3AndBelowTransactionalId"], versions: [0, 3] },
    { right: "write topic", named: ["v3AndBelowTopics.name"], versions: [0, 3] },
    { right: "cluster-action cluster", versions: [4, 5] },
  ],
  AddOffsetsToTxn: [{ right: "write transactional-id", named: ["transactionalId"] }, ...GROUP_READ],
  EndTxn: [{ right: "write transactional-id", named: ["transactionalId"] }],
  WriteTxnMarkers: [{ right: "alter cluster", or: ["cluster-action cluster"] }],
  TxnOffsetCommit: [
    { right: "write transactional-id", named: ["transactionalId"] },
    ...GROUP_READ,
    { right: "read topic", named: ["topics.name", "topics.topicId"] },
  ],
  DescribeAcls: CLUSTER_DESCRIBE,
  CreateAcls: CLUSTER_ALTER,
  DeleteAcls: CLUSTER_ALTER,
  DescribeConfigs: ofSettings("describe-configs"),
  AlterConfigs: ofSettings("alter-configs"),
  AlterReplicaLogDirs: CLUSTER_ALTER,
  DescribeLogDirs: CLUSTER_DESCRIBE,
  SaslAuthenticate: NO_RIGHT,
  CreatePartitions: [{ right: "alter topic", named: ["topics.name"] }],
  DeleteGroups: [{ right: "delete group", named: ["groupsNames"] }],
  ElectLeaders: CLUSTER_ALTER,
  IncrementalAlterConfigs: ofSettings("alter-configs"),
  AlterPartitionReassignments: CLUSTER_ALTER,
  ListPartitionReassignments: CLUSTER_DESCRIBE,
  OffsetDelete: [
    { right: "delete group", named: ["groupId"] },
    { right: "read topic", named: ["topics.name"] },
  ],
  DescribeClientQuotas: [{ right: "describe-configs cluster" }],
  AlterClientQuotas: [{ right: "alter-configs cluster" }],
  DescribeUserScramCredentials: CLUSTER_DESCRIBE,
  AlterUserScramCredentials: CLUSTER_ALTER,
  DescribeQuorum: CLUSTER_DESCRIBE,
  DescribeCluster: NO_RIGHT, // without DESCRIBE the list of authorized operations is empty
  DescribeProducers: [{ right: "read topic", named: ["topics.name"] }],
  UnregisterBroker: CLUSTER_ALTER,
  DescribeTransactions: [
    { right: "describe transactional-id", named: ["transactionalIds"] },
    { right: "describe topic", found: "topics of the transaction", hides: true },
  ],
  ListTransactions: [{ right: "describe transactional-id", hides: true }],
  ConsumerGroupHeartbeat: [...GROUP_READ, { right: "describe topic", named: ["subscribedTopicNames"] }],
  ConsumerGroupDescribe: [
    { right: "describe group", named: ["groupIds"] },
    { right: "describe topic", found: "topics that its members read" },
  ],
  GetTelemetrySubscriptions: NO_RIGHT,
  PushTelemetry: NO_RIGHT,
  ListConfigResources: [{ right: "describe-configs cluster" }],
  DescribeTopicPartitions: [
    { right: "describe topic", named: ["topics.name"] },
    { right: "describe topic", where: { topics: [] }, hides: true },
  ],
  ShareGroupHeartbeat: [...GROUP_READ, { right: "describe topic", named: ["subscribedTopicNames"] }],
  ShareGroupDescribe: [
    { right: "describe group", named: ["groupIds"] },
    { right: "describe topic", found: "topics that its members read" },
  ],
  ShareFetch: [...GROUP_READ, { right: "read topic", named: ["topics.topicId"] }],
  ShareAcknowledge: [...GROUP_READ, { right: "read topic", named: ["topics.topicId"] }],
  AddRaftVoter: CLUSTER_ALTER,
  RemoveRaftVoter: CLUSTER_ALTER,
  InitializeShareGroupState: CLUSTER_ACTION,
  ReadShareGroupState: CLUSTER_ACTION,
  WriteShareGroupState: CLUSTER_ACTION,
  DeleteShareGroupState: CLUSTER_ACTION,
  ReadShareGroupStateSummary: CLUSTER_ACTION,
  StreamsGroupHeartbeat: [...GROUP_READ, { right: "describe topic", found: "topics of its topology" }],
  StreamsGroupDescribe: [
    { right: "describe group", named: ["groupIds"] },
    { right: "describe topic", found: "topics of its topology" },
  ],
  DescribeShareGroupOffsets: [
    { right: "describe group", named: ["groups.groupId"] },
    { right: "describe topic", named: ["groups.topics.topicName"] },
  ],
  AlterShareGroupOffsets: [...GROUP_READ, { right: "read topic", named: ["topics.topicName"] }],
  DeleteShareGroupOffsets: [
    { right: "delete group", named: ["groupId"] },
    { right: "read topic", named: ["topics.topicName"] },
  ],
};
