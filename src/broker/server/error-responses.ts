/**
 * Builds responses that fail a whole request. As in Apache Kafka, the error is repeated for each topic, partition,
 * group or resource in the request, because clients look for it there.
 */
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { APIS, type ApiName, type Messages } from "../../protocol/wire/supported-apis.js";
import type { Encoded, Infer, Input, Message } from "../../protocol/wire/message.js";

export interface WholeError {
  readonly errorCode: number;
  /** The specific error message. */
  readonly why: string;
  /** Kafka's general description of the error: some APIs return only that. */
  readonly meaning: string;
}

/** A builder for each API. It returns null if the request gets no response. */
type Responses = {
  readonly [Name in ApiName]: (
    request: Infer<Messages<Name>["request"]>,
    error: WholeError,
    version: number,
  ) => Input<Messages<Name>["response"]> | null;
};

const withCode = ({ errorCode }: WholeError) => ({ errorCode });
const withReason = ({ errorCode, why }: WholeError) => ({ errorCode, errorMessage: why });
const withMeaning = ({ errorCode, meaning }: WholeError) => ({ errorCode, errorMessage: meaning });

/** APIs with one error for the whole response. */
const codeAlone = (_: unknown, { errorCode }: WholeError) => ({ errorCode });
const codeAndReason = (_: unknown, error: WholeError) => withReason(error);
const codeAndMeaning = (_: unknown, error: WholeError) => withMeaning(error);

/** APIs with per-partition or per-resource errors. */
const codeOfPartitions = ({ topics }: { readonly topics: readonly Partitions[] }, { errorCode }: WholeError) => ({
  topics: topics.map((topic) => ofPartitions(topic, { errorCode })),
});
const ofResources = ({ resources }: { readonly resources: readonly Resource[] }, error: WholeError) => ({
  responses: resources.map((resource) => ({ ...resource, ...withReason(error) })),
});
const codeOfGroups = ({ groupIds }: { readonly groupIds: readonly string[] }, { errorCode }: WholeError) => ({
  groups: groupIds.map((groupId) => ({ groupId, errorCode })),
});
const ofSharePartitions =
  (fields: (error: WholeError) => object) =>
  ({ topics }: { readonly topics: readonly SharePartitions[] }, error: WholeError) => ({
    results: topics.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map(({ partition }) => ({ partition, ...fields(error) })),
    })),
  });

interface SharePartitions {
  readonly topicId: Uuid;
  readonly partitions: readonly { readonly partition: number }[];
}
interface Partitions {
  readonly partitions: readonly { readonly partitionIndex: number }[];
}
interface Indexes {
  readonly partitionIndexes: readonly number[];
}
interface Resource {
  readonly resourceType: number;
  readonly resourceName: string;
}

/** Adds `fields` to each of the topic's partitions. The encoder ignores request fields that the response lacks. */
function ofPartitions<Topic extends Partitions, Fields>(topic: Topic, fields: Fields) {
  return { ...topic, partitions: topic.partitions.map(({ partitionIndex }) => ({ partitionIndex, ...fields })) };
}

function ofIndexes<Topic extends Indexes, Fields>(topic: Topic, fields: Fields) {
  return { ...topic, partitions: topic.partitionIndexes.map((partitionIndex) => ({ partitionIndex, ...fields })) };
}

const NO_NODE = { nodeId: -1, host: "", port: -1 };

