/**
 * Describes and alters the progress of share groups. The coordinator reports the start offsets, below which all records
 * are complete. Partition leaders report which later records are in flight.
 */
import { groupBy } from "../../platform/base/group-by.js";
import { errorName } from "../../protocol/wire/errors.js";
import {
  DescribeHeldRequest,
  DescribeHeldResponse,
} from "../../protocol/wire/internal/describe-inflight-share-records.js";
import {
  DismissGivenUpRequest,
  DismissGivenUpResponse,
  type GivenUp,
  givenUpFromWire,
  openGivenUp,
} from "../../protocol/wire/internal/undeliverable-share-record-counts.js";
import {
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse,
} from "../../protocol/wire/messages/90-describe-share-group-offsets.js";
import {
  AlterShareGroupOffsetsRequest,
  AlterShareGroupOffsetsResponse,
} from "../../protocol/wire/messages/91-alter-share-group-offsets.js";
import {
  DeleteShareGroupOffsetsRequest,
  DeleteShareGroupOffsetsResponse,
} from "../../protocol/wire/messages/92-delete-share-group-offsets.js";
import { UserError } from "../cluster/errors.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { errorOf, type Rejection, permissionFor } from "../cluster/error-responses.js";
import type { TopicPartition } from "../cluster/topic-partition.js";
import type { CommittedOffset } from "./committed-offsets.js";
import { memberName } from "./groups.js";

export { type GivenUp, openGivenUp };

export interface ShareOffset extends TopicPartition {
  /** The start offset. It is null until the group has fetched from the partition. */
  readonly offset: number | null;
  readonly lag: number | null;
  /** The counts of dead-lettered and dropped records, or null if the broker does not report them. */
  readonly givenUp: GivenUp | null;
}

/** @returns an empty list if the group does not exist */
export async function describeShareGroupOffsets(coordinator: KafkaClient, group: string): Promise<ShareOffset[]> {
  const { groups } = await coordinator.ask(DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse, {
    groups: [{ groupId: group, topics: null }],
    asksGivenUp: true,
  });
  const [found] = groups;
  if (found === undefined || errorName(found.errorCode) === "GROUP_ID_NOT_FOUND") return [];
  const failed = [found, ...found.topics.flatMap(({ partitions }) => partitions)].find(({ errorCode }) => errorCode);
  if (failed !== undefined)
    throw errorOf(`offsets of ${group}`, failed, permissionFor(coordinator, "DescribeGroups", group));
  const known = (value: bigint) => (value < 0n ? null : Number(value));
  return found.topics.flatMap(({ topicName: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, startOffset, lag, givenUp }) => {
      return {
        topic,
        partition,
        offset: known(startOffset),
        lag: known(lag),
        givenUp: givenUpFromWire(givenUp) ?? null,
      };
    }),
  );
}

/** The start offsets in the form of a consumer group's commits. */
export async function fetchStartOffsets(coordinator: KafkaClient, group: string): Promise<readonly CommittedOffset[]> {
  return (await describeShareGroupOffsets(coordinator, group)).flatMap(({ topic, partition, offset }) =>
    offset === null ? [] : [{ topic, partition, offset, metadata: null }],
  );
}

/** Sets start offsets and clears the delivery state of these partitions. Creates the group if it does not exist. */
export async function alterShareGroupOffsets(
  coordinator: KafkaClient,
  group: string,
  offsets: readonly Omit<CommittedOffset, "metadata">[],
): Promise<void> {
  const topics = [...groupBy(offsets, ({ topic }) => topic)].map(([topicName, some]) => ({
    topicName,
    partitions: some.map(({ partition, offset }) => ({ partitionIndex: partition, startOffset: BigInt(offset) })),
  }));
  const request = { groupId: group, topics };
  const response = await coordinator.ask(AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, request);
  const check = checker(coordinator, group, "OffsetCommit");
  check(response);
  for (const { topicName, partitions } of response.responses)
    for (const partition of partitions) check(partition, topicName);
}

/** Deletes the group's offsets for these topics, so that `share.auto.offset.reset` applies again. */
export async function deleteShareGroupOffsets(
  coordinator: KafkaClient,
  group: string,
  topics: readonly string[],
): Promise<void> {
  const request = { groupId: group, topics: topics.map((topicName) => ({ topicName })) };
  const response = await coordinator.ask(DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse, request);
  const check = checker(coordinator, group, "OffsetDelete");
  check(response);
  for (const topic of response.responses)
    if (errorName(topic.errorCode) !== "UNKNOWN_TOPIC_OR_PARTITION") check(topic, topic.topicName);
}

