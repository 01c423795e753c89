/**
 * DescribeTopicPartitions, version 0 (KIP-966): describes topics in pages, sorted by name, with eligible leader
 * replicas.
 *
 * Needs DESCRIBE on each topic. A list of all topics omits those that the client may not describe.
 */
import { isInternalTopic } from "../../../controller/metadata/topic-name.js";
import { errorCode, type ErrorName } from "../../../protocol/wire/errors.js";
import type { DescribeTopicPartitionsResponse } from "../../../protocol/wire/messages/75-describe-topic-partitions.js";
import type { Input } from "../../../protocol/wire/message.js";
import { authorizedOperations } from "../shared-authorization-checks.js";
import { isTopicName, partitionFields } from "../metadata-response-fields.js";
import { handler } from "../api-handler-wrapper.js";

type Topic = NonNullable<Input<typeof DescribeTopicPartitionsResponse>["topics"]>[number];

export const describeTopicPartitions = handler("DescribeTopicPartitions", (services, request, context) => {
  const { image } = services.coordination;
  const { cursor } = request;
  const asked = new Set(request.topics.map(({ name }) => name));
  const all = asked.size === 0;
  const errorResult = (name: string, error: ErrorName) => ({ name, errorCode: errorCode(error) });
  // The cursor does not belong to this request.
  if (cursor !== null && (cursor.partitionIndex < 0 || (!all && !asked.has(cursor.topicName))))
    return { body: { topics: request.topics.map(({ name }) => errorResult(name, "INVALID_REQUEST")) } };
  const names = all ? Array.from(image.topics(), (topic) => topic.name) : [...asked].sort();
  const wanted = cursor === null ? names : names.filter((name) => name >= cursor.topicName);

  const topics: Topic[] = [];
  let left = Math.max(
    1,
    Math.min(request.responsePartitionLimit, services.settings.number("max.request.partition.size.limit")),
  );
  for (const name of wanted) {
    if (all && !context.could("describe", "topic", name)) continue;
    if (!all && !context.may("describe", "topic", name)) {
      topics.push(errorResult(name, "TOPIC_AUTHORIZATION_FAILED"));
      continue;
    }
    const topicAuthorizedOperations = authorizedOperations(context, "topic", name); // always included
    const topic = image.topic(name);
    if (topic === null) {
      const error = isTopicName(name) ? "UNKNOWN_TOPIC_OR_PARTITION" : "INVALID_TOPIC_EXCEPTION";
      topics.push({ ...errorResult(name, error), topicAuthorizedOperations });
      continue;
    }
    const first = cursor?.topicName === name ? cursor.partitionIndex : 0;
    if (left === 0) return { body: { topics, nextCursor: { topicName: name, partitionIndex: first } } };
    const partitions = [];
    let index = first;
    for (; index < topic.partitionCount && left > 0; index++, left--) {
      const partition = topic.partition(index);
      if (partition === null) continue;
      partitions.push({
        ...partitionFields(image, partition, index, context.connection.listener, "LISTENER_NOT_FOUND"),
        eligibleLeaderReplicas: partition.elr,
        lastKnownElr: partition.lastKnownElr,
      });
    }
    const isInternal = isInternalTopic(name);
    topics.push({ name, topicId: topic.id, isInternal, partitions, topicAuthorizedOperations });
    if (index < topic.partitionCount)
      return { body: { topics, nextCursor: { topicName: name, partitionIndex: index } } };
  }
  return { body: { topics } };
});
