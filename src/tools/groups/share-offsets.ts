/** The start offsets of a share group, at its coordinator. All below a start offset is done; of the records from there on, some may be. */
import { groupBy } from "../../platform/base/group-by.js";
import { errorName } from "../../protocol/wire/errors.js";
import { type GivenUp, givenUpFromWire } from "../../protocol/wire/internal/given-up.js";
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
import { errorOf, missingRight } from "../../client/cluster/missing-right.js";
import type { Refusal } from "../../client/cluster/refusals.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";

export interface SharePosition extends TopicPartition {
  /** Null: the group has not fetched from it yet. */
  readonly offset: number | null;
  readonly lag: number | null;
  /** Null: this broker does not count them. */
  readonly givenUp: GivenUp | null;
}

export type StartOffset = TopicPartition & { readonly offset: number };

const known = (value: bigint) => (value < 0n ? null : Number(value));

export async function sharePositions(coordinator: KafkaClient, group: string): Promise<readonly SharePosition[]> {
  const { groups } = await coordinator.ask(DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse, {
    groups: [{ groupId: group, topics: null }],
    asksGivenUp: true,
  });
  const [found] = groups;
  if (found === undefined || errorName(found.errorCode) === "GROUP_ID_NOT_FOUND") return [];
  const refusal = (one: Refusal) =>
    errorOf(`offsets of ${group}`, one, missingRight("DescribeGroups", one.errorCode, group));
  if (found.errorCode !== 0) throw refusal(found);
  return found.topics.flatMap(({ topicName: topic, partitions }) =>
    partitions.map((one) => {
      if (one.errorCode !== 0) throw refusal(one);
      const givenUp = givenUpFromWire(one.givenUp) ?? null;
      return { topic, partition: one.partitionIndex, offset: known(one.startOffset), lag: known(one.lag), givenUp };
    }),
  );
}

/** In the form of a consumer group's commits. */
export async function startOffsets(coordinator: KafkaClient, group: string) {
  return (await sharePositions(coordinator, group)).flatMap(({ topic, partition, offset }) =>
    offset === null ? [] : [{ topic, partition, offset, metadata: null }],
  );
}

/** Forgets all deliveries and acknowledgements in these partitions. Creates the group where there is none. */
export async function setStartOffsets(coordinator: KafkaClient, group: string, offsets: readonly StartOffset[]) {
  const topics = [...groupBy(offsets, (one) => one.topic)].map(([topicName, some]) => ({
    topicName,
    partitions: some.map((one) => ({ partitionIndex: one.partition, startOffset: BigInt(one.offset) })),
  }));
  const request = { groupId: group, topics };
  const answer = await coordinator.ask(AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, request);
  check(group, "OffsetCommit", answer);
  for (const { topicName, partitions } of answer.responses)
    for (const one of partitions) check(group, "OffsetCommit", one, topicName);
}

/** The group then begins these topics where its share.auto.offset.reset says. */
export async function deleteStartOffsets(coordinator: KafkaClient, group: string, topics: readonly string[]) {
  const request = { groupId: group, topics: topics.map((topicName) => ({ topicName })) };
  const answer = await coordinator.ask(DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse, request);
  check(group, "OffsetDelete", answer);
  for (const one of answer.responses)
    if (errorName(one.errorCode) !== "UNKNOWN_TOPIC_OR_PARTITION") check(group, "OffsetDelete", one, one.topicName);
}

/** @param like the request for consumer groups that needs the same rights */
function check(group: string, like: "OffsetCommit" | "OffsetDelete", refusal: Refusal, topic = ""): void {
  const { errorCode } = refusal;
  if (errorCode === 0) return;
  if (errorName(errorCode) === "NON_EMPTY_GROUP")
    throw new UserError(
      `the offsets of group ${group} are unchanged, since a member has joined: stop its consumers first`,
    );
  const right = missingRight("Fetch", errorCode, topic) + missingRight(like, errorCode, group); // at most one of them
  throw errorOf(`cannot set the offsets of share group ${group}${topic && ` in ${topic}`}`, refusal, right);
}
