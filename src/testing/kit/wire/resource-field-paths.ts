/** Where the messages of each API list groups, topics and partitions, and where clients look for an error. */
import { APIS, type ApiName } from "../../../protocol/wire/supported-apis.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { Body } from "./lazy-request.js";

export type Kind = "group" | "topic" | "partition";

/** The name of an array field, and of the key field of its entries. Without a key, the entries are names or numbers. */
export type FieldPath = readonly [list: string, key?: string];

/** One nesting level of a message: its array of groups, topics or partitions. */
export interface Level {
  readonly kind: Kind;
  /** Null if only responses have this level. */
  readonly request: FieldPath | null;
  readonly response: Required<FieldPath>;
  /** Restricts the level to entries with these field values. */
  readonly only?: Body;
  /** Fields of an entry with an error, where they differ from the defaults. */
  readonly failed?: Body;
  /** Whether an entry keeps its other fields when an error is injected. */
  readonly keepsFields?: true;
}

const level =
  (kind: Kind) =>
  (request: FieldPath | null, response: Required<FieldPath>, rest: Partial<Level> = {}): Level => ({
    kind,
    request,
    response,
    ...rest,
  });
const groups = level("group");
const topics = level("topic");
const partitions = level("partition");

const TOPICS = topics(["topics", "name"], ["topics", "name"]);
/** For messages that have no topic name field, so that the topic id is used instead. */
const BY_ID = topics(["topics", "name"], ["responses", "name"]);
const INDEXED = ["partitions", "partitionIndex"] as const;
const PARTITIONS = partitions(INDEXED, INDEXED);
const LEADERS = partitions(null, INDEXED, { failed: { leaderId: -1 }, keepsFields: true });
const OFFSETS = partitions(["partitionIndexes"], INDEXED, { failed: { committedOffset: -1n } });
const configs = (list: string) => [
  topics(["resources", "resourceName"], [list, "resourceName"], { only: { resourceType: 2 } }),
];

// prettier-ignore
const LAYOUTS: { readonly [api in ApiName]?: (version: number) => readonly Level[] } = {
  Produce: () => [topics(["topicData", "name"], ["responses", "name"]), partitions(["partitionData", "index"], ["partitionResponses", "index"], { failed: { baseOffset: -1n } })],
  Fetch: () => [topics(["topics", "topic"], ["responses", "topic"]), partitions(["partitions", "partition"], INDEXED, { failed: { highWatermark: -1n } })],
  ListOffsets: () => [TOPICS, PARTITIONS],
  Metadata: () => [TOPICS, LEADERS],
  OffsetCommit: () => [TOPICS, PARTITIONS],
  OffsetFetch: (version) => [...(version >= 8 ? [groups(["groups", "groupId"], ["groups", "groupId"])] : []), TOPICS, OFFSETS],
  FindCoordinator: (version) => version >= 4 ? [groups(["coordinatorKeys"], ["coordinators", "key"], { failed: { nodeId: -1, port: -1 } })] : [],
  DescribeGroups: () => [groups(["groups"], ["groups", "groupId"])],
  CreateTopics: () => [TOPICS],
  DeleteTopics: (version) => [topics(version >= 6 ? ["topics", "name"] : ["topicNames"], ["responses", "name"])],
  DeleteRecords: () => [TOPICS, partitions(INDEXED, INDEXED, { failed: { lowWatermark: -1n } })],
  OffsetForLeaderEpoch: () => [topics(["topics", "topic"], ["topics", "topic"]), partitions(["partitions", "partition"], ["partitions", "partition"])],
  // Only brokers send version 4 and later.
  AddPartitionsToTxn: (version) => version >= 4 ? [] : [topics(["v3AndBelowTopics", "name"], ["resultsByTopicV3AndBelow", "name"]), partitions(["partitions"], ["resultsByPartition", "partitionIndex"])],
  TxnOffsetCommit: () => [TOPICS, PARTITIONS],
  DescribeConfigs: () => configs("results"),
  AlterConfigs: () => configs("responses"),
  CreatePartitions: () => [topics(["topics", "name"], ["results", "name"])],
  DeleteGroups: () => [groups(["groupsNames"], ["results", "groupId"])],
  ElectLeaders: () => [topics(["topicPartitions", "topic"], ["replicaElectionResults", "topic"]), partitions(["partitions"], ["partitionResult", "partitionId"])],
  IncrementalAlterConfigs: () => configs("responses"),
  AlterPartitionReassignments: () => [topics(["topics", "name"], ["responses", "name"]), PARTITIONS],
  OffsetDelete: () => [TOPICS, PARTITIONS],
  DescribeProducers: () => [TOPICS, partitions(["partitionIndexes"], INDEXED)],
  ConsumerGroupDescribe: () => [groups(["groupIds"], ["groups", "groupId"])],
  DescribeTopicPartitions: () => [TOPICS, LEADERS],
  ShareGroupDescribe: () => [groups(["groupIds"], ["groups", "groupId"])],
  ShareFetch: () => [BY_ID, PARTITIONS],
  ShareAcknowledge: () => [BY_ID, PARTITIONS],
  StreamsGroupDescribe: () => [groups(["groupIds"], ["groups", "groupId"])],
  DescribeShareGroupOffsets: () => [groups(["groups", "groupId"], ["groups", "groupId"])],
};