const RESPONSES: Responses = {
  Produce({ acks, topicData }, error) {
    const responses = topicData.map(({ name, topicId, partitionData }) => ({
      name,
      topicId,
      partitionResponses: partitionData.map(({ index }) => ({ index, ...withReason(error), baseOffset: -1n })),
    }));
    return acks === 0 ? null : { responses };
  },
  Fetch({ sessionId, topics }, { errorCode }, version) {
    const responses = topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map((one) => ({ partitionIndex: one.partition, errorCode, highWatermark: -1n })),
    }));
    return { errorCode, sessionId, responses: version >= 13 ? [] : responses };
  },
  ListOffsets: codeOfPartitions,
  Metadata: ({ topics }, { errorCode }) => ({
    topics: (topics ?? []).map(({ name, topicId }) => ({ name: name ?? "", topicId, errorCode })),
    errorCode,
  }),
  OffsetCommit: codeOfPartitions,
  OffsetFetch({ topics, groups }, { errorCode }, version) {
    const each = (topics ?? []).map((topic) => ofIndexes(topic, { errorCode, committedOffset: -1n }));
    return {
      errorCode,
      groups: groups.map(({ groupId }) => ({ groupId, errorCode })),
      topics: version >= 2 ? [] : each,
    };
  },
  FindCoordinator: ({ coordinatorKeys }, error) => ({
    ...NO_NODE,
    ...withMeaning(error),
    coordinators: coordinatorKeys.map((key) => ({ ...NO_NODE, key, ...withMeaning(error) })),
  }),
  JoinGroup: (_, { errorCode }, version) => ({ errorCode, protocolName: version >= 7 ? null : "" }),
  Heartbeat: codeAlone,
  LeaveGroup: codeAlone,
  SyncGroup: codeAlone,
  DescribeGroups: ({ groups }, { errorCode }) => ({ groups: groups.map((groupId) => ({ groupId, errorCode })) }),
  ListGroups: codeAlone,
  SaslHandshake: codeAlone,
  ApiVersions: codeAlone,
  CreateTopics: ({ topics }, error) => ({ topics: topics.map(({ name }) => ({ name, ...withReason(error) })) }),
  DeleteTopics: ({ topics, topicNames }, { errorCode }) => ({
    responses: [...topics, ...topicNames.map((name) => ({ name }))].map((topic) => ({ ...topic, errorCode })),
  }),
  DeleteRecords: ({ topics }, { errorCode }) => ({
    topics: topics.map((topic) => ofPartitions(topic, { errorCode, lowWatermark: -1n })),
  }),
  InitProducerId: (_, { errorCode }) => ({ errorCode, producerEpoch: -1 }),
  OffsetForLeaderEpoch: ({ topics }, { errorCode }) => ({
    topics: topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(({ partition }) => ({ partition, errorCode })),
    })),
  }),
  AddPartitionsToTxn: ({ v3AndBelowTopics }, { errorCode }) => ({
    errorCode,
    resultsByTopicV3AndBelow: v3AndBelowTopics.map(({ name, partitions }) => ({
      name,
      resultsByPartition: partitions.map((partitionIndex) => ({ partitionIndex, partitionErrorCode: errorCode })),
    })),
  }),
  AddOffsetsToTxn: codeAlone,
  EndTxn: codeAlone,
  WriteTxnMarkers: ({ markers }, { errorCode }) => ({
    markers: markers.map(({ producerId, topics }) => ({
      producerId,
      topics: topics.map((topic) => ofIndexes(topic, { errorCode })),
    })),
  }),
  TxnOffsetCommit: codeOfPartitions,
  DescribeAcls: codeAndReason,
  CreateAcls: ({ creations }, error) => ({ results: creations.map(() => withReason(error)) }),
  DeleteAcls: ({ filters }, error) => ({ filterResults: filters.map(() => withReason(error)) }),
  DescribeConfigs: ({ resources }, error) => ({
    results: resources.map((resource) => ({ ...resource, ...withMeaning(error) })),
  }),
  AlterConfigs: ofResources,
  AlterReplicaLogDirs: ({ dirs }, { errorCode }) => ({
    results: dirs
      .flatMap(({ topics }) => topics)
      .map(({ name, partitions }) => ({
        topicName: name,
        partitions: partitions.map((partitionIndex) => ({ partitionIndex, errorCode })),
      })),
  }),
  DescribeLogDirs: codeAlone,
  SaslAuthenticate: codeAndReason,
  CreatePartitions: ({ topics }, error) => ({ results: topics.map(({ name }) => ({ name, ...withReason(error) })) }),
  DeleteGroups: ({ groupsNames }, { errorCode }) => ({
    results: groupsNames.map((groupId) => ({ groupId, errorCode })),
  }),
  ElectLeaders: ({ topicPartitions }, error) => ({
    errorCode: error.errorCode,
    replicaElectionResults: (topicPartitions ?? []).map(({ topic, partitions }) => ({
      topic,
      partitionResult: partitions.map((partitionId) => ({ partitionId, ...withReason(error) })),
    })),
  }),
  IncrementalAlterConfigs: ofResources,
  AlterPartitionReassignments: ({ topics }, error) => ({
    ...withReason(error),
    responses: topics.map((topic) => ofPartitions(topic, withReason(error))),
  }),
  ListPartitionReassignments: ({ topics }, error) => ({
    ...withReason(error),
    topics: (topics ?? []).map((topic) => ofIndexes(topic, {})),
  }),
  OffsetDelete: codeAlone,
  DescribeClientQuotas: (_, error) => ({ ...withReason(error), entries: null }),
  AlterClientQuotas: ({ entries }, error) => ({
    entries: entries.map(({ entity }) => ({ entity, ...withMeaning(error) })),
  }),
  DescribeUserScramCredentials: ({ users }, error) => ({
    ...withReason(error),
    results: (users ?? []).map(() => withReason(error)),
  }),
  AlterUserScramCredentials({ deletions, upsertions }, error) {
    const users = new Set([...deletions, ...upsertions].map(({ name }) => name));
    return { results: Array.from(users, (user) => ({ user, ...withReason(error) })) };
  },
  DescribeQuorum: codeAndMeaning,
  DescribeCluster: codeAndReason,
  DescribeProducers: ({ topics }, { errorCode }) => ({
    topics: topics.map((topic) => ofIndexes(topic, { errorCode })),
  }),
  UnregisterBroker: codeAndReason,
  DescribeTransactions: ({ transactionalIds }, { errorCode }) => ({
    transactionStates: transactionalIds.map((transactionalId) => ({ transactionalId, errorCode })),
  }),
  ListTransactions: codeAlone,
  ConsumerGroupHeartbeat: codeAlone,
  ConsumerGroupDescribe: codeOfGroups,
  GetTelemetrySubscriptions: codeAlone,
  PushTelemetry: codeAlone,
  ListConfigResources: codeAlone,
  DescribeTopicPartitions: ({ topics }, { errorCode }) => ({ topics: topics.map(({ name }) => ({ name, errorCode })) }),
  ShareGroupHeartbeat: codeAlone,
  ShareGroupDescribe: codeOfGroups,
  ShareFetch: codeAlone,
  ShareAcknowledge: codeAlone,
  AddRaftVoter: codeAndMeaning,
  RemoveRaftVoter: codeAndMeaning,
  InitializeShareGroupState: ofSharePartitions(withCode),
  ReadShareGroupState: ofSharePartitions(withMeaning),
  WriteShareGroupState: ofSharePartitions(withMeaning),
  DeleteShareGroupState: ofSharePartitions(withCode),
  ReadShareGroupStateSummary: ofSharePartitions(withMeaning),
  StreamsGroupHeartbeat: codeAlone,
  StreamsGroupDescribe: codeOfGroups,
  DescribeShareGroupOffsets: ({ groups }, error) => ({
    groups: groups.map(({ groupId }) => ({ groupId, ...withReason(error) })),
  }),
  AlterShareGroupOffsets: codeAndMeaning,
  DeleteShareGroupOffsets: codeAndMeaning,
};

/**
 * @param body the request body, in a supported version
 * @returns null for an API that is not advertised, and for a request without a response
 * @throws ProtocolError if the request cannot be decoded
 */
export function errorResponse(apiKey: number, version: number, body: Uint8Array, error: WholeError): Encoded | null {
  const api = APIS.find(({ request }) => request.key === apiKey);
  if (api === undefined) return null;
  // The type of RESPONSES ensures that each function takes its API's request and returns its response.
  const respond = RESPONSES[api.name] as (request: unknown, error: WholeError, version: number) => object | null;
  const response = respond(api.request.decode(body, version), error, version);
  return response === null ? null : (api.response as unknown as Message<unknown, object>).encode(response, version);
}
