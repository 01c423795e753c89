/** Fetches, commits and deletes a group's offsets on its coordinator. Share groups have start offsets instead. */
import { NO_UUID, type Uuid } from "../../platform/base/branded-id-types.js";
import { OffsetCommitKey, OffsetCommitValue } from "../../protocol/wire/internal/offset-commit-records.js";
import {
  decodeKey,
  decodeVersioned,
  OFFSET_COMMIT_KEY,
  prefixOf,
} from "../../protocol/wire/internal/version-prefix.js";
import { OffsetCommitRequest, OffsetCommitResponse } from "../../protocol/wire/messages/08-offset-commit.js";
import { OffsetFetchRequest, OffsetFetchResponse } from "../../protocol/wire/messages/09-offset-fetch.js";
import { OffsetDeleteRequest, OffsetDeleteResponse } from "../../protocol/wire/messages/47-offset-delete.js";
import type { Infer } from "../../protocol/wire/message.js";
import { Retriable, UserError } from "../cluster/errors.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { errorOf, permissionFor } from "../cluster/error-responses.js";
import { partitionKey, type TopicPartition } from "../cluster/topic-partition.js";
import { byTopic } from "./results.js";
import { errorName } from "../../protocol/wire/errors.js";

const REQUIRE_STABLE_SINCE = 7;
const SEVERAL_GROUPS_SINCE = 8;
/** Later versions of OffsetFetch and OffsetCommit name topics by their ids. */
const LAST_WITH_NAMES = 9;
const GROUPS_PER_REQUEST = 500;

export interface CommittedOffset extends TopicPartition {
  /** May be negative, because a client can commit any number. */
  readonly offset: number;
  readonly metadata: string | null;
}

export interface FetchOptions {
  /** Fails with a Retriable error while an open transaction has a pending offset. */
  readonly requireStable?: boolean;
}

/** Returns a group's committed offsets for all topics that the user may describe. @throws UserError, Retriable */
export async function fetchOffsets(
  coordinator: KafkaClient,
  group: string,
  options: FetchOptions = {},
): Promise<readonly CommittedOffset[]> {
  const found = (await fetchOffsetsOfGroups(coordinator, [group], options)).get(group);
  if (found === undefined) throw new Retriable(`the response lacks group ${group}`);
  if (found instanceof UserError) throw found;
  return found;
}

/** Fetches the offsets of several groups from one coordinator. @returns the offsets or an error for each group */
export async function fetchOffsetsOfGroups(
  coordinator: KafkaClient,
  names: readonly string[],
  { requireStable = false }: FetchOptions = {},
): Promise<ReadonlyMap<string, readonly CommittedOffset[] | UserError>> {
  const found = new Map<string, readonly CommittedOffset[] | UserError>();
  const takesSeveral = (coordinator.broker.versions.newest(OffsetFetchRequest) ?? 0) >= SEVERAL_GROUPS_SINCE;
  const perRequest = takesSeveral ? GROUPS_PER_REQUEST : 1;
  const queue = [...names];
  for (let i = 0; i < queue.length;) {
    const groups = queue.slice(i, i + perRequest).map((groupId) => ({ groupId, topics: null }));
    const only = { groupId: queue[i] ?? "", topics: null };
    i += groups.length;
    const request = (version: number) => ({
      ...(takesSeveral ? { groups } : only),
      requireStable: requireStable && version >= REQUIRE_STABLE_SINCE,
    });
    const response = await coordinator.ask(OffsetFetchRequest, OffsetFetchResponse, request, LAST_WITH_NAMES);
    // A broker defers the groups that do not fit into one response.
    const deferred = response.groups.filter(({ errorCode }) => errorName(errorCode) === "COORDINATOR_LOAD_IN_PROGRESS");
    if (deferred.length < groups.length) queue.push(...deferred.map(({ groupId }) => groupId));
    for (const { groupId, errorCode, topics } of takesSeveral ? response.groups : [{ ...only, ...response }]) {
      const failed = [{ errorCode }, ...topics.flatMap(({ partitions }) => partitions)].find(hasError);
      const offsets = topics.flatMap(({ name: topic, partitions }) =>
        partitions.map(({ partitionIndex: partition, committedOffset, metadata }) => {
          return { topic, partition, offset: Number(committedOffset), metadata };
        }),
      );
      const right = permissionFor(coordinator, "OffsetFetch", groupId);
      found.set(groupId, failed === undefined ? offsets : errorOf(`offsets of ${groupId}`, failed, right));
    }
  }
  return found;
}

