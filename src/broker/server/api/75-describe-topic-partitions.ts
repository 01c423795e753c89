/**
 * DescribeTopicPartitions, version 0 (KIP-966): describes topics in pages, sorted by name, with eligible leader
 * replicas. Kontiki's tools can also ask why the controller has not elected a leader.
 *
 * Needs DESCRIBE on each topic. A list of all topics omits those that the client may not describe.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { ElectionWait } from "../../../platform/base/election-wait.js";
import { isInternalTopic } from "../../../controller/metadata/topic-name.js";
import { errorCode, type ErrorName } from "../../../protocol/wire/errors.js";
import type { DescribeTopicPartitionsResponse } from "../../../protocol/wire/messages/75-describe-topic-partitions.js";
import type { Input } from "../../../protocol/wire/message.js";
import { authorizedOperations } from "../shared-authorization-checks.js";
import { isTopicName, partitionFields } from "../metadata-response-fields.js";
import { handler } from "../api-handler-wrapper.js";

type Topic = NonNullable<Input<typeof DescribeTopicPartitionsResponse>["topics"]>[number];

/** The limit of `describeElections`. */
const ELECTIONS_MAX = 10_000;
/** Below the timeout of `kontiki explain`, which still needs the metadata if the controller hangs. */
const CONTROLLER_MS = 1_500;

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
  const leaderless: { readonly topicId: Uuid; readonly partition: number; readonly election: ElectionWait[] }[] = [];
  const respond = (nextCursor: typeof cursor) => {
    const page = { body: { topics, nextCursor } };
    if (leaderless.length === 0) return page;
    const partitions = leaderless.map(({ topicId, partition }) => ({ topicId, partition }));
    return services.coordination.describeElections(partitions, CONTROLLER_MS).then((waits) => {
      waits?.forEach((wait, i) => wait !== null && leaderless[i]?.election.push(wait));
      return page;
    });
  };
  const limit = Math.min(request.responsePartitionLimit, services.settings.number("max.request.partition.size.limit"));
  let left = Math.max(1, Math.min(limit, request.asksElections ? ELECTIONS_MAX : Infinity));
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
    if (left === 0) return respond({ topicName: name, partitionIndex: first });
    const partitions = [];
    let index = first;
    for (; index < topic.partitionCount && left > 0; index++, left--) {
      const partition = topic.partition(index);
      if (partition === null) continue;
      const election: ElectionWait[] = [];
      if (request.asksElections && partition.leader === null)
        leaderless.push({ topicId: topic.id, partition: index, election });
      partitions.push({
        ...partitionFields(image, partition, index, context.connection.listener, "LISTENER_NOT_FOUND"),
        eligibleLeaderReplicas: partition.elr,
        lastKnownElr: partition.lastKnownElr,
        election,
      });
    }
    const isInternal = isInternalTopic(name);
    topics.push({ name, topicId: topic.id, isInternal, partitions, topicAuthorizedOperations });
    if (index < topic.partitionCount) return respond({ topicName: name, partitionIndex: index });
  }
  return respond(null);
});