/** @param like the consumer group API that requires the same permissions */
function checker(coordinator: KafkaClient, group: string, like: "OffsetCommit" | "OffsetDelete") {
  return (result: Rejection, topic = ""): void => {
    if (result.errorCode === 0) return;
    const rights = [permissionFor(coordinator, "Fetch", topic), permissionFor(coordinator, like, group)];
    const error = errorOf(
      `cannot set the offsets of share group ${group}${topic && ` in ${topic}`}`,
      result,
      ...rights,
    );
    throw errorName(result.errorCode) === "NON_EMPTY_GROUP" ? memberHasJoined(group, error) : error;
  };
}

/** Builds the error for an offset change that failed because the group, of any type, has members. */
export const memberHasJoined = (group: string, { fault }: UserError): UserError =>
  new UserError(
    `the offsets of group ${group} are unchanged, because a member has joined: stop its consumers first`,
    fault,
  );

/** The counts are totals, not increments, so a retry is idempotent and does not dismiss records discarded meanwhile. */
export type Dismissal = Pick<GivenUp, "letteredDismissed" | "droppedDismissed"> & { readonly partition: number };

/** Marks dead-lettered or dropped records as handled. @returns false if the broker does not support the API */
export async function dismissGivenUp(
  coordinator: KafkaClient,
  group: string,
  topic: string,
  dismissals: readonly Dismissal[],
): Promise<boolean> {
  const partitions = dismissals.map(({ partition, letteredDismissed, droppedDismissed }) => {
    return {
      topic,
      partition,
      letteredDismissed: BigInt(letteredDismissed),
      droppedDismissed: BigInt(droppedDismissed),
    };
  });
  const request = { groupId: group, partitions };
  const response = await coordinator.askOwn(DismissGivenUpRequest, DismissGivenUpResponse, request);
  if (response === null || response.errorCode === 0) return response !== null;
  const rights = [permissionFor(coordinator, "Fetch", topic), permissionFor(coordinator, "OffsetCommit", group)];
  throw errorOf(`cannot dismiss the discarded records of group ${group} in ${topic}`, response, ...rights);
}

/**
 * A range of in-flight records. The fields from `memberId` onward are null unless a member has acquired the records.
 */
export interface HeldRange {
  readonly first: number;
  readonly last: number;
  /** "held" (acquired by a member), "waiting" (for redelivery), or "archiving" (while dead letters are written). */
  readonly state: string;
  readonly deliveryCount: number;
  readonly failures: number;
  readonly memberId: string | null;
  /** The member's client id and address. */
  readonly member: string | null;
  readonly heldMs: number | null;
  readonly lockLeftMs: number | null;
}

export interface HeldPartition extends TopicPartition {
  readonly startOffset: number;
  readonly lag: number;
  readonly deliveryLimit: number;
  /** Why dead letters cannot be written now. */
  readonly deadLetterObstacle: string | null;
  readonly ranges: readonly HeldRange[];
}

/**
 * Returns the group's in-flight records in the partitions that this broker leads. Omitted partitions have no acquired
 * records.
 *
 * @returns null if the broker does not support the API, or responds with an error
 */
export async function describeHeld(leader: KafkaClient, group: string): Promise<readonly HeldPartition[] | null> {
  if (leader.broker.greeting.state === null) return null;
  const response = await leader.askOwn(DescribeHeldRequest, DescribeHeldResponse, { groupId: group });
  if (response?.errorCode !== 0) return null;
  return response.partitions.map(
    ({ topic, partition, startOffset, lag, deliveryLimit, deadLetterObstacle, ranges }) => ({
      topic,
      partition,
      startOffset: Number(startOffset),
      lag: Number(lag),
      deliveryLimit,
      deadLetterObstacle,
      ranges: ranges.map(heldRange),
    }),
  );
}

function heldRange(range: DescribeHeldResponse["partitions"][number]["ranges"][number]): HeldRange {
  const isHeld = range.state === "held";
  return {
    first: Number(range.firstOffset),
    last: Number(range.lastOffset),
    state: range.state,
    deliveryCount: range.deliveryCount,
    failures: range.deliveryCount - (isHeld ? 1 : 0),
    memberId: isHeld ? range.memberId : null,
    member: isHeld ? memberName({ clientId: range.clientId, clientHost: range.host }) : null,
    heldMs: isHeld ? range.heldMs : null,
    lockLeftMs: isHeld ? range.lockLeftMs : null,
  };
}