/** Returns an API's nesting levels, outermost first. */
export function levelsOf(api: ApiName, version: number): readonly Level[] {
  return LAYOUTS[api]?.(version) ?? [];
}

/** Can a fault on this API be limited to one group, topic or partition? */
export function canFilter(api: ApiName, version: number, kind: Kind): boolean {
  if (levelsOf(api, version).some((one) => one.kind === kind)) return true;
  const hasGroupId = APIS.some(({ name, request }) => name === api && "groupId" in request.fields);
  return kind === "group" && (hasGroupId || api === "FindCoordinator");
}

/** Whether faults match on the response. These read-only APIs can request all topics, which only the response lists. */
export function isKnownByResponse(api: ApiName): boolean {
  return api === "Metadata" || api === "OffsetFetch" || api === "DescribeTopicPartitions";
}

export function hasShareSession(api: ApiName): boolean {
  return api === "ShareFetch" || api === "ShareAcknowledge";
}

const OF_FETCH_SESSIONS = /FETCH_SESSION/;
const OF_SHARE_SESSIONS = /SHARE_SESSION|GROUP_AUTHORIZATION|UNSUPPORTED_VERSION/;
const OF_OFFSETS = /TOPIC|UNSTABLE_OFFSET_COMMIT/;

/**
 * Returns the 1-based nesting level whose entries carry this error, or 0 if the error applies to the whole request.
 *
 * @param filtered the resource kinds that the fault filters on
 */
export function errorDepth(api: ApiName, version: number, error: ErrorName, filtered: readonly Kind[]): number {
  const levels = levelsOf(api, version);
  if (api === "Fetch") return OF_FETCH_SESSIONS.test(error) ? 0 : levels.length;
  if (hasShareSession(api)) return OF_SHARE_SESSIONS.test(error) ? 0 : levels.length;
  if (api === "Metadata" || api === "DescribeTopicPartitions") {
    if (error === "REBOOTSTRAP_REQUIRED") return 0;
    return filtered.includes("partition") || error === "LISTENER_NOT_FOUND" ? 2 : 1;
  }
  if (api === "OffsetFetch" || api === "OffsetDelete") {
    const isOfPartitions = OF_OFFSETS.test(error) || (api === "OffsetFetch" && version < 2);
    return isOfPartitions ? levels.length : levels.length - 2;
  }
  return levels.some(({ kind }) => filtered.includes(kind)) ? levels.length : 0;
}
