/**
 * AlterShareGroupOffsets, version 0: sets the start offsets of a share group without members, and discards the delivery
 * state of these partitions. It creates the group if it does not exist (KIP-932). If a partition appears twice, the
 * last offset wins.
 *
 * Needs READ on the group and on each topic.
 */
import { NO_UUID } from "../../../platform/base/branded-id-types.js";
import { NO_GROUP_ID, reject, type Rejection } from "../../groups/member.js";
import type { StartOffset } from "../../groups/share/share-state-lifecycle.js";
import type { TopicImage } from "../../../controller/metadata/image-interfaces.js";
import { errorFields } from "../../../protocol/wire/errors.js";
import { DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";

export const NO_TOPIC = reject("UNKNOWN_TOPIC_OR_PARTITION", "The topic or partition does not exist.");
export const TOPIC_DENIED = reject(DENIED.topic.error, DENIED.topic.message);

export const alterShareGroupOffsets = handler("AlterShareGroupOffsets", async (services, request, context) => {
  const { groupId } = request;
  if (!context.may("read", "group", groupId)) return { body: errorFields(DENIED.group) };
  if (groupId === "") return { body: errorFields(NO_GROUP_ID) };
  const offsets = new Map<string, StartOffset>();
  const topics = request.topics.map(({ topicName, partitions }) => {
    const isAllowed = context.may("read", "topic", topicName);
    const topic = isAllowed ? services.coordination.image.topic(topicName) : null;
    const items = partitions.map(({ partitionIndex: partition, startOffset }) => {
      const key = `${topicName}/${partition}`;
      const rejection = isAllowed ? check(topic, partition, startOffset) : TOPIC_DENIED;
      if (rejection === null && topic !== null)
        offsets.set(key, { topicId: topic.id, topicName, partition, startOffset: Number(startOffset) });
      return { partition, key, rejection };
    });
    return { topicName, topicId: topic?.id ?? NO_UUID, items };
  });
  const altered = await services.groups.share.alterOffsets(groupId, [...offsets.values()], {
    sender: context.memoryClient,
  });
  if (!altered.ok) return { body: errorFields(altered) };
  const failures = new Map([...offsets.keys()].map((key, i) => [key, altered.each[i]]));
  const responses = topics.map(({ topicName, topicId, items }) => ({
    topicName,
    topicId,
    partitions: items.map(({ partition, key, rejection }) => {
      const failure = rejection ?? failures.get(key);
      return { partitionIndex: partition, ...(failure && errorFields(failure)) };
    }),
  }));
  return { body: { responses } };
});

function check(topic: TopicImage | null, partition: number, startOffset: bigint): Rejection | null {
  if ((topic?.partition(partition) ?? null) === null) return NO_TOPIC;
  if (startOffset >= -1n && startOffset <= Number.MAX_SAFE_INTEGER) return null;
  return reject("INVALID_REQUEST", `Invalid start offset ${startOffset}.`);
}