const hasError = ({ errorCode }: { readonly errorCode: number }): boolean => errorCode !== 0;

/** Builds the prefix of an error message from the name of the partition or group that failed. */
type Wording = (name: string) => string;

/**
 * Commits offsets. No leader epochs are sent.
 *
 * @param member if omitted, commits as an admin client, which requires an empty group
 * @param offsets omitting `metadata` discards the previous commit's metadata
 * @throws UserError, Retriable for the first partition that fails; the others may have been committed
 */
export async function commitOffsets(
  coordinator: KafkaClient,
  group: string,
  offsets: readonly (Omit<CommittedOffset, "metadata"> & Partial<CommittedOffset>)[],
  what: Wording = () => `offsets of ${group}`,
  { generationId, memberId } = { generationId: -1, memberId: "" },
): Promise<void> {
  const topics = byTopic(offsets, ({ partition, offset, metadata }) => ({
    partitionIndex: partition,
    committedOffset: BigInt(offset),
    committedMetadata: metadata,
  }));
  const request = { groupId: group, generationIdOrMemberEpoch: generationId, memberId, topics };
  const response = await coordinator.ask(OffsetCommitRequest, OffsetCommitResponse, request, LAST_WITH_NAMES);
  checkPartitions(coordinator, "OffsetCommit", group, response.topics, what);
}

/** No member of the group may be subscribed to these topics. @throws as `commitOffsets` */
export async function deleteOffsets(
  coordinator: KafkaClient,
  group: string,
  partitions: readonly TopicPartition[],
  what: Wording = () => `offsets of ${group}`,
): Promise<void> {
  const topics = byTopic(partitions, ({ partition }) => ({ partitionIndex: partition }));
  const response = await coordinator.ask(OffsetDeleteRequest, OffsetDeleteResponse, { groupId: group, topics });
  if (hasError(response)) throw errorOf(what(group), response, permissionFor(coordinator, "OffsetDelete", group));
  checkPartitions(coordinator, "OffsetDelete", group, response.topics, what);
}

function checkPartitions(
  coordinator: KafkaClient,
  api: "OffsetCommit" | "OffsetDelete",
  group: string,
  topics: Infer<typeof OffsetDeleteResponse>["topics"],
  what: Wording,
): void {
  for (const { name: topic, partitions } of topics) {
    const failed = partitions.find(hasError);
    if (failed === undefined) continue;
    const rights = [permissionFor(coordinator, "Fetch", topic), permissionFor(coordinator, api, group)];
    throw errorOf(what(partitionKey({ topic, partition: failed.partitionIndex })), failed, ...rights);
  }
}

/** A commit as __consumer_offsets stores it. */
export interface OffsetRecord extends TopicPartition {
  readonly group: string;
  /** Null for a tombstone. `topicId` is null if the commit has no topic id. */
  readonly commit: (Pick<CommittedOffset, "offset" | "metadata"> & { readonly topicId: Uuid | null }) | null;
}

/** @returns null if the record is not an offset commit. @throws ProtocolError */
export function decodeOffsetRecord(key: Uint8Array | null, value: Uint8Array | null): OffsetRecord | null {
  if (key === null || prefixOf(key) > OFFSET_COMMIT_KEY) return null;
  const { group, topic, partition } = decodeKey(OffsetCommitKey, key);
  if (value === null) return { group, topic, partition, commit: null };
  const { offset, metadata, topicId } = decodeVersioned(OffsetCommitValue, value, "read-last");
  const commit = { offset: Number(offset), metadata, topicId: topicId === NO_UUID ? null : topicId };
  return { group, topic, partition, commit };
}
